"""Run one harness under atheris: `scripts/fuzz NAME SECONDS`.

The fuzzer records each distinct finding in build/fuzz/NAME/findings, as an input and its traceback, and goes
on. The next run starts from the corpus of this one, and tries its findings again.

This installs atheris, on Linux x86-64, and mutates the golden files. An input
of up to 64 KiB must give messages or problems within 5 s and 100 MB.
"""

import argparse
import hashlib
import resource
import signal
import sys
import traceback
from collections.abc import Callable
from pathlib import Path
from random import Random

import atheris

ROOT = Path(__file__).resolve().parent.parent.parent
sys.path[1:1] = [str(ROOT), str(ROOT / "tests")]

with atheris.instrument_imports(include=["adapters", "canonical"]):
    from fuzz_harnesses import HARNESSES
    from fuzz_mutations import INPUT_BYTES_MAX, mutate_structure

    import adapters.formats.delimited.workbook_sheet  # noqa: F401 - imported late, it would not be instrumented

SECONDS_MAX = 5  # of processor time for one input, with instrumentation
MEMORY_BYTES_MAX = 100_000_000  # by which one input raises the peak


class LimitExceeded(BaseException):
    """An input took too much time or memory. No `except Exception` of the product may catch this."""


def main() -> None:
    """Prepare the corpus, and fuzz until the time is over."""
    parser = argparse.ArgumentParser(
        prog="scripts/fuzz", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("name", choices=HARNESSES)
    parser.add_argument("seconds", type=int)
    name, seconds = (arguments := parser.parse_args()).name, arguments.seconds
    corpus, findings = (ROOT / "build" / "fuzz" / name / folder for folder in ("corpus", "findings"))
    seeds = HARNESSES[name].build_corpus()
    prepare_folders(corpus, findings, seeds)

    def mutate(data: bytes, size_max: int, seed: int) -> bytes:
        chance = Random(seed)
        if chance.random() < 0.3:
            return atheris.Mutate(data, min(size_max, len(data) + 64))
        return (data[:1] + mutate_structure(name, data[1:], seeds, chance))[:size_max]

    signal.signal(signal.SIGVTALRM, interrupt_input)
    options = [f"-max_total_time={seconds}", f"-max_len={INPUT_BYTES_MAX}", f"-artifact_prefix={findings}/"]
    options += ["-entropic_scale_per_exec_time=1", "-print_final_stats=1", "-report_slow_units=600"]
    atheris.Setup(
        [sys.argv[0], *options, str(corpus)],
        lambda data: try_input(HARNESSES[name].check, data, findings),
        custom_mutator=mutate,
    )
    atheris.Fuzz()


def prepare_folders(corpus: Path, findings: Path, seeds: list[bytes]) -> None:
    """Add the seeds and the last run's findings to the corpus, and clear the findings."""
    corpus.mkdir(parents=True, exist_ok=True)
    findings.mkdir(exist_ok=True)
    for data in [*seeds, *(file.read_bytes() for file in findings.iterdir() if file.suffix != ".txt")]:
        (corpus / hashlib.sha256(data).hexdigest()).write_bytes(data)
    for file in findings.iterdir():
        file.unlink()


def interrupt_input(*_: object) -> None:
    """Stop an input that has used up its time."""
    raise LimitExceeded(f"more than {SECONDS_MAX} s")


def try_input(check: Callable[[bytes], object], data: bytes, findings: Path) -> None:
    """Run one input within the limits, and record it if it fails."""
    before = measure_peak_memory()
    try:
        signal.setitimer(signal.ITIMER_VIRTUAL, SECONDS_MAX)
        try:
            check(data)
        finally:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
    except (Exception, LimitExceeded) as error:  # noqa: BLE001 - every exception is a finding
        record_finding(error, data, findings)
    if (grown := measure_peak_memory() - before) > MEMORY_BYTES_MAX:
        record_finding(LimitExceeded(f"{grown:,} bytes of memory"), data, findings)


def measure_peak_memory() -> int:
    """Return the most bytes that this process has held."""
    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


def record_finding(error: BaseException, data: bytes, findings: Path) -> None:
    """Keep the shortest input for each kind of exception and line of the project that raises it."""
    places = [
        f"{Path(frame.f_code.co_filename).stem}-{line}"
        for frame, line in traceback.walk_tb(error.__traceback__)
        if frame.f_code.co_filename.startswith(str(ROOT))
        and not frame.f_code.co_filename.startswith((sys.prefix, __file__))
    ]
    file = findings / f"{type(error).__name__}-{places[-1] if places else 'memory'}.input"
    if not file.exists() or len(data) < file.stat().st_size:
        file.write_bytes(data)
        text = "".join(traceback.format_exception(error))
        file.with_suffix(".txt").write_text(text, "utf-8", "backslashreplace")


if __name__ == "__main__":
    main()
