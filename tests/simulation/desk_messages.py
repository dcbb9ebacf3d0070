"""The desks' messages in FIX, SWIFT MT, ISO 20022 and CSV, written and read without the product."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from desk_truth import TAG, Block
from instruction_terms import BICS, FUND_SSIS, PLACE, FundSsi
from scenes.nodes.network_setup import BROKER, INVESTOR

NEW, REPLACE, CANCEL = range(3)
_CSV_HEAD = (
    "取引参照番号,処理区分,元参照番号,証券会社BIC,注文番号,ISIN,売買区分,約定日,受渡日,"
    "合計数量,平均単価,ファンドコード,数量,手数料,消費税,受渡金額"
)


@dataclass(frozen=True)
class Draft:
    """A statement to write. fund: None for the whole block. earlier: what it replaces or cancels.

    order, allocation: the references that it cites, if any. group: shared by a block's MT messages.
    names_custodians: the broker states the manager's details, since the manager only affirms.
    rows: the reference of each fund's row, if any. block_id: of a setr.027, if not its own reference.
    """

    firm: str
    reference: str
    action: int
    earlier: str
    block: Block
    fund: str | None
    order: str
    allocation: str
    group: str
    names_custodians: bool
    rows: Mapping[str, str] = field(default_factory=dict)
    block_id: str = ""

    @property
    def quantity(self) -> int:
        """The quantity of its fund or block."""
        return self.block.funds.get(self.fund, self.block.quantity)


def _write_execution(draft: Draft) -> bytes:
    block = draft.block
    state = "39=4|14=0|6=0" if draft.action == CANCEL else f"39=2|14={block.quantity}|6={block.price}"
    head = f"37={draft.group}|17={draft.reference}|150={'FGH'[draft.action]}|19={draft.earlier}"
    fill = f"38={block.quantity}|32={block.quantity}|31={block.price}|151=0"
    return _frame_fix("8", head, f"11={draft.order}", _fix_terms(draft), fill, state)


def _write_report(draft: Draft, *, has_funds: bool = True) -> bytes:
    head = f"755={draft.reference}|71={draft.action}|795={draft.earlier}|796={'1' * bool(draft.earlier)}"
    kind = f"70={draft.allocation}|794=3" if has_funds else "794=5"
    return _frame_fix("AS", head, kind, "87=3", _fix_block(draft), *[_fix_funds(draft)] * has_funds)


def _write_allocation(draft: Draft, *, has_amounts: bool = True) -> bytes:
    head = f"70={draft.reference}|71={draft.action}|72={draft.earlier}|796={'1' * bool(draft.earlier)}"
    funds = _fix_funds(draft, has_amounts=has_amounts)
    return _frame_fix("J", head, f"626={1 if has_amounts else 2}", _fix_block(draft), funds)


def _write_allocation_42(draft: Draft) -> bytes:
    """Write either firm's Allocation in FIX 4.2. The broker's new one may cite the manager's."""
    action, cited = draft.action, draft.earlier
    if draft.firm == BROKER and action == NEW:
        action, cited = 4 if draft.allocation else 5, draft.allocation
    head = f"70={draft.reference}|71={action}|72={cited}|73=1|11={draft.order or 'MANUAL'}"
    figures = f"53={draft.block.quantity}|6={draft.block.price}"
    party = f"109={BICS[INVESTOR]}" if draft.firm == BROKER else f"76={BICS[BROKER]}"
    funds = _fix_funds(draft).replace("661=99", party)
    return _frame_fix("J", head, _fix_terms(draft, has_parties=False), figures, funds, version="4.2")


def _write_confirmation(draft: Draft) -> bytes:
    amounts = draft.block.calculate(draft.fund)
    return _frame_fix(
        "AK",
        f"664={draft.reference}|666={draft.action}|772={draft.earlier}|773=2|665=4|70={draft.allocation}",
        _fix_order(draft),
        _fix_terms(draft),
        f"80={draft.quantity}|6={draft.block.price}|862=1|528=A|863={draft.quantity}|79={draft.fund}",
        f"381={amounts.gross}|118={amounts.net}",
        _fix_charges(draft, draft.fund),
    )


def _fix_order(draft: Draft) -> str:
    return f"73=1|11={draft.order}" if draft.order else ""


def _fix_terms(draft: Draft, *, has_parties: bool = True) -> str:
    block, day = draft.block, f"{draft.block.trade_date:%Y%m%d}"
    other, role = (INVESTOR, 9) if draft.firm == BROKER else (BROKER, 1)
    parties = f"453=1|448={BICS[other]}|447=B|452={role}" * has_parties
    return (
        f"54={1 if block.buys else 2}|55=[N/A]|48={block.isin}|22=4|15=JPY|{parties}|"
        f"75={day}|60={day}-00:00:00|64={block.settlement_date:%Y%m%d}"
    )


