"""The decision table: what a table's rows do to what the firm has sent before.

Rows are classified once, by their `Mark` and how they `Fit` what was sent under their key. `earlier_trades`
classifies whole trades, and `row_history` single rows. The page asks the user about a doubtful verdict, and a
link rejects the rows. A new kind of doubt gets a cell that goes to a person, and no rule that guesses.

scripts/verdict_docs.py writes the manual's table from this module.
"""

from enum import Enum, auto
from typing import Final, NamedTuple


class Mark(Enum):
    """The action that rows state. A cancellation and a new booking in one file are one amendment."""

    NEW = "new"  # also a row without an action, in a file of changes
    STATE = "state"  # a row without an action, in a file of the current state
    AMEND = "amend"
    CANCEL = "cancel"


class Fit(Enum):
    """The comparison of rows with what was sent under their key. The values are the manual's words."""

    UNSENT = "nothing was sent under its key"
    CURRENT = "it has the figures in force"
    CHANGED = "it has other figures than those in force"
    CHANGED_IN_STATE = "it has other figures in a state file, but the same security, side and trade date"
    OUTDATED = "it repeats a row that has been replaced since"
    ENDED = "its key is cancelled, and it repeats an earlier row"
    ENDED_CHANGED = "its key is cancelled, and it has other figures"
    GROWN = "it adds a row to a block, and the file lists all the others"
    WITHDRAWN = "the file also books the trade, which was never sent"
    # The following doubts outrank the comparison.
    NO_KEY = "it would change a trade, but has no key"
    TWO_ROWS = "it has no key, and could mean two rows"
    OTHER_TRADE = "it changes the security, side or trade date of its key"
    OTHER_COUNTERPARTY = "its key is in force only with another counterparty"
    NUMBER_ELSEWHERE = "another counterparty's trade with its number has its security, or has left the upload"
    LEFT_FILE = "it has no key, and an upload that repeats other trades has dropped a similar one"
    OMITS_FUND = "it omits a fund of a trade that changes as a whole"
    OTHER_HISTORY = "the file's history of a whole trade lacks the version in force"
    UNORDERED = "the file cancels the trade, and books it again unchanged"
    AWAITS_CONSENT = "an earlier correction awaits consent"
    MENTIONS = "an unread cell has another trade's number"
    ID_IN_USE = "another trade in force has its allocation ID"
    OVERLAPS = "it has no key, and its fund was sent with the same order or price"
    RESEMBLES = "it has no key, and its fund was sent with the same quantity at another price"


class Relation(Enum):
    """The verdict on rows. The first five change the firm's trades, and the next three need nothing."""

    NEW = auto()
    RESEMBLES = auto()  # new; the page has the user confirm that
    REBOOKS = auto()  # new, under the key of a cancelled trade
    CORRECTS = auto()
    CANCELS = auto()

    UNCHANGED = auto()
    CANCELLED = auto()
    WITHDRAWN = auto()

    SUPERSEDED = auto()
    REVIVES = auto()
    DIFFERS = auto()
    MOVES = auto()
    OTHER_VERSION = auto()
    MENTIONS = auto()
    ALLOCATED = auto()
    OVERLAPS = auto()
    MAY_CANCEL = auto()
    UNKNOWN = auto()
    INVALID = auto()  # an error on the page too


class Decision(NamedTuple):
    """A cell of the table. rejection: the code of a link's rejection; empty if the rows are accepted."""

    relation: Relation
    reason: str
    rejection: str = ""


def decide(mark: Mark, fit: Fit) -> Decision:
    """Look up the verdict on classified rows."""
    return DECISIONS.get((mark, fit)) or DECISIONS[ANY, fit]


