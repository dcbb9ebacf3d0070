"""The element tree of each ISO 20022 message type: its elements, their order and their cardinality.

Trees are loaded from the tables in `trees/` (one per message, made by scripts/iso20022_trees.py from the
schemas of iso20022.org: names, cardinalities and facets only). A tree has no namespace, so versions of a
message with the same elements share one tree.
"""

import json
from dataclasses import dataclass, field
from functools import cache
from importlib import resources
from typing import TypeAlias, TypedDict, cast

from adapters.formats.iso20022.facets import Facets, SimpleType, build_simple_type

NAMESPACE = "urn:iso:std:iso:20022:tech:xsd:"

NAME_LENGTH = len("setr.027")
"""The length of a message type's name without its variant and version."""

EDITIONS = {
    "sese.023.002.11": ("sese.020.002.07", "sese.030.002.09"),
    "sese.023.001.11": ("sese.020.001.07", "sese.030.001.09"),
    "sese.023.001.12": ("sese.020.001.08", "sese.030.001.10"),
    "sese.023.001.13": ("sese.020.001.09", "sese.030.001.10"),
}
"""Each version of the instruction that can be written, with the cancellation and release of its edition."""
WITH_UTI = ("sese.023.001.12", "sese.023.001.13")
"""The instructions that have an element for the unique trade identifier."""
TRADE_EDITIONS = (
    ("setr.027.001.05", "setr.029.001.02", "setr.030.001.03", "setr.044.001.04"),
    ("setr.027.001.04", "setr.029.001.02", "setr.030.001.02", "setr.044.001.03"),
    ("setr.027.001.03", "setr.029.001.01", "setr.030.001.01", "setr.044.001.02"),
)
"""The versions of the trade messages that go together, the newest first. Only those have UnqTxIdr."""
UTI_PATTERN = "[A-Z0-9]{18}[0-9]{2}[A-Z0-9]{0,32}"

TREES = {
    # Older versions are read with the newest tree, which includes their elements.
    **{f"setr.027.001.0{version}": "setr.027.001.05" for version in range(1, 6)},
    **{f"setr.029.001.0{version}": "setr.029.001.02" for version in range(1, 3)},
    **{f"setr.030.001.0{version}": "setr.030.001.03" for version in range(1, 4)},
    # All versions have the statuses and reason codes that mappings write.
    **{f"setr.044.001.0{version}": "setr.044.001.04" for version in range(1, 5)},
    # Settlement. The variant 002 is the subset that SWIFT MT can also express.
    # Instructions of the variant 001 are written with the elements that both have: see `_widen`.
    **{cancellation: "sese.020.002.07" for cancellation, _ in EDITIONS.values()},
    **dict.fromkeys(EDITIONS, "sese.023.002.11"),
    **{f"sese.024.001.{version:02}": "sese.024.001.14" for version in range(1, 15)},
    **{f"sese.024.002.{version:02}": "sese.024.002.12" for version in range(1, 13)},
    **{f"sese.025.001.{version:02}": "sese.025.001.13" for version in range(1, 14)},
    **{f"sese.025.002.{version:02}": "sese.025.002.11" for version in range(1, 12)},
    # A reversal repeats the confirmation: see `_as_reversal`.
    **{f"sese.026.001.{version:02}": "sese.025.001.13" for version in range(1, 13)},
    **{f"sese.026.002.{version:02}": "sese.025.002.11" for version in range(1, 11)},
    **{f"sese.027.001.{version:02}": "sese.027.001.09" for version in range(1, 10)},
    # A release and its status use the types of the instruction: see `_RELEASE_PARTS`.
    **{release: "sese.023.002.11" for _, release in EDITIONS.values()},
    "sese.031.002.09": "sese.023.002.11",
    "sese.031.001.09": "sese.023.002.11",
    # An allegement and its ends use the types of the confirmation: see `_ALLEGEMENT_PARTS`.
    **{f"sese.028.001.{version:02}": "sese.025.001.13" for version in range(1, 13)},
    **{f"sese.029.001.{version:02}": "sese.025.001.13" for version in range(1, 9)},
    **{f"semt.020.001.{version:02}": "sese.025.001.13" for version in range(1, 8)},
    "head.001.001.01": "head.001.001.02",
    "head.001.001.02": "head.001.001.02",
    "head.001.001.03": "head.001.001.04",
    "head.001.001.04": "head.001.001.04",
    "head.002.001.01": "head.002.001.01",
}

