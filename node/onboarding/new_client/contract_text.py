"""Says in plain words how a client's tables are read. Everything that its mapping saves is in this text."""

from collections.abc import Iterator
from typing import Final

from adapters.messages import TEXTS, render
from node.onboarding.new_client.contract_questions import marks_cancellations
from node.onboarding.new_client.table_mapping import list_saved_answers
from node.onboarding.new_client.table_survey import TableSurvey
from node.pipeline.tables.answered_file import COLUMN_PREFIX
from node.pipeline.tables.base.questions import Option, Question, Scope
from node.pipeline.tables.columns.column_guess import ACTION, COUNTERPARTY
from node.pipeline.tables.columns.declarations import STRIP
from node.pipeline.tables.columns.layout import BLOCK_ACCOUNT
from node.pipeline.tables.columns.meanings import IGNORED, ORDER, REFERENCE, SETTLEMENT_DATE, SIDE, VERSION
from node.pipeline.tables.columns.units import MINOR
from node.pipeline.tables.documents.flatten import RECORD_COLUMN
from node.pipeline.tables.link_file import LinkFile
from node.pipeline.tables.standing_answers import AS_PROPOSED
from node.pipeline.terms.minor_units import QUOTED_IN_MINOR_UNITS

_NO_SETTLEMENT_DATE: Final = (
    "no column has the settlement date. To have it derived, add each calendar and market of conf/markets "
    "with `yakujo propose master-data`"
)
_SIDES: Final = (
    "Plain words, such as Buy, Sell, Short and Cover, need no answer. Any other code is rejected until it "
    "has one, so give those that the sample lacks: `--answer side_code:CODE=buy` or `=sell`. A code that "
    "cancels needs `=cancel_buy`, `=cancel_sell` or `=cancel`, or it would book a further trade."
)


def describe_contract(survey: TableSurvey) -> Iterator[tuple[str, str]]:
    """Yield the contract's terms, each with a label."""
    rule, layout = survey.rule, survey.file.layout
    headings = {field: heading for heading, field in rule.columns.items()}
    yield from _describe_shape(survey)
    if layout.contract.is_blotter:
        yield "Files", "Each lists all trades of its trade dates. It is compared, and never books or cancels."
    else:
        shared = f"“{headings[REFERENCE]}”" if REFERENCE in headings else "terms"
        yield "Key", _describe_key(rule.key, headings)
        yield "Block", f"Rows with the same {shared} are one block trade."
        yield "Files", _describe_files(survey)
        if VERSION in headings:
            yield (
                "Version",
                f"“{headings[VERSION]}” rises with each change. A row with a lower one is rejected.",
            )
    yield from _describe_codes(survey, headings)
    yield (
        "Counterparty",
        (
            f"“{headings[COUNTERPARTY]}” names it. A row with an unknown code goes to nobody."
            if COUNTERPARTY in headings
            else f"No column names it. Unless a title does, every trade goes to {_name_counterparty(survey)}."
        ),
    )
    yield (
        "Columns",
        ", ".join(f"{field}={heading}" for heading, field in rule.columns.items() if field != IGNORED),
    )
    skipped = (survey.file.headings[at] for at, one in layout.assigned.items() if one == IGNORED)
    ignored = dict.fromkeys((*skipped, *(one for one, field in rule.columns.items() if field == IGNORED)))
    if unread := [one for one in ignored if one != RECORD_COLUMN]:
        yield (
            "Not read",
            (
                f"{', '.join(unread)}. A row is still rejected if such a cell may state a cancellation, "
                "or another unit, currency, side or fund."
            ),
        )
    if layout.notes:
        yield "Titles", "They are read in every file, for dates, units, the counterparty and the fund."
    yield from _describe_answers(survey)


def _describe_shape(survey: TableSurvey) -> Iterator[tuple[str, str]]:
    """Say how a document becomes rows."""
    source, rule, table = survey.source, survey.rule, survey.file.layout.table
    if "messages" in source.layout:
        record = f"“{source.layout['messages']}”" if source.record_path else "object at the top"
        yield (
            "Records",
            (
                f"Each {record} is a trade, or else give `--answer records=PATH`. Any other kind of record is"
                " rejected until it has an answer."
            ),
        )
    if source.is_document:
        row = f"“{rule.funds}” is a fund's row" if rule.funds else "record is one row"
        yield "Rows", f"Each {row}, or else give `--answer funds=PATH`."
    if "messages" in source.layout:
        yield (
            "New paths",
            (
                "One that may change a trade stops it until it has an answer, so give samples with a sale,"
                " a correction and a cancellation."
            ),
        )
    if rule.lists:
        yield (
            "Lists",
            (
                "Each code has its own column:"
                f" {', '.join(f'{path}/{code}' for path, code in rule.lists.items())}."
            ),
        )
    if totals := [table.paths[at] for at in table.block_totals]:
        yield "Totals", f"Only checked against the sum of the funds: {', '.join(totals)}."


def _describe_codes(survey: TableSurvey, headings: dict[str, str]) -> Iterator[tuple[str, str]]:
    if ACTION in headings:
        yield (
            "Actions",
            (
                f"“{headings[ACTION]}” says what a row does. N and plain words, such as NEW, AMEND and "
                "CANCEL, need no answer. Any other code is rejected until it has one, such as "
                "`--answer action_code:X=cancel`."
            ),
        )
    elif survey.rule.key != "none":
        yield "Actions", "No column has action codes. A plain status, such as Cancelled, changes its trade."
    if SIDE in survey.file.layout.columns:
        yield "Sides", _SIDES