ANY: Final = None
DECISIONS: Final[dict[tuple[Mark | None, Fit], Decision]] = {
    (mark, fit): Decision(relation, reason, rejection)
    for mark, fit, relation, rejection, reason in (
        # marked      fit                 verdict                 a link rejects with
        (Mark.NEW,    Fit.UNSENT,         Relation.NEW,           "",
            "It is a further trade, or a further row of its block."),
        (Mark.NEW,    Fit.CURRENT,        Relation.UNCHANGED,     "",
            "A file may grow, or be sent again."),
        (Mark.NEW,    Fit.CHANGED,        Relation.DIFFERS,       "number_used",
            "A new row replaces nothing: its key may have been used twice."),
        (Mark.NEW,    Fit.OUTDATED,       Relation.SUPERSEDED,    "other_version",
            "An old file must not undo a correction."),
        (Mark.NEW,    Fit.ENDED,          Relation.REVIVES,       "was_cancelled",
            "An old file must not bring a cancelled trade back."),
        (Mark.NEW,    Fit.ENDED_CHANGED,  Relation.REBOOKS,       "",
            "Many systems correct a trade by cancelling it and booking it again."),
        (Mark.NEW,    Fit.GROWN,          Relation.CORRECTS,      "",
            "An earlier file may have ended after any fund's row."),
        (Mark.NEW,    Fit.OTHER_COUNTERPARTY, Relation.MOVES,     "change_of_counterparty",
            "With the same security, side, day and quantities it has moved, and would settle with both."),
        (Mark.NEW,    Fit.NUMBER_ELSEWHERE, Relation.RESEMBLES,   "",
            "A firm may number its trades for each counterparty."),
        (Mark.NEW,    Fit.LEFT_FILE,      Relation.OVERLAPS,      "maybe_repeated",
            "The row may be that trade with another counterparty, security, side, date or figures."),

        (Mark.STATE,  Fit.UNSENT,         Relation.NEW,           "",
            "The first statement of a row books it."),
        (Mark.STATE,  Fit.CURRENT,        Relation.UNCHANGED,     "",
            "Each file repeats the rows that have not changed."),
        (Mark.STATE,  Fit.CHANGED,        Relation.CORRECTS,      "",
            "The firm has declared that its rows change in place."),
        (Mark.STATE,  Fit.OUTDATED,       Relation.SUPERSEDED,    "other_version",
            "A return to earlier figures looks exactly like an old file."),
        (Mark.STATE,  Fit.ENDED,          Relation.REVIVES,       "was_cancelled",
            "An old file must not bring a cancelled trade back."),
        (Mark.STATE,  Fit.ENDED_CHANGED,  Relation.REVIVES,       "was_cancelled",
            "The file may be older than the cancellation."),
        (Mark.STATE,  Fit.OTHER_TRADE,    Relation.DIFFERS,       "number_used",
            "A system that restarts its numbers each day would overwrite yesterday's trades."),
        (Mark.STATE,  Fit.OTHER_COUNTERPARTY, Relation.INVALID,   "change_of_counterparty",
            "The trade may have moved, and would then settle with both. Cancel it, and book it again."),

        (Mark.AMEND,  Fit.UNSENT,         Relation.UNKNOWN,       "nothing_to_change",
            "The trade may stand under another key. Only a rejected booking can be amended."),
        (Mark.AMEND,  Fit.CURRENT,        Relation.UNCHANGED,     "",
            "The correction is already made, or concerns a cell that is not read."),
        (Mark.AMEND,  Fit.CHANGED,        Relation.CORRECTS,      "",
            "The firm says so. It may also restore the figures that it first sent as new."),
        (Mark.AMEND,  Fit.OUTDATED,       Relation.SUPERSEDED,    "other_version",
            "An old amendment must not undo a later one."),
        (Mark.AMEND,  Fit.ENDED,          Relation.REVIVES,       "was_cancelled",
            "An old amendment must not bring a cancelled trade back."),
        (Mark.AMEND,  Fit.ENDED_CHANGED,  Relation.REVIVES,       "was_cancelled",
            "The cancellation may have overtaken the amendment."),
        (Mark.AMEND,  Fit.GROWN,          Relation.CORRECTS,      "",
            "Every row in force is accounted for, so the further one doubles none."),
        (Mark.AMEND,  Fit.OTHER_COUNTERPARTY, Relation.INVALID,   "change_of_counterparty",
            "The first counterparty's trade would stay in force. Cancel it, and book it again."),

        (Mark.CANCEL, Fit.UNSENT,         Relation.UNKNOWN,       "nothing_to_change",
            "The trade that the firm means may still stand under another key."),
        (Mark.CANCEL, Fit.CURRENT,        Relation.CANCELS,       "",
            "All that the row states is true of the version in force. Key and counterparty suffice."),
        (Mark.CANCEL, Fit.CHANGED_IN_STATE, Relation.CANCELS,     "",
            "A state file may skip versions: the row was changed, and then cancelled as a whole."),
        (Mark.CANCEL, Fit.CHANGED,        Relation.INVALID,       "cancels_other_trade",
            "In any other case it may mean another version, or only a part of the trade."),
        (Mark.CANCEL, Fit.OUTDATED,       Relation.MAY_CANCEL,    "cancels_again",
            "An old cancellation must not end the trade that was booked after it."),
        (Mark.CANCEL, Fit.ENDED,          Relation.CANCELLED,     "",
            "The trade is already cancelled."),
        (Mark.CANCEL, Fit.WITHDRAWN,      Relation.WITHDRAWN,     "",
            "The counterparty need not hear of a trade that no longer exists."),
        (Mark.CANCEL, Fit.TWO_ROWS,       Relation.MAY_CANCEL,    "change_ambiguous",
            "The bust of one of two equal fills must not cancel the other."),
        (Mark.CANCEL, Fit.OTHER_COUNTERPARTY, Relation.INVALID,   "change_of_counterparty",
            "It would cancel nothing, and a rebooking would settle beside the trade in force."),

        (ANY,         Fit.NO_KEY,         Relation.INVALID,       "change_needs_key",
            "Figures alone cannot tell two equal fills apart."),
        (ANY,         Fit.OMITS_FUND,     Relation.INVALID,       "funds_omitted",
            "Absence never cancels."),
        (ANY,         Fit.OTHER_HISTORY,  Relation.OTHER_VERSION, "other_version",
            "A file is missing or late, or the trade was changed by other means."),
        (ANY,         Fit.UNORDERED,      Relation.INVALID,       "cancels_unclear",
            "The newest row may be first, and then the trade is meant to be cancelled."),
        (ANY,         Fit.AWAITS_CONSENT, Relation.INVALID,       "awaits_consent",
            "Only for a correction from before matching/8, which the counterparty answers by itself."),
        (ANY,         Fit.MENTIONS,       Relation.MENTIONS,      "mentions",
            "The row may replace that trade."),
        (ANY,         Fit.ID_IN_USE,      Relation.ALLOCATED,     "allocation_used",
            "One allocation must not settle twice."),
        (ANY,         Fit.OVERLAPS,       Relation.OVERLAPS,      "maybe_repeated",
            "A resend cannot be told from a further fill."),
        (ANY,         Fit.RESEMBLES,      Relation.RESEMBLES,     "",
            "A fund may trade the same quantity twice in a day."),
    )
}  # fmt: skip
