"""The firm's files in `yakujo client add`: those that options name, and those in its folder."""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Final, get_args

import typer

from adapters.charsets import Charset, UndecodableError, choose_codec, decode_text, list_read_names
from node.cli.client_addition import Addition
from node.cli.client_screen import Rank
from node.cli.securities import run_import
from node.consortium.setup.cards import SetupError
from node.onboarding.mapping_tools.client_file import BYTES_MAX
from node.onboarding.new_client.client_files import NewClient
from node.onboarding.new_client.firm_custodians import draft_custodians
from node.onboarding.new_client.question_file import CHARSET_KEY, FirmQuestion
from node.onboarding.new_client.sample_files import list_sample_files
from node.operations.enrolment.counterparty_codes import read_counterparty_codes
from node.operations.enrolment.first_data import FirmLists, FirstData, propose_first_data
from node.operations.enrolment.handover import FileKind, HandoverFolder
from node.operations.enrolment.list_questions import Choices
from node.operations.enrolment.tolerance_list import read_tolerances, save_tolerances
from node.operations.securities.importer import ImportOptions

_NAMES_SHOWN: Final = 3
_UNPLACED_SHOWN: Final = 10  # the questions name all of them
_WESTERN: Final = "cp1252"
_NO_ACCENT: Final = re.compile(rb"[\x80-\xff]{3}")  # Western text has such bytes only among plain letters
_SIGNED: Final = (FileKind.FUNDS, FileKind.SSIS, FileKind.ACCOUNTS)
_LABELS: Final = {
    FileKind.SAMPLES: "Samples",
    FileKind.FUNDS: "Funds",
    FileKind.SSIS: "SSIs",
    FileKind.ACCOUNTS: "Own account numbers",
    FileKind.COUNTERPARTIES: "Counterparties' codes",
    FileKind.SECURITIES: "Securities",
    FileKind.TOLERANCES: "Tolerances",
    FileKind.ANSWERS: "Answers",
    FileKind.UNUSED: "Not used, as answered",
}


