"""Ask what no sample shows about a FIX, MT or ISO 20022 client or a custodian, and apply the answers.

Each question has a default that assumes nothing, so a draft is usable without any answer.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final, get_args
from zoneinfo import available_timezones

import tomli_w

from adapters.catalog import FORMATS
from node.consortium.setup.profiles import list_places_needing
from node.consortium.setup.reading_settings import NoticeType
from node.onboarding.mapping_tools.draft_options import AnswerError
from node.onboarding.new_client.client_files import NewClient
from node.onboarding.new_client.question_file import FirmQuestion
from node.pipeline.tables.answered_file import COLUMN_PREFIX

VOUCHED: Final = "# The firm vouches for this place of trade.\n"
_NONE: Final = "none"
_RECORD: Final = "record"
_FREE_TEXT: Final = re.compile(r"MT\d99|admi\.004.*|[BC]")  # News (B) and Email (C) in FIX
_FOLLOW: Final = "follow"
_VERSION: Final = "sese.023.002.11"
_ISO_CUSTODIAN: Final = {
    "format": "iso20022",
    "mappings": "iso20022",
    "instructions": ["sese.023", "sese.020"],
    "reads": {
        "sese.024.001.14": "sese.024",
        "sese.024.002.12": "sese.024",
        "sese.025.001.13": "sese.025",
        "sese.025.002.11": "sese.025",
        "sese.026.001.12": "sese.026",
        "sese.027.001.09": "sese.027",
        "sese.031.002.09": "sese.031",
    },
}
_RECEIVER: Final = {"mt": "header/receiver", "iso20022": "AppHdr/To/FIId/FinInstnId/BICFI"}
_RELEASE: Final = {"mt": "MT530", "iso20022": "sese.030"}
_VENUE: Final = {
    **dict.fromkeys(("MT541", "MT543"), ("TRADDET/94TRAD/code", "TRADDET/94TRAD/text")),
    "sese.023": ("TradDtls/PlcOfTrad/MktTpAndId/Tp/Cd", "TradDtls/PlcOfTrad/MktTpAndId/Id/MktIdrCd"),
}


class StandardQuestions:
    """The answers for one draft, and the questions that it has asked. Raises AnswerError."""

    def __init__(self, answers: Iterable[tuple[str, str]]) -> None:
        self._answers, self._asked, self._shown = dict[str, str](), list[str](), list[FirmQuestion]()
        for name, answer in answers:
            if self._answers.setdefault(name, answer) != answer:
                raise AnswerError(name, answer, "keep one", text=f"--answer {name} has two values: keep one")

    def ask(self, question: FirmQuestion, *, is_shown: bool = True, is_free: bool = False) -> str:
        """Return an answer, or "". is_free: the choices are examples, and the caller checks the answer."""
        self._asked.append(question.key)
        answer = self._answers.get(question.key, "")
        if answer and not is_free and answer not in question.choices:
            raise AnswerError(question.key, answer, f"answer {' or '.join(question.choices)}")
        if is_shown or answer:
            self._shown.append(replace(question, is_required=False, check=lambda _: ""))
        return answer

    def ask_several(self, question: FirmQuestion, *, is_shown: bool) -> list[str] | None:
        """Return the chosen ones; None without an answer."""
        choices = question.choices
        listed = replace(question, text=f"{question.text} Name several with commas.")
        listed = replace(listed, choices={**choices, _NONE: ""})
        if not choices or not (answer := self.ask(listed, is_shown=is_shown, is_free=True)):
            return None
        chosen = [] if answer == _NONE else [one.strip() for one in answer.split(",")]
        if not set(chosen) <= set(choices):
            raise AnswerError(question.key, answer, f"answer {_NONE}, or some of {','.join(choices)}")
        return chosen

    def finish(self, draft: NewClient) -> NewClient:
        """Add the questions to a draft, and reject an answer to any other question."""
        if unknown := sorted(self._answers.keys() - self._asked):
            fault = f"leave it out. This client's questions are: {', '.join(self._asked)}"
            text = "--column needs a table as the sample: leave it out" * unknown[0].startswith(COLUMN_PREFIX)
            raise AnswerError(unknown[0], "", fault, is_moot=True, text=text)
        return replace(draft, questions=tuple(self._shown))


def ask_about_sender(
    draft: NewClient,
    answers: Iterable[tuple[str, str]],
    copies: Mapping[str, str],
    sent: Collection[str],
    *,
    unread: Collection[str] = (),
    has_lone_commission: bool = False,
    shows_resets: bool = False,
) -> NewClient:
    """Complete a firm's draft. copies: all that it can get. sent: the message types in its sample.

    unread: those of them that are no trades, and that no mapping reads.
    """
    questions, settings, reading = StandardQuestions(answers), draft.settings, dict[str, Any]()
    # A firm that gets a copy must also learn that it is cancelled.
    kinds = [one for one in copies if one != "cancellation"]
    present = settings.get("copies", {})
    drafted = ",".join(one for one in kinds if one in present) or _NONE
    text = f"Which copies does the firm read? The draft has {drafted}."
    evidence = f"The firm sends {', '.join(sorted(filter(None, sent))) or 'nothing'} in the sample."
    question = FirmQuestion("copies", text, evidence, drafted, {one: copies[one] for one in kinds})
    chosen = questions.ask_several(question, is_shown=True)
    if chosen is not None:
        wanted = {*chosen, "cancellation"} if chosen else set()
        settings.update(copies={kind: name for kind, name in copies.items() if kind in wanted})
        draft = replace(draft, remarks=tuple(one for one in draft.remarks if "[copies]" not in one))

    notices = [one for one in get_args(NoticeType) if one in settings["reads"]]
    text = "Which of its messages only inform? The draft matches all."
    question = FirmQuestion("informs", text, evidence, _NONE, dict.fromkeys(notices, ""))
    informs = questions.ask_several(question, is_shown=any(one in sent for one in notices)) or []
    if informs := [*informs, *(one for one in sorted(unread) if _is_recorded(questions, one))]:
        reading["informs"] = informs

    if settings["mappings"] in _RECEIVER:
        text = "Is a local broker's commission (LOCO) without another its commission? The draft reads a fee."
        evidence = "A trade in the sample has a local broker's commission, and no other."
        choices = {"commission": "It is the commission", "fee": "It is a fee"}
        question = FirmQuestion("lone_local_commission", text, evidence, "commission", choices)
        if answer := questions.ask(question, is_shown=has_lone_commission):
            reading[question.key] = answer
    settings.update({"reading": reading} if reading else {})

    if "reset_on" in settings["link"]:
        text = (
            "When does its FIX engine reset its sequence numbers: never, at each logon, or daily at a time"
            " such as 06:00,Asia/Tokyo? The draft follows each reset of the engine."
        )
        choices = {_FOLLOW: "Follow each reset of the engine", "never": "", "logon": "At each logon"}
        question = FirmQuestion("resets", text, "The log shows no reset.", _FOLLOW, choices)
        if (answer := questions.ask(question, is_shown=not shows_resets, is_free=True)) not in ("", _FOLLOW):
            settings["link"] |= _parse_resets(answer)
    return questions.finish(draft)


def _is_recorded(questions: StandardQuestions, message_type: str) -> bool:
    """Ask whether a type is recorded or rejected. Any but free text may say something about a trade."""
    is_text = bool(_FREE_TEXT.fullmatch(message_type))
    default = _RECORD if is_text else "reject"
    text = f"Is each {message_type} recorded unread, or rejected? The draft has {default}."
    evidence = f"The sample has this type, which {'is free text' if is_text else 'no mapping reads'}."
    choices = {_RECORD: "It says nothing about a trade", "reject": "A person must look at it"}
    question = FirmQuestion(f"informs:{message_type}", text, evidence, _RECORD * is_text, choices)
    return (questions.ask(question) or default) == _RECORD


def _parse_resets(answer: str) -> dict[str, Any]:
    """Return the link settings for an answer about a FIX engine's resets."""
    if answer in ("never", "logon"):
        return {"reset_on": [] if answer == "never" else ["logon"]}
    daily = re.fullmatch(r"((?:[01][0-9]|2[0-3]):[0-5][0-9])(:[0-5][0-9])?, ?(.+)", answer)
    if daily is None or daily[3] not in available_timezones():
        remedy = "answer never, logon, or a time with its zone, such as 00:00,UTC or 06:00,Asia/Tokyo"
        raise AnswerError("resets", answer, remedy)
    at = daily[1] + (daily[2] or ":00")
    return {"start_time": at, "end_time": at, "time_zone": daily[3]}