def _fix_block(draft: Draft) -> str:
    figures = f"53={draft.block.quantity}|6={draft.block.price}"
    return f"857={int(bool(draft.order))}|{_fix_order(draft)}|{_fix_terms(draft)}|{figures}"


def _fix_funds(draft: Draft, *, has_amounts: bool = True) -> str:
    parts = [f"78={len(draft.block.funds)}"]
    for fund, quantity in draft.block.funds.items():
        parts.append(f"79={fund}|661=99|80={quantity}|467={draft.rows.get(fund, '')}")
        if has_amounts:
            parts += [f"154={draft.block.calculate(fund).net}", _fix_charges(draft, fund)]
    return "|".join(parts)


def _fix_charges(draft: Draft, fund: str) -> str:
    amounts, ssi = draft.block.calculate(fund), FUND_SSIS.get(fund, FundSsi())
    custodian = f"782={ssi.agent}|783=B|784=28|801=1|785={ssi.account}|786=10"
    details = f"85=1|165=2|787=S|781=2|782={PLACE}|783=B|784=10|{custodian}" * draft.names_custodians
    return f"12={amounts.commission}|13=3|136=1|137={amounts.tax}|139=9|{details}"


def write_fix_execution(version: str, fields: str) -> bytes:
    """Write an ExecutionReport to the manager. fields: all others, separated by bars."""
    party = f"109={BICS[INVESTOR]}" if version == "4.2" else f"453=1|448={BICS[INVESTOR]}|447=B|452=9"
    return _frame_fix("8", fields, party, version=version)


def restamp_fix(raw: bytes, time: str, *, is_resend: bool = False) -> bytes:
    """Give a FIX message its time of sending. A resend keeps its TransactTime. Other formats have no time."""
    if not raw.startswith(b"8=FIX"):
        return raw
    version, kind, rest = re.fullmatch(
        r"8=FIX\.(.*?)\|9=\d+\|35=(\w+)\|.*?\|52=.*?\|(.*)\|10=\d+\|", raw.decode().replace("\x01", "|")
    ).groups()
    rest = f"97=Y|{rest}" if is_resend else re.sub(r"\|60=[^|]+", f"|60={time}", rest)
    return _frame_fix(kind, rest, version=version, time=time)


def _frame_fix(kind: str, *parts: str, version: str = "4.4", time: str = "20261120-00:00:00") -> bytes:
    """Frame fields that are separated by bars. Those without a value are left out."""
    fields = "|".join((f"35={kind}|49=FIRM|56=YAKUJO|34=1|52={time}", *parts)).split("|")
    body = "".join(f"{one}\x01" for one in fields if one.partition("=")[2])
    raw = f"8=FIX.{version}\x019={len(body)}\x01{body}".encode()
    return raw + f"10={sum(raw) % 256:03}\x01".encode()


def _write_mt(kind: int, draft: Draft) -> bytes:
    block, funds = draft.block, list(draft.block.funds)
    general = [f"20C::SEME//{draft.reference}", f"23G:{'CANC' if draft.action == CANCEL else 'NEWM'}"]
    general.append("22F::TRTR//TRAD")
    if kind == 514:
        general += [f"99B::ALLO//{funds.index(draft.fund) + 1:03}", f"99B::TOAL//{len(funds):03}"]
    general += _mt_link("PREV", draft.earlier) + _mt_link("MAST", draft.allocation or draft.group)
    general += _mt_link("RELA", draft.order, "13A::LINK//502")
    buyer, seller = (INVESTOR, BROKER) if block.buys else (BROKER, INVESTOR)
    details = [
        f"98A::TRAD//{block.trade_date:%Y%m%d}",
        f"98A::SETT//{block.settlement_date:%Y%m%d}",
        "90B::DEAL//ACTU/JPY{},{}".format(*str(block.price).partition(".")[::2]),
        f"22H::BUSE//{'BUYI' if block.buys else 'SELL'}",
        "22H::PAYM//APMT",
        *_mt_sequence("CONFPRTY", f"95P::BUYR//{BICS[buyer]}"),
        *_mt_sequence("CONFPRTY", f"95P::SELL//{BICS[seller]}"),
        *_mt_sequence("CONFPRTY", f"95P::INVE//{BICS[INVESTOR]}", f"97A::SAFE//{draft.fund}") * (kind != 513),
        f"36B::{'ALLO' if kind == 514 else 'CONF'}//UNIT/{draft.quantity},",
        f"35B:ISIN {block.isin}",
    ]
    fields = _mt_sequence("GENL", *general) + _mt_sequence("ORDRDET" if kind == 513 else "CONFDET", *details)
    if kind == 515:
        amounts = zip(("DEAL", "EXEC", "COAX", "SETT"), block.calculate(draft.fund), strict=True)
        lines = (line for name, yen in amounts for line in _mt_sequence("AMT", f"19A::{name}//JPY{yen},"))
        fields += _mt_sequence("SETDET", "22F::SETR//TRAD", *lines)
    return _frame_mt(kind, draft.firm, fields)


