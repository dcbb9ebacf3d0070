"""Lines of pairs, NAME=VALUE;NAME=VALUE: each line is one message."""

from collections.abc import Sequence

from adapters.format import Fields, NativeMessage
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule, shortened

BYTES_MAX = 1_000_000


class Pairs:
    """The codec between a client's bytes and fields. message: the message type that each line has."""

    def __init__(self, message: str) -> None:
        self._message = message

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Return one message for each line that is not blank. Errors become problems, and never raise."""
        if len(raw) > BYTES_MAX:
            return (self._rejected(Rule.TOO_LARGE, f"more than {BYTES_MAX} bytes: split the file"),)
        try:
            lines = raw.decode("utf-8").splitlines()
        except UnicodeDecodeError as error:
            return (self._rejected(Rule.UNDECODABLE, f"no UTF-8 at byte {error.start}: save it as UTF-8"),)
        read = tuple(self._read(line, number) for number, line in enumerate(lines, 1) if line.strip())
        return read or (self._rejected(Rule.EMPTY, "the file is empty: send at least one line"),)

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Write one line for each message."""
        lines = (";".join(f"{name}={value}" for name, value in one.fields.items()) for one in messages)
        return "".join(f"{line}\n" for line in lines).encode()

    def _read(self, line: str, number: int) -> NativeMessage:
        fields: Fields = {}
        problems: list[Problem] = []
        for pair in line.split(";"):
            name, equals, value = pair.partition("=")
            if equals and name not in fields:
                fields[name] = value
            else:
                text = "give each name once, with = and its value"
                problems.append(
                    Problem(
                        field=name[:64], value=shortened(pair), rule=Rule.STRUCTURE, text=text, line=number
                    )
                )
        return NativeMessage(self._message, fields, tuple(problems[:PROBLEMS_PER_MESSAGE_MAX]), number)

    def _rejected(self, rule: Rule, text: str) -> NativeMessage:
        return NativeMessage(self._message, {}, (Problem(field="file", rule=rule, text=text),))