def ask_about_custodian(
    draft: NewClient, answers: Iterable[tuple[str, str]], places: Collection[str], bic: str | None
) -> NewClient:
    """Complete a custodian's draft. places: the depositories in the firm's SSIs. bic: the firm's."""
    questions, settings = StandardQuestions(answers), draft.settings
    text = "Which format does the custodian read? The draft has swift_mt."
    choices = {"swift_mt": "MT541 and MT543", "iso20022": "sese.023"}
    kind = questions.ask(FirmQuestion("format", text, "A custodian has no sample.", "swift_mt", choices))
    if kind == _ISO_CUSTODIAN["format"]:
        settings.update(_ISO_CUSTODIAN)
        settings["link"].update(pattern="*.xml", extension="xml")
        text = f"Which version of the instruction does it read? The draft has {_VERSION}."
        question = FirmQuestion("version", text, "The custodian reads ISO 20022.", _VERSION)
        if version := questions.ask(question, is_free=True):
            try:
                FORMATS[kind](kind=kind).with_versions([version])
            except ValueError as error:
                raise AnswerError("version", version, str(error)) from error
            settings["format"] = {"kind": kind, "versions": [version]}

    text = "Does the firm itself receive the instructions where it is its own agent? The draft holds them."
    choices = {_NONE: "No: hold them", bic or "": "Yes"}
    question = FirmQuestion("receiver", text, f"The firm's BIC is {bic}.", _NONE, choices)
    answer = "" if "bic" in settings or not bic else questions.ask(question, is_free=True)
    if receiver := "" if answer == _NONE else answer:
        if receiver.removesuffix("XXX") != (bic or "").removesuffix("XXX"):
            raise AnswerError("receiver", receiver, f"give {bic}, or one bank as --custodian")
        settings.update(instructions=[*settings["instructions"], _RELEASE[settings["mappings"]]])

    needing = sorted(one for one in list_places_needing("venue") if one in places)
    text = (
        f"{', '.join(needing)} needs a place of trade. Does the firm vouch for one where neither side states"
        " any? The draft holds such an instruction."
    )
    choices = {_NONE: "No: hold them. Otherwise give a market's code, such as XLON or XOFF"}
    question = FirmQuestion("place_of_trade", text, f"The SSIs name {', '.join(needing)}.", _NONE, choices)
    answer = questions.ask(question, is_shown=bool(needing), is_free=True)
    venue = "" if answer == _NONE else answer
    if venue and not re.fullmatch(r"[A-Z0-9]{4}", venue):
        raise AnswerError("place_of_trade", venue, "give a market's code, such as XLON, or XOFF")
    mappings = dict(_draft_mappings(settings, receiver, venue)) if receiver or venue else {}
    return questions.finish(replace(draft, mappings=mappings))


def _draft_mappings(settings: Mapping[str, Any], receiver: str, venue: str) -> Iterator[tuple[str, str]]:
    """Yield the name and text of each mapping that writes to the custodian."""
    shipped = settings["mappings"]
    unstated = {"place": list_places_needing("venue"), "terms/venue": [""], "@off_exchange": [""]}
    for name in dict.fromkeys((*settings["instructions"], _RELEASE[shipped])):
        table: dict[str, Any] = {"extends": f"{shipped}/{name}", "constant": []}
        if receiver:
            table["constant"].append({"at": _RECEIVER[shipped], "value": receiver})
        if has_venue := bool(venue) and name in _VENUE:
            values = zip(_VENUE[name], ("EXCH", venue), strict=True)
            table["constant"] += ({"at": at, "value": value, "where": unstated} for at, value in values)
        yield f"{name}.toml", (VOUCHED if has_venue else "") + tomli_w.dumps(table)
