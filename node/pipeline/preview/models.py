"""A preview: what an action would do to one firm's messages, trades and instructions."""

import hashlib
import json
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from datetime import date
from decimal import Decimal
from typing import Final, Literal, NamedTuple, Self

from pydantic import Field, model_validator
from pydantic.json_schema import SkipJsonSchema

from canonical.amounts import total
from canonical.problems import Problem
from node.core.base.output_model import OutputModel
from node.pipeline.trade_view.dry_run import PredictedResult

Condition = Literal["none", "consent", "cancellation"]
"""The precondition of an effect: the counterparty's consent, or a cancellation confirmed by the custodian."""
InstructionStep = Literal[
    "new", "cancel", "release", "held", "possible", "other_provider", "settled", "uninstructed"
]


class PreviewedMessage(OutputModel):
    """One of your messages. codes: the unknown ones that it waits for. amounts: net, by currency."""

    state: Literal["submitted", "waiting", "rejected"]
    reference: str
    amounts: dict[str, Decimal] = Field(default_factory=dict)
    codes: tuple[str, ...] = ()
    problems: tuple[Problem, ...] = ()
    predicted: PredictedResult | None = None


class PreviewedDelivery(OutputModel):
    """Both ends of one fund's delivery. agent, account: your own. place: of settlement."""

    fund: str
    place: str | None = None
    agent: str | None = None
    account: str | None = None
    counterparty_agent: str | None = None
    counterparty_account: str | None = None


class PreviewedAgreement(OutputModel):
    """A trade that would be agreed, or cancelled by both sides. amounts: net, by currency.

    deliveries: only for a guest, which has no instructions of its own.
    """

    status: Literal["agreed", "cancelled"]
    after: Condition
    reference: str
    amounts: dict[str, Decimal]
    deliveries: tuple[PreviewedDelivery, ...] | None = None


class PreviewedInstruction(OutputModel):
    """A message to your custodian. after: its precondition.

    step: it is sent as new, cancel or release, or it is held, or your other provider decides it.
    With possible, it is sent unless its reasons still apply after the counterparty's consent.
    A cancel has the quantity and amount that have not settled.
    With settled, nothing is sent: this quantity and amount have settled, and the action reverses neither.
    With uninstructed, nothing is sent either: this much is agreed beyond what has settled.
    account: the safekeeping account. reasons: for a hold or a discrepancy, in English and Japanese.
    place: of settlement. counterparty_agent, counterparty_account: the other end of the delivery.
    digest: of its terms and parties, and of its custodians' settings and mappings.
    """

    step: InstructionStep
    after: Condition
    custodians: tuple[str, ...] = ()
    fund: str
    account: str
    place: str | None = None
    counterparty_agent: str | None = None
    counterparty_account: str | None = None
    movement: Literal["receive", "deliver"]
    isin: str
    quantity: Decimal
    amount: Decimal
    currency: str
    settlement_date: date
    reasons: tuple[tuple[str, ...], ...] = ()
    digest: str
    # With other_provider: the message that it has to send is a cancellation.
    is_cancellation: SkipJsonSchema[bool] = Field(default=False, exclude=True)

    @property
    def undoes(self) -> bool:
        """Whether it takes back an earlier instruction, or would have if that had not settled."""
        return self.is_cancellation or self.step in ("cancel", "settled")

    @property
    def effect(self) -> str:
        """A key for comparing dry runs. It omits the reasons, which may quote generated references."""
        return self.model_dump_json(exclude={"reasons"})


class PreviewTotal(NamedTuple):
    """The number and the amounts of the trades with one status, or of the instructions with one step."""

    after: Condition
    step: str
    number: int
    amounts: dict[str, Decimal]


class ActionPreview(OutputModel):
    """The result of a dry run, as far as it concerns your firm.

    is_known: false if there is no result. is_withheld: that is because it would disclose the counterparty's
    figures before you have sent yours. is_too_large: or because the action concerns too many allocations.
    needs_approval: this action on a trade would wait for a second person. Never set with is_withheld.
    is_of_guest: the action is a guest's. Its sponsor's instructions follow, and are not listed.
    late_trades: your references, by trade id, of the late trades that an approver can release on the page.
    digest: changes with the effect. Send it as `previewed` to act only if the effect is still this one.
    """

    messages: tuple[PreviewedMessage, ...] = ()
    trades: tuple[PreviewedAgreement, ...] = ()
    instructions: tuple[PreviewedInstruction, ...] = ()
    is_known: bool = True
    is_withheld: bool = False
    is_of_guest: bool = False
    is_too_large: bool = False
    needs_approval: bool = False
    late_trades: dict[str, str] | None = None
    digest: str = ""

    @property
    def predicted(self) -> PredictedResult | None:
        """The matching result of the last message, unless any is rejected."""
        if any(one.state == "rejected" for one in self.messages):
            return PredictedResult.REFUSED
        return next((one.predicted for one in reversed(self.messages) if one.predicted), None)

    @property
    def totals(self) -> list[PreviewTotal]:
        """The trades and instructions, added up by what happens to them."""
        groups = defaultdict[tuple[Condition, str], list[dict[str, Decimal]]](list)
        for trade in self.trades:
            groups[trade.after, trade.status].append(trade.amounts)
        for one in self.instructions:
            groups[one.after, one.step].append({one.currency: one.amount})
        return [
            PreviewTotal(*key, len(every), add_by_currency(pair for one in every for pair in one.items()))
            for key, every in groups.items()
        ]

    @model_validator(mode="after")
    def _set_digest(self) -> Self:
        """Hash the effect, without ledger positions and generated references.

        A digest that the node has set stays: that of standing data cannot be derived from the fields.
        """
        if self.digest:
            return self
        parts = (
            *(one.model_dump_json(include={"state", "amounts"}) for one in self.messages),
            *(one.model_dump_json(exclude={"reference"}) for one in self.trades),
            *(one.effect for one in self.instructions),
        )
        flags = [self.is_known, self.is_withheld, self.is_too_large]
        object.__setattr__(self, "digest", hash_parts(flags, parts))
        return self


def hash_parts(flags: Iterable[bool], parts: Iterable[str]) -> str:
    """Return a preview's digest. The order of the parts does not count."""
    return hashlib.sha256(json.dumps([*flags, sorted(parts)]).encode()).hexdigest()[:16]


UNKNOWN: Final = ActionPreview(is_known=False)
"""The node cannot make the preview at the moment, and carries out no action that depends on it."""
WITHHELD: Final = ActionPreview(is_known=False, is_withheld=True)
TOO_LARGE: Final = ActionPreview(is_known=False, is_too_large=True)


def subtract_baseline(previews: Iterable[ActionPreview], baseline: ActionPreview) -> Iterator[ActionPreview]:
    """Yield the previews without the agreements and instructions that also follow from doing nothing."""
    anyway = Counter(one.effect for one in baseline.instructions)
    for preview in previews:
        caused = list[PreviewedInstruction]()
        for one in preview.instructions:
            if anyway[one.effect]:
                anyway[one.effect] -= 1
            else:
                caused.append(one)
        trades = tuple(one for one in preview.trades if one not in baseline.trades)
        yield ActionPreview(
            messages=preview.messages,
            trades=trades,
            instructions=tuple(caused),
            late_trades=preview.late_trades,
        )


def add_by_currency(amounts: Iterable[tuple[str, Decimal]]) -> dict[str, Decimal]:
    """Add up amounts, each currency by itself."""
    found = dict[str, Decimal]()
    for currency, amount in amounts:
        found[currency] = total((found.get(currency, Decimal(0)), amount))
    return found