class FirmFiles:
    """The files of one command. paths: by their use. Raises SetupError."""

    def __init__(
        self, new: Addition, samples: Sequence[Path], *, fields: Path | None, **lists: Path | None
    ) -> None:
        """fields: the field list of fixed-width samples. lists: those that options name, by their use."""
        self._new, self.fields, self._has_folder = new, fields, False
        self._sheets = dict[str, str]()  # the user's name for each sheet's temporary file
        named = {FileKind(kind): [one] for kind, one in lists.items() if one}
        self.paths = defaultdict[FileKind, list[Path]](list, {FileKind.SAMPLES: [*samples], **named})

    def add_folder(self, folder: Path, scratch: Path) -> None:
        """Add the files of the firm's folder, and say what each is taken for. scratch: an empty folder."""
        new, self._has_folder = self._new, True
        named = [*(one for paths in self.paths.values() for one in paths), *filter(None, [self.fields])]
        handover = HandoverFolder(new.firm.role, new.questions, scratch)
        handover.sort(folder, [*named, new.folder], has_field_list=self.fields is not None)
        self._sheets = {str(one): name for one, name in handover.names.items() if scratch in one.parents}
        is_new = new.needs_request and not new.firm.identity_key
        for kind, label in _LABELS.items():
            if paths := handover.files[kind]:
                is_used = is_new or kind not in _SIGNED
                self.paths[kind] += paths if is_used else ()
                note = "" if is_used else " (not used: the firm changes these on the page)"
                self._add_names(f"{label}{note}", [handover.names[one] for one in paths], _NAMES_SHOWN)
        if unplaced := [handover.names[one] for one in handover.unplaced]:
            self._add_names("Not recognised, and not used", unplaced, _UNPLACED_SHOWN)
        if not self.paths[FileKind.SAMPLES]:
            remedy = f"{folder} has no sample of the firm's trades: add one, or name it with --sample"
            raise SetupError(
                "\n".join([remedy, *(one.text for one in new.questions.open if one.is_required)])
            )

    def _add_names(self, label: str, names: Sequence[str], count: int) -> None:
        more = f" and {len(names) - count} more" if names[count:] else ""
        self._new.screen.add(Rank.VERDICT, f"{label}: {', '.join(names[:count])}{more}")
        self._new.screen.add(Rank.DETAIL, *(f"  {one}" for one in names[count:]))

    def propose_charset(self, folder: Path | None) -> None:
        """Propose Windows-1252 for a firm's Western files, if its country's set cannot read them at all."""
        files = [*self._list_files(), *(folder.rglob("*") if folder else ())]
        texts = [one for one in _read_texts(files) if choose_codec(one, _WESTERN) == _WESTERN]
        try:
            for raw in texts if not any(map(_NO_ACCENT.search, texts)) else ():
                decode_text(raw, self._new.questions.charset)
        except UndecodableError:
            self._new.questions.propose_charset(_WESTERN)

    def _list_files(self) -> list[Path]:
        return [one for each in self.paths.values() for path in each for one in list_sample_files(path)]

    def show_charset(self) -> None:
        """Show some names of the files that are not Unicode, and let the firm name another character set."""
        questions, texts = self._new.questions, _read_texts(self._list_files())
        names = [*dict.fromkeys(one for raw in texts for one in list_read_names(raw, questions.charset))]
        if names or questions.get_answer(CHARSET_KEY):
            evidence = f"Read as {questions.charset}: {', '.join(names[:_NAMES_SHOWN])}"
            text = "In which character set does the firm save files that are not Unicode?"
            choices = dict.fromkeys(get_args(Charset), "")
            questions.ask(FirmQuestion(CHARSET_KEY, text, evidence, "", choices, is_required=False))
            if names:
                self._new.screen.add(Rank.VERDICT, f"{evidence}. If that is wrong, answer {CHARSET_KEY}.")

    def read_lists(self, person: str, choices: Mapping[str, Choices]) -> FirstData:
        """Read the firm's codes, and the lists that it signs. person: who prepared them."""
        new = self._new
        funds, ssis, accounts = (self.paths[kind] for kind in _SIGNED)
        lists = FirmLists(funds, ssis, accounts, choices, self._has_folder)
        try:
            given = dict(new.codes)  # an option prevails
            for path in self.paths[FileKind.COUNTERPARTIES]:
                listed = read_counterparty_codes(path, new.questions.charset, self._notify)
                new.codes += (one for one in listed if one[0] not in given)
            return propose_first_data(new.firm, lists, person, self._notify, new.questions, new.list_clients)
        except SetupError as error:
            raise SetupError(self._name_sheets(str(error))) from error

    def _notify(self, text: str) -> None:
        self._new.screen.add_remark(self._name_sheets(text))

    def _name_sheets(self, text: str) -> str:
        for path in sorted(self._sheets, key=len, reverse=True):
            text = text.replace(path, self._sheets[path])
        return text

    @contextmanager
    def import_lists(self) -> Iterator[None]:
        """Import the securities, and keep the firm's tolerances.

        Faulty tolerances raise SetupError only after the block, so that the questions come with them.
        """
        faults = self._keep_tolerances()
        for path in self.paths[FileKind.SECURITIES]:
            self._import_securities(path)
        try:
            yield
        except typer.Exit:
            if not faults:
                raise
        if faults:
            self._new.questions.keep_waiting()
            raise SetupError(faults)

    def _keep_tolerances(self) -> str:
        """Keep the firm's tolerances, or return their faults."""
        new, paths = self._new, self.paths[FileKind.TOLERANCES]
        if len(paths) > 1:
            return f"{' and '.join(one.name for one in paths)} both have tolerances: keep one of them"
        try:
            for path in paths:
                usual = read_tolerances(path, new.firm.role, self._notify, new.questions.charset)
                save_tolerances(new.folder, new.firm.lei, usual)
        except SetupError as error:
            return self._name_sheets(str(error))
        return ""

    def _import_securities(self, path: Path) -> None:
        screen = self._new.screen
        try:
            with screen.capture(Rank.DETAIL):
                report = run_import(
                    path, self._new.folder, ImportOptions(charset=self._new.questions.charset)
                )
        except typer.Exit:
            screen.add(
                Rank.VERDICT, f"{path}: Nothing was imported: no row identifies a security.", is_error=True
            )
            raise
        counts = f"{report.added:,} added, {report.changed:,} changed, {report.rejected:,} rejected"
        screen.add(Rank.VERDICT if report.rejected else Rank.RESULT, f"Imported {path.name}: {counts}")
        screen.add(
            Rank.CHECK, *(f"{path.name}: {one}" for one in (*report.errors, *report.warnings)[:_NAMES_SHOWN])
        )

    def draft_custodians(self, data: FirstData, draft: NewClient) -> None:
        """Draft the banks in a folder's SSIs, and name in the firm's draft those that it instructs itself.

        With options alone, `--custodian` adds each.
        """
        new = self._new
        if self._has_folder and new.needs_request:
            answers = draft_custodians(new.folder, new.files.name, new.firm, data.ssis, new.questions)
            new.screen.add(Rank.VERDICT, *_describe_custodians(answers))
            if own_banks := [bank for bank, answer in answers.items() if answer == "no"]:
                draft.settings["instructs_itself"] = own_banks
                new.files.save(draft)


def _read_texts(files: Iterable[Path]) -> Iterator[bytes]:
    """Yield the files that may be tables or documents. FIX has its own setting, and the others have NULs."""
    for path in (one for one in files if one.is_file() and one.stat().st_size <= BYTES_MAX):
        if b"\0" not in (raw := path.read_bytes()) and b"8=FIX" not in raw:
            yield raw


def _describe_custodians(answers: Mapping[str, str]) -> Iterator[str]:
    banks = {one: ", ".join(bank for bank in answers if answers[bank] == one) for one in answers.values()}
    if "yes" in banks:
        yield f"Custodians, activated with the firm: {banks['yes']}"
    if "" in banks:
        yield f"Custodians, activated only once the firm confirms that it stops instructing them: {banks['']}"
    if "no" in banks:
        yield f"Check: the firm goes on instructing {banks['no']} itself."
