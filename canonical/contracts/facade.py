"""The facade of the matching versions: their state records, record keys and pure functions, in one module.

Code outside canonical/ imports these names from here, so it need not know which version introduced each.
A later version builds on the records of earlier ones, so the names hold for every version. To run a version,
use the tables in canonical.contracts.

No matching version may import this module: its identity is a digest of all that it imports.

The code of versions 1 to 5 never changes, so it keeps these words:

- `Half`: all messages in force of one side of a trade. The trade has the id of its earlier half.
- `Side`: a half with its figures added up for the comparison.
- `Statement`: one message in force about the block or its funds.
- `Line`: one fund's figures in a statement. `Share`: one side's total for a fund, from all its lines.
- `Word`: the counterparty's response to a statement, which accepts it or rejects it with a reason.
- `Book`: the halves of one relationship, while an entry is applied.
- `Card`, `Index`: the summary of a half that pairing checks first, and a list of those.
- `candidates`: counterparts that fit equally well, so that none is chosen.
- `stirred`: the half has lost its counterpart, and nobody has been told yet.
- `waits`: a change of the agreed trade waits for the counterparty's consent.
- `mentions`: the messages about a half. When the half is forgotten, their references are too.
- `Teller`, `Trade`: "told" means reported to both sides. Only changes are reported again.
- `Singles`: the asset manager's messages about one fund each, before they are joined to a block.
- `giving_way`: a half adopts the broker's figures, because it has affirmed them.
- `TakenOut`: one fund is cancelled, and the rest of the trade continues.
- `contract`: a matching version.
"""

from canonical.contracts.matching.engine.admission import COUNTERPARTY, ResponseMessage, is_acceptance
from canonical.contracts.matching.engine.erasure import update_price_index
from canonical.contracts.matching.engine.executions import is_rounding
from canonical.contracts.matching.engine.features import Feature, has_feature
from canonical.contracts.matching.engine.figures import format_block, without_internals
from canonical.contracts.matching.engine.fund_records import (
    HEAD_STATEMENTS,
    WholeView,
    may_be_part,
    read_after,
    read_head,
    read_whole,
)
from canonical.contracts.matching.engine.links import contradict
from canonical.contracts.matching.engine.part_comparison import clear_part_caches
from canonical.contracts.matching.engine.released_reports import list_released
from canonical.contracts.matching.engine.rematch import find_due_rematch
from canonical.contracts.matching.engine.side import History
from canonical.contracts.matching.engine.statement import CONSENT_KINDS
from canonical.contracts.matching.engine.storage import LISTED_MAX, history_key
from canonical.contracts.matching.partner import Alone, corrected, likely_partner, list_references
from canonical.contracts.matching.pending_drafts import Draft, is_sent_singly, read_drafts, read_next_request
from canonical.contracts.matching.rebooking import find_cancelled_funds
from canonical.contracts.matching.v1.admission import Spoken
from canonical.contracts.matching.v1.agreed_change import asked_for
from canonical.contracts.matching.v1.book import Book
from canonical.contracts.matching.v1.cards import Index, Standing, card_in, half_of, named
from canonical.contracts.matching.v1.lines import Figures, Line, Lines, account_key, account_of, lines_of
from canonical.contracts.matching.v1.messages import (
    Mentions,
    MessageRecord,
    Messages,
    mentioned,
    mentions_key,
    message_of,
    messages_key,
)
from canonical.contracts.matching.v1.pairing import same_deal
from canonical.contracts.matching.v1.records import (
    Change,
    Half,
    Statement,
    Trade,
    Values,
    block_of,
    change_key,
    economics_keys,
    half_key,
    lines_key,
    link_in,
    link_key,
    link_keys,
    link_text,
    links_of,
    relationship,
    trade_key,
)
from canonical.contracts.matching.v1.sides import sides_of_pair
from canonical.contracts.matching.v1.statements import (
    OWN_BLOCK,
    Stating,
    block_values,
    terms_values,
)
from canonical.contracts.matching.v3.parts import allocated
from canonical.contracts.matching.v4.details import no_trade, says_more
from canonical.contracts.matching.v4.markets import MarketRules
from canonical.contracts.matching.v4.records import TRADED_BEGIN, OfAccount, TradedIn, traded_key, unheard
from canonical.contracts.matching.v5.book import SecuritiesBook
from canonical.contracts.matching.v5.calculating import calculate_sides
from canonical.contracts.matching.v5.figures import figures_of, stated_in
from canonical.contracts.matching.v5.sides import read_sides

__all__ = [
    "CONSENT_KINDS",
    "COUNTERPARTY",
    "HEAD_STATEMENTS",
    "LISTED_MAX",
    "OWN_BLOCK",
    "TRADED_BEGIN",
    "Alone",
    "Book",
    "Change",
    "Draft",
    "Feature",
    "Figures",
    "Half",
    "History",
    "Index",
    "Line",
    "Lines",
    "MarketRules",
    "Mentions",
    "MessageRecord",
    "Messages",
    "OfAccount",
    "ResponseMessage",
    "SecuritiesBook",
    "Spoken",
    "Standing",
    "Statement",
    "Stating",
    "Trade",
    "TradedIn",
    "Values",
    "WholeView",
    "account_key",
    "account_of",
    "allocated",
    "asked_for",
    "block_of",
    "block_values",
    "calculate_sides",
    "card_in",
    "change_key",
    "clear_part_caches",
    "contradict",
    "corrected",
    "economics_keys",
    "figures_of",
    "find_cancelled_funds",
    "find_due_rematch",
    "format_block",
    "half_key",
    "half_of",
    "has_feature",
    "history_key",
    "is_acceptance",
    "is_rounding",
    "is_sent_singly",
    "likely_partner",
    "lines_key",
    "lines_of",
    "link_in",
    "link_key",
    "link_keys",
    "link_text",
    "links_of",
    "list_references",
    "list_released",
    "may_be_part",
    "mentioned",
    "mentions_key",
    "message_of",
    "messages_key",
    "named",
    "no_trade",
    "read_after",
    "read_drafts",
    "read_head",
    "read_next_request",
    "read_sides",
    "read_whole",
    "relationship",
    "same_deal",
    "says_more",
    "sides_of_pair",
    "stated_in",
    "terms_values",
    "trade_key",
    "traded_key",
    "unheard",
    "update_price_index",
    "without_internals",
]  # fmt: skip