_RELEASE_ROOTS = {
    "sese.030": "SctiesSttlmCondsModReq Release 1..1",
    "sese.031": "SctiesSttlmCondModStsAdvc ReleaseAdvice 1..1",
}
_RELEASE_ACCOUNT = ("AcctOwnr PartyIdentification156 0..1", "SfkpgAcct SecuritiesAccount30 0..1")
_RELEASE_PARTS = {
    "Release": [*_RELEASE_ACCOUNT, "ReqDtls ReleaseDetails 1..*"],
    "ReleaseDetails": ["Ref ReleaseReferences 1..1", "HldInd HoldIndicator7 0..1"],
    "ReleaseReferences": [
        *(
            f"{name}TxId Max35Text 0..1"
            for name in ("AcctOwnr", "AcctSvcr", "MktInfrstrctr", "CtrPtyMktInfrstrctr", "Prcr")
        ),
        *(f"{name}Id Max70Text 0..1" for name in ("Pool", "Cmon", "Trad")),
    ],
    "ReleaseAdvice": [
        "ReqRef Max35Text 1..1",
        *_RELEASE_ACCOUNT,
        "ReqDtls ReleaseDetails 0..1",
        "PrcgSts ReleaseStatusChoice 1..1",
        "SplmtryData SupplementaryData1 0..*",
    ],
    "ReleaseStatusChoice": [
        f"{name} ReleaseStatus 1..1" for name in ("AckdAccptd", "Rjctd", "Cmpltd", "Dnd", "Pdg")
    ],
    "ReleaseStatus": ["NoSpcfdRsn Max35Text 0..1", "Rsn ReleaseReason 0..*", "AddtlRsnInf Max350Text 0..1"],
    "ReleaseReason": [
        "Cd ReleaseReasonChoice 0..1",
        "Id Max35Text 0..1",
        "Issr Max35Text 0..1",
        "SchmeNm Max35Text 0..1",
        "AddtlRsnInf Max350Text 0..1",
    ],
    "ReleaseReasonChoice": ["Cd Max35Text 1..1", "Prtry GenericIdentification30 1..1"],
}
"""The part of sese.030 and sese.031 that concerns a hold."""

