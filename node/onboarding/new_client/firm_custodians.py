"""Draft a client for each bank in a firm's SSIs, and record which of them the firm has handed over.

A bank that gets instructions from both the firm and the node would settle each trade twice. So such a draft
is activated only once the firm has answered that it stops instructing that bank itself.
"""

import hashlib
import shutil
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from pydantic import TypeAdapter, ValidationError

from canonical.settlement.participants import find_custodian, is_bic
from canonical.settlement.standing_details import StandingDetail
from node.consortium.network.network_file import Institution
from node.consortium.setup.cards import SetupError
from node.consortium.setup.settings import ClientSettings, load_client_settings
from node.core.base.private_file import make_private_folder, write_private
from node.onboarding.mapping_tools.draft_options import AnswerError
from node.onboarding.new_client.client_files import DRAFTS_FOLDER, ClientFiles, NewClient
from node.onboarding.new_client.drafts import draft_custodian
from node.onboarding.new_client.question_file import FirmQuestion, QuestionFile
from node.onboarding.new_client.standard_questions import ask_about_custodian
from node.pipeline.funds.custodians import BIC_OF_BANK

_SUFFIX: Final = ".custodians.json"
_STEM_MAX: Final = 55  # characters of a client's name that leave room for a BIC
_PREFIX, _STOPS = "custodian.", "stops"
_YES, _NO = "yes", "no"


@dataclass(frozen=True, slots=True)
class DraftedCustodian:
    """The origin of a custodian's draft. answers: those that it follows. digest: of its files as written."""

    institution: str
    bank: str
    places: tuple[str, ...]
    answers: dict[str, str] = field(default_factory=dict[str, str])
    digest: str = ""


_RECORD: Final = TypeAdapter(dict[str, DraftedCustodian])


def draft_custodians(
    folder: Path, client: str, firm: Institution, ssis: Sequence[StandingDetail], questions: QuestionFile
) -> dict[str, str]:
    """Draft the firm's banks that have no client yet, in place of earlier drafts. Raises SetupError.

    Return the firm's answer for each bank: yes, no, or empty. A bank with the answer no gets no draft.
    """
    for name in read_custodians(folder, client):
        _remove_draft(ClientFiles(folder, name))
    make_private_folder(folder / DRAFTS_FOLDER)
    write_private(_locate(folder, client), _RECORD.dump_json({}))
    existing, answers = _list_custodians(folder, firm.lei), dict[str, str]()
    for bank, own in _group_by_bank(ssis, firm).items():
        # A custodian without a BIC takes the instructions for any bank.
        if any(bank.startswith((one.bic or "")[:BIC_OF_BANK]) for one in existing):
            continue
        answers[bank] = _ask_to_stop(bank, own, questions)
        if answers[bank] != _NO:
            files = ClientFiles(folder, f"{client[:_STEM_MAX]}-{bank[:BIC_OF_BANK].lower()}")
            files.check_unused(replace=False)
            places = tuple(sorted({one.place for one in own if one.place}))
            _save(folder, client, files, DraftedCustodian(firm.lei, bank, places), questions)
    return answers


def read_custodians(folder: Path, client: str) -> dict[str, DraftedCustodian]:
    """Return the custodians that were drafted with a client, by name."""
    path = _locate(folder, client)
    try:
        return _RECORD.validate_json(path.read_bytes())
    except FileNotFoundError:
        return {}
    except ValidationError as error:
        raise SetupError(f"{path} is damaged: delete it and the drafts of that firm's custodians") from error