def _describe_answers(survey: TableSurvey) -> Iterator[tuple[str, str]]:
    for name, answer, question in list_saved_answers(survey):
        if question is not None and name != COUNTERPARTY:
            option = next((one for one in question.options if one.value == answer), None)
            meaning = (
                "As each file suggests"
                if answer == AS_PROPOSED
                else format_option(option or Option(answer, "", answer))
            )
            meaning += f": {question.example}" if question.topic == STRIP else ""
            if question.topic == "price_unit" and question.scope is Scope.UNIT and answer == MINOR:
                meaning += (
                    f", in {', '.join(sorted(QUOTED_IN_MINOR_UNITS))}. Other currencies are asked about"
                )
            yield "Answer", f"{format_question(question)} {meaning} (`{question.name}={answer}`)"
        elif name != COUNTERPARTY:
            yield "Answer", f"`{name}={answer}` is saved, but answers nothing in the sample."


def list_remarks(survey: TableSurvey) -> Iterator[str]:
    """Yield what the operator should check, although the sample can be read."""
    file, layout = survey.file, survey.file.layout
    if (at := layout.column(REFERENCE)) is not None and COLUMN_PREFIX + file.headings[at] in survey.optional:
        yield (
            f"“{file.headings[at]}” differs between funds with the same terms, so each row is a trade of "
            f"its own. If such rows are one block, give `--column 'allocation_id={file.headings[at]}'`"
        )
    yield from _check_cancelling(survey) if not survey.questions else ()
    for name, one in survey.optional.items() if not survey.questions else ():
        if one.topic == STRIP:
            yield f"an unknown code may be a known one: {one.example}. If so, give `--answer '{name}=yes'`"
        elif one.topic == "whose_side":
            yield "Buy means that the fund buys. If the broker does, give `--answer whose_side=broker`"
    if SETTLEMENT_DATE not in layout.columns and not layout.known.finds_settlement and not survey.questions:
        yield _NO_SETTLEMENT_DATE


def _check_cancelling(survey: TableSurvey) -> Iterator[str]:
    """Say so if the firm cannot cancel a trade with its files as they are."""
    file = survey.file
    if survey.rule.key == "none":
        order = file.layout.column(ORDER)
        remedy = "A trade number would allow it: `--column reference=HEADING`"
        if order is not None:
            remedy = f"If each order is one trade, give `--column 'reference={file.headings[order]}'`"
        yield f"without a key, the firm cannot cancel or correct by file, only on the page. {remedy}"
    elif not marks_cancellations(file):
        yield (
            "nothing in the sample can mark a cancellation. The firm cannot cancel by file until it adds a"
            " Status with Cancelled, or you declare its own mark: `--answer 'status:HEADING: CELL=cancel'`"
        )


def iter_other_causes(survey: TableSurvey) -> Iterator[str]:
    """Yield the unreadable cells and unknown codes that no open question is about, each once."""
    seen = set[object]()
    for file in survey.files:
        errors = [one for draft in file.drafts for one in draft.errors]
        has_notation = not any(
            one.topic in ("decimal_mark", "date_order") for one in file.form.unanswered[None].values()
        )
        unshared = set(_iter_lines_for(file, survey.without_funds))
        for error in errors:
            if error.code == "unknown_fund" and error.line in unshared:
                continue
            is_unreadable = (
                has_notation
                and error.code in ("bad_number", "bad_date")
                and not file.form.unanswered[error.line]
            )
            may_be_block = any(
                one.topic == BLOCK_ACCOUNT for one in file.form.unanswered[error.line].values()
            )
            is_unknown = error.code in ("unknown_fund", "unknown_security", "unknown_counterparty")
            if is_unreadable or (is_unknown and not may_be_block):
                one = file.describe(error)
                if (one.field, one.value) not in seen:
                    seen.add((one.field, one.value))
                    yield f"line {one.line}, {one.field} “{one.value}”: {one.text}"


def _iter_lines_for(file: LinkFile, counterparties: frozenset[str]) -> Iterator[int]:
    """Yield the lines that name one of some counterparties, or may be for one since they name none."""
    for row in (row for draft in file.drafts for row in draft.sources):
        named = row.values.get(COUNTERPARTY)
        if named in counterparties or (counterparties and not named):
            yield row.line


def format_question(question: Question) -> str:
    """Return a question's text."""
    special = f"ask_{question.topic}_{question.subject}"
    code = special if question.topic == "column_of" and special in TEXTS["en"] else f"ask_{question.topic}"
    text = render("en", code, subject=question.subject).strip()
    return text if "?" in text or text.endswith(".") else f"{text}?"


def format_option(option: Option) -> str:
    """Return what an answer means."""
    return render("en", option.word, text=option.text) if option.word else option.text


def _describe_key(key: str | None, headings: dict[str, str]) -> str:
    if key == "allocation_id":
        return f"“{headings[key]}” identifies each row. A change replaces that row, and its block is rebuilt."
    if key == REFERENCE:
        return f"“{headings[REFERENCE]}” identifies each trade. A change restates all its rows."
    return "None: files only add trades, and the firm corrects or cancels them on the page."


def _describe_files(survey: TableSurvey) -> str:
    absence = "A missing row never cancels a trade."
    if survey.rule.files == "state":
        return f"A file holds the current state: a row replaces the one with its key. {absence}"
    other = (
        "" if survey.rule.key == "none" else " If rows change without a mark, give `--answer files=state`."
    )
    return f"A file holds what is new or marked as changed. {absence}{other}"


def _name_counterparty(survey: TableSurvey) -> str:
    lei, partners = survey.rule.answers.get(COUNTERPARTY), survey.file.layout.known.partners
    named = [one.name for one in partners if lei in (None, one.lei)]
    return named[0] if len(named) == 1 else "the firm that you name"