_ALLEGEMENT_ROOTS = {
    "sese.028": "SctiesSttlmTxAllgmtNtfctn Allegement 1..1",
    "sese.029": "SctiesSttlmAllgmtRmvlAdvc Removal 1..1",
    "semt.020": "SctiesMsgCxlAdvc MessageCancellation 1..1",
}
_OWN_ACCOUNT = ("SfkpgAcct SecuritiesAccount19 0..1", "BlckChainAdrOrWllt BlockChainAddressWallet3 0..1")
_DATES = ("TradDt TradeDate8Choice 0..1", "SttlmDt SettlementDate17Choice 1..1")
_MOVEMENT = ("SctiesMvmntTp ReceiveDelivery1Code 1..1", "Pmt DeliveryReceiptType2Code 1..1")
_ALLEGEMENT_PARTS = {
    "Allegement": [
        "TxId Max35Text 1..1",
        "SttlmTpAndAddtlParams AllegedType 1..1",
        "MktInfrstrctrTxId Max35Text 0..1",
        "TradDtls AllegedTrade 1..1",
        "FinInstrmId SecurityIdentification19 1..1",
        "FinInstrmAttrbts FinancialInstrumentAttributes111 0..1",
        "QtyAndAcctDtls AllegedQuantity 1..1",
        "SctiesFincgDtls AllegedFinancing 0..1",
        "SttlmParams AllegedParameters 1..1",
        "DlvrgSttlmPties SettlementParties126 0..1",
        "RcvgSttlmPties SettlementParties126 0..1",
        "SttlmAmt AmountAndDirection94 0..1",
        "OthrAmts OtherAmounts46 0..1",
        "SplmtryData SupplementaryData1 0..*",
    ],
    "AllegedType": [*_MOVEMENT, "CmonId Max35Text 0..1"],
    "AllegedTrade": [
        "TradId Max70Text 0..*",
        "UnqTxIdr UTIIdentifier 0..1",
        *_DATES,
        "DealPric Price10 0..1",
    ],
    "AllegedQuantity": [
        "SttlmQty FinancialInstrumentQuantity33Choice 1..1",
        *_OWN_ACCOUNT,
        "QtyBrkdwn QuantityBreakdown63 0..*",
    ],
    "AllegedFinancing": ["AcrdIntrstAmt AmountAndDirection44 0..1", "TermntnTxAmt AmountAndDirection44 0..1"],
    "AllegedParameters": ["SctiesTxTp AllegedTransactionType 1..1"],
    "AllegedTransactionType": ["Cd Exact4AlphaNumericText 0..1"],
    "AllegementReference": ["TxId Max35Text 1..1", *_MOVEMENT],
    "Removal": [
        "AcctSvcrTxId AllegementReference 1..1",
        "MktInfrstrctrTxId Max35Text 0..1",
        *_OWN_ACCOUNT,
        "TxDtls RemovedTransaction 0..1",
        "SplmtryData SupplementaryData1 0..*",
    ],
    "RemovedTransaction": [
        "FinInstrmId SecurityIdentification19 1..1",
        *_DATES,
        "SttlmQty Quantity51Choice 1..1",
        "SttlmAmt AmountAndDirection94 0..1",
    ],
    "MessageCancellation": [
        "Ref CancelledMessage 1..1",
        *_OWN_ACCOUNT,
        "SplmtryData SupplementaryData1 0..*",
    ],
    "CancelledMessage": ["SctiesSttlmTxAllgmtNtfctnTxId AllegementReference 0..1"],
}
"""The elements of sese.028, sese.029 and semt.020 that are read, and those that may hold an amount."""


def resolve_version(message: str) -> str | None:
    """Return the supported version by which a message type is read: itself, or else the newest.

    Return None if `TREES` has no version of the message.
    """
    versions = (other for other in TREES if other[:NAME_LENGTH] == message[:NAME_LENGTH])
    return message if message in TREES else max(versions, default=None)


@dataclass(frozen=True, slots=True)
class TextWithAttributes:
    """The type of an element with text and required attributes, such as an amount and its currency."""

    text: SimpleType
    attributes: dict[str, SimpleType]


@dataclass(frozen=True, slots=True)
class AnyElement:
    """An xs:any wildcard: exactly one foreign element of `namespace`, or of any if that is "##any"."""

    namespace: str


@dataclass(slots=True, eq=False)
class ElementGroup:
    """An XML Schema sequence of child elements, or a choice of one of them if `is_choice`.

    required: the mandatory names; for a mandatory choice, all the alternatives.
    """

    is_choice: bool
    members: dict[str, "GroupElement"] = field(default_factory=dict)
    required: tuple[str, ...] = ()


Node: TypeAlias = SimpleType | TextWithAttributes | AnyElement | ElementGroup


@dataclass(frozen=True, slots=True)
class GroupElement:
    """The definition of one child element in an XML Schema sequence or choice.

    order: its position, from 0. least, most: minOccurs and maxOccurs, None for unbounded. is_repeatable:
    `most` is not 1, so its fields are always a list.
    """

    name: str
    node: Node
    order: int
    least: int
    most: int | None
    is_repeatable: bool


class _PartTable(TypedDict, total=False):
    """One complex type: one of sequence, choice (lines "name type least..most"), text, any."""

    sequence: list[str]
    choice: list[str]
    text: str
    attributes: dict[str, str]
    any: str


class _Table(TypedDict):
    root: str
    parts: dict[str, _PartTable]
    texts: dict[str, Facets]