def _mt_link(qualifier: str, reference: str, *kind: str) -> list[str]:
    return _mt_sequence("LINK", *kind, f"20C::{qualifier}//{reference}") if reference else []


def _mt_sequence(name: str, *fields: str) -> list[str]:
    return [f"16R:{name}", *fields, f"16S:{name}"]


def _frame_mt(kind: int, firm: str, fields: list[str]) -> bytes:
    receiver = BICS[INVESTOR if firm == BROKER else BROKER]
    head = f"{{1:F01{BICS[firm]}AXXX0000000000}}{{2:I{kind}{receiver}XXXXN}}{{4:"
    return ("\r\n:".join([head, *fields]) + "\r\n-}").encode()


def _write_setr(draft: Draft) -> bytes:
    if draft.action == CANCEL:
        earlier = _xml(f"Refs/Ref/{_SETR_REFERENCES[draft.firm]}", draft.earlier)
        return _frame_setr("029.001.02", "SctiesTradConfCxl", draft.reference, earlier).encode()
    parts = (_setr_confirmation(draft, *one) for one in enumerate((None, *draft.block.funds)))
    return _xml("Messages", *parts).encode()


_SETR_REFERENCES = {BROKER: "ExctgPtyTxId", INVESTOR: "InstgPtyTxId"}


def _setr_confirmation(draft: Draft, number: int, fund: str | None) -> str:
    block = draft.block
    gross, commission, tax, net, price = (
        f'<Amt Ccy="JPY">{yen}</Amt>' for yen in (*block.calculate(fund), block.price)
    )
    buyer, seller = (INVESTOR, BROKER) if block.buys else (BROKER, INVESTOR)
    counts = _xml("CurInstrNb", f"{number:03}"), _xml("TtlOfLkdInstrs", f"{len(block.funds):03}")
    cited = {
        "BlckId": draft.block_id or draft.reference,
        "ClntOrdrLkId": draft.order,
        "InstgPtyTxId": draft.allocation,
        "IndvAllcnId": draft.rows.get(fund),
    }
    parts = [
        _xml("NbCnt/TtlNb", *counts),
        *(_xml(f"Refs/Ref/{name}", value) for name, value in cited.items() if value),
        _xml(
            "TradDtls",
            _xml("Sd", "BUYI" if block.buys else "SELL"),
            _xml("TradDt/Dt/Dt", block.trade_date),
            _xml("SttlmDt/Dt/Dt", block.settlement_date),
            _xml("ConfQty/Qty/Unit", block.funds.get(fund, block.quantity)),
            _xml("GrssTradAmt", gross),
            _xml("DealPric", _xml("Val", price), _xml("Tp", "ACTU")),
        ),
        _xml("FinInstrmId/ISIN", block.isin),
        _xml("ConfPties", _xml("Buyr/Id/AnyBIC", BICS[buyer]), _xml("Sellr/Id/AnyBIC", BICS[seller])),
    ]
    if fund:
        parts.append(_xml("SttlmAmt", net))
        parts.append(_xml("OthrAmts", _xml("ExctgBrkrAmt", commission), _xml("CsmptnTax", tax)))
        parts.append(_xml("OthrBizPties/Invstr/SfkpgAcct", fund))
    return _frame_setr("027.001.05", "SctiesTradConf", draft.reference + f"-{number}" * bool(fund), *parts)


def _frame_setr(version: str, root: str, reference: str, *parts: str) -> str:
    content = _xml(root, _xml("Id/TxId", reference), *parts)
    return f'<Document xmlns="urn:iso:std:iso:20022:tech:xsd:setr.{version}">{content}</Document>'


def _xml(path: str, *parts: object) -> str:
    content = "".join(map(str, parts))
    for name in reversed(path.split("/")):
        content = f"<{name}>{content}</{name}>"
    return content


def _write_csv(draft: Draft) -> bytes:
    block = draft.block
    head = draft.reference, ("新規", "訂正", "取消")[draft.action], draft.earlier, BICS[BROKER], draft.order
    days = f"{block.trade_date:%Y/%m/%d}", f"{block.settlement_date:%Y/%m/%d}"
    terms = *head, block.isin, "買" if block.buys else "売", *days, block.quantity, block.price
    rows = [(*terms, *one, *block.calculate(one[0])[1:]) for one in block.funds.items()]
    if not draft.rows:
        return _frame_csv(*rows)
    numbered = ((*row, draft.rows[fund]) for row, fund in zip(rows, block.funds, strict=True))
    return _frame_csv(*numbered, head=f"{_CSV_HEAD},明細番号")