def select_custodians(folder: Path, names: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the custodians that are activated with some clients, and those that are not confirmed.

    The firm's latest answers count, and its drafts follow them. Raises SetupError if one of the names is
    such a draft, and the firm's confirmation is missing.
    """
    confirmed, waiting = list[str](), list[str]()
    for client in _list_clients(folder):
        for name, drafted in read_custodians(folder, client).items():
            files = ClientFiles(folder, name)
            if {client, name}.isdisjoint(names) or not (files.draft.exists() or files.active.exists()):
                continue
            questions = QuestionFile(ClientFiles(folder, client).questions, drafted.institution)
            if files.active.exists():
                confirmed.append(name)
            elif _is_confirmed(questions, drafted):
                _follow_answers(folder, client, files, drafted, questions)
                confirmed.append(name)
            elif name in names:
                key = _build_key(_STOPS, drafted.bank)
                raise SetupError(
                    f"{name} is not activated until its firm confirms that it stops instructing that bank"
                    f" itself: answer {key} with yes in {questions.path}, and repeat this command"
                )
            else:
                waiting.append(name)
    return confirmed, waiting


def list_unconfirmed(folder: Path) -> dict[str, str]:
    """Return the banks of the drafts that `select_custodians` would not activate, by the draft's name."""
    return {
        name: drafted.bank
        for client in _list_clients(folder)
        for name, drafted in read_custodians(folder, client).items()
        if not _is_confirmed(
            QuestionFile(ClientFiles(folder, client).questions, drafted.institution), drafted
        )
    }


def _is_confirmed(questions: QuestionFile, drafted: DraftedCustodian) -> bool:
    return questions.get_answer(_build_key(_STOPS, drafted.bank)) == _YES


def inherit_answers(folder: Path, lei: str, banks: Sequence[str], own: QuestionFile) -> None:
    """Give a custodian that the operator adds the firm's answers about its banks, unless it has its own."""
    found = defaultdict[str, set[str]](set)
    for client in _list_clients(folder):
        questions = QuestionFile(ClientFiles(folder, client).questions, lei)
        for key, answer in (one for bank in banks for one in _select_answers(questions, bank).items()):
            found[key].add(answer)
    if found["format"] != {own.get_answer("format")} and own.get_answer("format"):
        found.pop("version", None)  # of another format
    for key, answers in found.items():
        if answers and not own.get_answer(key):
            if len(answers) > 1:
                both = " and ".join(sorted(answers))
                raise SetupError(f"the firm has answered both {both} for these banks: give --answer {key}=…")
            own.give([(key, answers.pop())])


def drop_drafted(folder: Path, lei: str, banks: Iterable[str]) -> None:
    """Remove a firm's drafted custodians for which the operator adds a client by `--custodian`."""
    wanted = {one[:BIC_OF_BANK] for one in banks}
    for client in _list_clients(folder):
        record = read_custodians(folder, client)
        for files in [ClientFiles(folder, name) for name in record]:
            drafted = load_client_settings(files.draft) if files.draft.exists() else None
            if drafted and drafted.institution == lei and (drafted.bic or "")[:BIC_OF_BANK] in wanted:
                _remove_draft(files)
                del record[files.name]
                write_private(_locate(folder, client), _RECORD.dump_json(record))


def _group_by_bank(ssis: Sequence[StandingDetail], firm: Institution) -> dict[str, list[StandingDetail]]:
    """Group SSIs by the bank that keeps their accounts. A firm that is its own agent needs no instruction."""
    groups = dict[str, list[StandingDetail]]()
    for ssi in ssis:
        bank = find_custodian(ssi.own) or ""
        if is_bic(bank) and bank[:BIC_OF_BANK] != (firm.bic or "")[:BIC_OF_BANK]:
            groups.setdefault(bank[:BIC_OF_BANK], []).append(ssi)
    # A client has one address. If the SSIs name several branches, that is the head office.
    return {
        named.pop() if len(named := {find_custodian(one.own) or "" for one in own}) == 1 else bank: own
        for bank, own in groups.items()
    }


def _ask_to_stop(bank: str, ssis: Sequence[StandingDetail], questions: QuestionFile) -> str:
    markets = ", ".join(dict.fromkeys(one.market or "all markets" for one in ssis))
    question = FirmQuestion(
        _build_key(_STOPS, bank),
        f"From its activation on, does the firm stop sending its own settlement instructions to {bank}?",
        f"The SSIs name this bank for {markets}. If both instruct it, each trade settles twice.",
        "",
        {_YES: "only the provider instructs it", _NO: "the firm goes on instructing it"},
        is_required=False,
    )
    return questions.ask(question)


def _draft(drafted: DraftedCustodian, name: str, questions: QuestionFile) -> NewClient:
    """Draft a custodian. Its own questions go into the firm's file, under its BIC."""
    bank = drafted.bank
    while True:
        try:
            draft, answers = (
                draft_custodian(name, drafted.institution, [bank]),
                _select_answers(questions, bank),
            )
            draft = ask_about_custodian(draft, answers.items(), drafted.places, None)
            break
        except AnswerError as error:
            questions.reject(_build_key(error.key, bank), error.fault)
    for one in draft.questions:
        questions.ask(replace(one, key=_build_key(one.key, bank), text=f"{bank}: {one.text}"))
    return draft


def _save(
    folder: Path, client: str, files: ClientFiles, drafted: DraftedCustodian, questions: QuestionFile
) -> None:
    record = read_custodians(folder, client) | {files.name: drafted}
    # The record comes first, so that no draft is ever without it.
    write_private(_locate(folder, client), _RECORD.dump_json(record))
    files.save(_draft(drafted, files.name, questions))
    answers = _select_answers(questions, drafted.bank)
    record[files.name] = replace(drafted, answers=answers, digest=_digest(files))
    write_private(_locate(folder, client), _RECORD.dump_json(record))


def _follow_answers(
    folder: Path, client: str, files: ClientFiles, drafted: DraftedCustodian, questions: QuestionFile
) -> None:
    """Draft a custodian again if the firm has answered more since. Raises SetupError."""
    _draft(drafted, files.name, questions)  # checks the answers
    # The default would take the place of an answer that does not count.
    for key, fault in questions.list_faults().items():
        if key.startswith(_PREFIX) and key.endswith(drafted.bank[:BIC_OF_BANK]):
            raise SetupError(f"{questions.path}, {key}: {fault}")
    if _select_answers(questions, drafted.bank) == drafted.answers:
        return
    if _digest(files) != drafted.digest:
        raise SetupError(
            f"{files.draft} has been edited, and lacks the firm's later answers in {questions.path}. Draft it"
            f" again with `yakujo client add {files.name} --custodian {drafted.bank} --institution"
            f" {drafted.institution} --replace`, and repeat your edits"
        )
    _remove_draft(files)
    _save(folder, client, files, drafted, questions)


def _select_answers(questions: QuestionFile, bank: str) -> dict[str, str]:
    """Return the firm's answers about a bank's draft, by the keys of a custodian's own questions."""
    suffix = f":{bank[:BIC_OF_BANK]}"
    return {
        key.removeprefix(_PREFIX).removesuffix(suffix): answer
        for key, answer in questions.answers.items()
        if key.startswith(_PREFIX) and key.endswith(suffix) and key != _build_key(_STOPS, bank)
    }


def _build_key(question: str, bank: str) -> str:
    return f"{_PREFIX}{question}:{bank[:BIC_OF_BANK]}"


def _digest(files: ClientFiles) -> str:
    paths = (files.draft, *sorted(files.mappings.glob("*.toml")))
    return hashlib.sha256(b"".join(one.read_bytes() for one in paths)).hexdigest()


def _list_custodians(folder: Path, lei: str) -> list[ClientSettings]:
    paths = (*(folder / "clients").glob("*.toml"), *(folder / DRAFTS_FOLDER).glob("*.toml"))
    clients = (one for path in paths for one in load_client_settings(path).list_per_firm())
    return [one for one in clients if one.instructions and one.institution == lei]


def _remove_draft(files: ClientFiles) -> None:
    if files.draft.exists() and not files.active.exists():
        shutil.rmtree(files.mappings, ignore_errors=True)
        files.draft.unlink()


def _list_clients(folder: Path) -> list[str]:
    return sorted(one.name.removesuffix(_SUFFIX) for one in (folder / DRAFTS_FOLDER).glob(f"*{_SUFFIX}"))


def _locate(folder: Path, client: str) -> Path:
    return folder / DRAFTS_FOLDER / f"{client}{_SUFFIX}"