@cache
def load_tree(message: str) -> GroupElement:
    """Load a message type's element tree, and return its root: "Document", "AppHdr" or "Xchg".

    Raises KeyError if the message is not in `TREES`.
    """
    source = resources.files("adapters.formats.iso20022") / "trees" / f"{TREES[message]}.json"
    table = cast(_Table, json.loads(source.read_text(encoding="utf-8")))
    if root := _RELEASE_ROOTS.get(message[:NAME_LENGTH]):
        table["parts"]["Document"] = {"sequence": [root]}
        for name, lines in _RELEASE_PARTS.items():
            table["parts"][name] = {"choice": lines} if name.endswith("Choice") else {"sequence": lines}
    if root := _ALLEGEMENT_ROOTS.get(message[:NAME_LENGTH]):
        parts = {"Document": [root], **_ALLEGEMENT_PARTS}
        table["parts"].update({name: {"sequence": lines} for name, lines in parts.items()})
    if message.startswith(("sese.020.001", "sese.023.001", "sese.030.001")):
        _widen(table, has_uti=message in WITH_UTI)
    return _Compiler(_as_reversal(table) if message.startswith("sese.026") else table).root()


def _widen(table: _Table, *, has_uti: bool) -> None:
    """Turn a table of the variant 002 into one of 001, whose texts may have any characters."""
    for name, facets in table["texts"].items():
        if name.startswith("RestrictedFINX"):
            facets.pop("pattern", None)
    if has_uti:
        table["texts"]["UTI"] = {"base": "string", "pattern": UTI_PATTERN}
        table["parts"]["SecuritiesTradeDetails131"].get("sequence", []).insert(1, "UnqTxIdr UTI 0..1")


def _as_reversal(table: _Table) -> _Table:
    """Turn the table of a sese.025 into that of a sese.026, which has another root and adds ConfRef."""
    parts = table["parts"]
    kind = parts["Document"].get("sequence", [])[0].split()[1]
    first, *rest = parts[kind].get("sequence", [])
    reference = parts[first.split()[1]].get("sequence", [])[0].split()[1]  # the type of AcctOwnrTxId
    parts["Document"] = {"sequence": [f"SctiesSttlmTxRvslAdvc {kind} 1..1"]}
    parts[kind] = {"sequence": [first, f"ConfRef {reference} 1..1", *rest]}
    return table


def get_group(member: GroupElement) -> ElementGroup:
    """Return the sequence or choice of an element's children. Asserts that it has one."""
    assert isinstance(member.node, ElementGroup), member.name
    return member.node


class _Compiler:
    """Compiles a type table into nodes, one per type."""

    def __init__(self, table: _Table) -> None:
        self._table = table
        self._nodes: dict[str, Node] = {}

    def root(self) -> GroupElement:
        name, kind = self._table["root"].split()
        return GroupElement(name, self._node(kind), order=0, least=1, most=1, is_repeatable=False)

    def _node(self, kind: str) -> Node:
        if kind not in self._nodes:
            if kind in self._table["texts"]:
                self._nodes[kind] = self._text(kind)
            else:
                self._make_part(kind, self._table["parts"][kind])
        return self._nodes[kind]

    def _text(self, kind: str) -> SimpleType:
        return build_simple_type(self._table["texts"][kind])

    def _make_part(self, kind: str, part: _PartTable) -> None:
        if "any" in part:
            self._nodes[kind] = AnyElement(part["any"])
        elif "text" in part:
            attributes = {name: self._text(of) for name, of in part.get("attributes", {}).items()}
            self._nodes[kind] = TextWithAttributes(self._text(part["text"]), attributes)
        else:
            # Register it before building its members: a type may be recursive.
            group = self._nodes[kind] = ElementGroup(is_choice="choice" in part)
            lines = part.get("choice") or part.get("sequence", [])
            group.members = {line.split()[0]: self._member(order, line) for order, line in enumerate(lines)}
            group.required = _required(group)

    def _member(self, order: int, line: str) -> GroupElement:
        name, kind, counts = line.split()
        least, most = counts.split("..")
        limit = None if most == "*" else int(most)
        return GroupElement(name, self._node(kind), order, int(least), limit, limit != 1)


def _required(group: ElementGroup) -> tuple[str, ...]:
    names = tuple(member.name for member in group.members.values() if member.least)
    # A choice with an optional alternative may be empty (XML Schema 1.0 part 1, 3.8.6: emptiable).
    is_emptiable = group.is_choice and len(names) < len(group.members)
    return () if is_emptiable else names