def _frame_csv(*rows: tuple, head: str = _CSV_HEAD) -> bytes:
    lines = (head, *(",".join(map(str, row)) for row in rows))
    return "".join(f"{line}\r\n" for line in lines).encode("cp932")


WRITERS = {
    "8": _write_execution,
    "AS-block": lambda draft: _write_report(draft, has_funds=False),
    "AS": _write_report,
    "AK": _write_confirmation,
    "J": _write_allocation,
    "J42": _write_allocation_42,
    "J-split": lambda draft: _write_allocation(draft, has_amounts=False),
    "MT513": lambda draft: _write_mt(513, draft),
    "MT514": lambda draft: _write_mt(514, draft),
    "MT515": lambda draft: _write_mt(515, draft),
    "setr": _write_setr,
    "CSV": _write_csv,
}


def write_acceptance(kind: str, firm: str, reference: str, about: str, day: str) -> bytes:
    """Write an affirmation or a consent. kind: its message type."""
    when = f"75={day}|60={day}-00:00:00"
    named = f"20C::SEME//{reference}"
    match kind:
        case "P" | "AT":
            return _frame_fix(kind, f"755={about}" * (kind == "AT"), f"70={about}", when, "87=0")
        case "AU":
            return _frame_fix(kind, f"664={about}", when, "940=3")
        case "MT517":
            fields = "23G:NEWM", f"95P::AFFM//{BICS[firm]}", *_mt_link("RELA", about, "13A::LINK//515")
            return _frame_mt(517, firm, _mt_sequence("GENL", named, *fields))
        case "MT509":
            fields = "23G:CAST", *_mt_link("RELA", about), *_mt_sequence("STAT", "25D::CPRC//CAND")
            return _frame_mt(509, firm, _mt_sequence("GENL", named, *fields))
        case "CSV":
            return _frame_csv((reference, "同意", about, BICS[BROKER], *[""] * 12))
    theirs = _xml(f"Refs/Ref/{_SETR_REFERENCES[INVESTOR if firm == BROKER else BROKER]}", about)
    status = _xml("Sts/AffirmSts/Cd", "AFFI")
    return _frame_setr("030.001.03", "SctiesTradConfRspn", reference, theirs, status).encode()


def split_delivery(raw: bytes, charset: str) -> Iterator[tuple[str, str]]:
    """Yield each message or row of a delivery as text, with the tag of its conversation."""
    text = raw.decode(charset).replace("\x01", "|")
    starts = r"\r\n" if charset == "cp932" else r"(?=8=FIX\.4\.4\|)|(?=\{1:F01)|(?=<Document)"
    for part in re.split(starts, text):
        if tag := re.search(TAG, part):
            yield tag[0], part


class CopiedConfirmation(NamedTuple):
    """The broker's figures for one fund, as the manager's desk gets them."""

    reference: str
    isin: str
    quantity: int
    net: int


def read_confirmation(text: str) -> CopiedConfirmation | None:
    """Read the copy of a new or replacing AK or MT515."""
    if "|35=AK|" in text and "|666=2|" not in text:
        patterns = r"\|664=([^|]+)", r"\|48=(\w+)", r"\|80=(\d+)", r"\|118=(\d+)"
    elif "{2:I515" in text and ":23G:NEWM" in text:
        patterns = r"SEME//(\S+)", r"ISIN (\w+)", r"CONF//UNIT/(\d+)", r"19A::SETT//JPY(\d+)"
    else:
        return None
    reference, isin, quantity, net = (re.search(one, text)[1] for one in patterns)
    return CopiedConfirmation(reference, isin, int(quantity), int(net))


def read_requests(text: str) -> list[str]:
    """List the references of the counterparty's messages that a delivery asks the desk to accept."""
    if "|35=J|" in text:
        return re.findall(r"\|70=([^|]+)", text) if "|71=2|" not in text else []
    if "CPRC//CANP" in text:
        return re.findall(r"TRRF//(\S+)", text)
    asked = re.search(r"asks to \w+ it by ([^:]+): consent", text)
    return asked[1].split(", ") if asked else []


def read_answered(text: str) -> list[str]:
    """List the references that a result or rejection answers."""
    return re.findall(rf"(?:\|70=|\|755=|\|664=|RELA//|PtyTxId>|^[\w-]+,)({TAG}\w+)", text)


def read_reason(text: str) -> str:
    """Return the explanation in a result or rejection."""
    found = re.search(r"(?:\|58=|70D::REAS//|<AddtlRsnInf>)(.*?)(?:\||:16S|<)", text, re.DOTALL)
    return " ".join((found[1] if found else text).split())
