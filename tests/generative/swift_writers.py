"""SWIFT MT and ISO 20022, written field by field. A field whose value is None is left out."""

from generated_trades import BROKER, MANAGER
from party_messages import AGENTS, BICS, DEPOSITORY, OTHER, TRADE_DATE, element, text

MT_AMOUNTS = {"gross": "DEAL", "commission": "EXEC", "tax": "COAX", "fee": "CHAR", "accrued": "ACRU"}
MT_AMOUNTS |= {"net": "SETT"}


def mt(draft):
    """Write a broker's MT515 or an asset manager's MT514 for one fund, or the answer to the other side's."""
    said, is_broker = draft.statement, draft.role == BROKER
    if draft.action in ("accept", "refuse"):
        return _mt_answer(draft)
    general = [f":20C::SEME//{draft.reference}", f":23G:{'NEWM' if draft.states else 'CANC'}"]
    general += [":22F::TRTR//TRAD"]
    if not is_broker and draft.action == "new" and "count" not in said.absent:
        general += [f":99B::ALLO//{draft.place + 1:03}", f":99B::TOAL//{len(said.funds):03}"]
    general += _sequence("LINK", f":20C::MAST//{draft.order}{draft.role[0].upper()}")
    general += _sequence("LINK", f":20C::PREV//{draft.earlier}") if draft.earlier else []
    if "order" not in said.absent:
        general += _sequence("LINK", ":13A::LINK//502", f":20C::RELA//{draft.order}")
    lines = [*_sequence("GENL", *general), *_mt_details(draft), *_mt_settlement(draft)]
    return fin(515 if is_broker else 514, BICS[draft.role], BICS[OTHER[draft.role]], lines)


def _mt_details(draft):
    said = draft.statement
    fund, (buyer, seller) = said.funds[draft.place], draft.buyer_and_seller
    price = f":90B::DEAL//ACTU/{said.currency}{_number(said.price)}"
    quantity = f"{'FAMT' if said.is_bond else 'UNIT'}/{_number(fund.quantity)}"
    attributes = [said.given("currency", f":11A::DENO//{said.currency}") if said.is_bond else None]
    attributes += [":92A::CUFC//0,85" if said.unsupported == "factor" else None]
    return _sequence(
        "CONFDET",
        f":98A::TRAD//{TRADE_DATE.replace('-', '')}",
        f":98A::SETT//{said.settles.replace('-', '')}",
        f":90A::DEAL//PRCT/{_number(said.price * 100)}" if said.is_bond else price,
        said.given("venue", f":94B::TRAD//EXCH/{said.venue}"),
        f":22H::BUSE//{'BUYI' if said.buys else 'SELL'}",
        f":22H::PAYM//{'FREE' if said.unsupported == 'free' else 'APMT'}",
        *_sequence("CONFPRTY", f":95P::BUYR//{BICS[buyer]}"),
        *_sequence("CONFPRTY", f":95P::SELL//{BICS[seller]}"),
        *_sequence("CONFPRTY", f":95P::INVE//{BICS[MANAGER]}", f":97A::SAFE//{fund.code}"),
        f":36B::{'CONF' if draft.role == BROKER else 'ALLO'}//{quantity}",
        f":35B:ISIN {draft.isin}",
        *(_sequence("FIA", *attributes) if any(attributes) else []),
    )


def _mt_settlement(draft):
    said, lines = draft.statement, []
    if "settlement" not in said.absent:
        for name, role in zip(("REAG", "DEAG"), draft.buyer_and_seller, strict=True):
            lines += _sequence(
                "SETPRTY", f":95P::{name}//{AGENTS[role][0]}", f":97A::SAFE//{AGENTS[role][1]}"
            )
        lines += _sequence("SETPRTY", f":95P::PSET//{DEPOSITORY}")
    for name, qualifier in MT_AMOUNTS.items():
        if (amount := getattr(said.funds[draft.place], name)) is not None:
            signed = f"{'N' if amount < 0 else ''}{said.currency}{_number(abs(amount))}"
            lines += _sequence("AMT", f":19A::{qualifier}//{signed}")
    return _sequence("SETDET", ":22F::SETR//TRAD", *lines) if lines else []


def _mt_answer(draft):
    statuses = ("MTCH//MACH", "MTCH//NMAT") if draft.role == BROKER else ("AFFM//AFFI", "AFFM//NAFI")
    lines = mt_status(draft.reference, draft.earlier, "INST", statuses[draft.action == "refuse"])
    return fin(509, BICS[draft.role], BICS[OTHER[draft.role]], lines)


def mt_status(reference, related, function, status):
    """Write the lines of a status message: an MT509, or a custodian's MT548."""
    link, state = _sequence("LINK", f":20C::RELA//{related}"), _sequence("STAT", f":25D::{status}")
    return _sequence("GENL", f":20C::SEME//{reference}", f":23G:{function}", *link, *state)


def fin(number, sender, receiver, lines):
    """Put the blocks of a FIN message around its lines."""
    head = f"{{1:F01{sender}AXXX0000000000}}{{2:I{number}{receiver}XXXXN}}{{4:"
    return "\r\n".join([head, *lines, "-}"]).encode()


def _sequence(name, *lines):
    return [f":16R:{name}", *filter(None, lines), f":16S:{name}"]


def _number(value):
    whole, _, fraction = text(abs(value)).partition(".")
    return f"{'N' if value < 0 else ''}{whole},{fraction}"


def iso20022(draft):
    """Write a file with a setr.027 for the block trade and one for each fund, a setr.029 or a setr.030."""
    own, theirs = ("ExctgPtyTxId", "InstgPtyTxId")[:: 1 if draft.role == BROKER else -1]
    named = element("Id/TxId", draft.reference)
    if draft.action == "cancel":
        earlier = element(f"Refs/Ref/{own}", draft.earlier)
        return document("setr.029.001.02", element("SctiesTradConfCxl", named, earlier)).encode()
    if not draft.states:
        status = element("Sts/AffirmSts/Cd", "AFFI" if draft.action == "accept" else "NAFI")
        answer = element("SctiesTradConfRspn", named, element(f"Refs/Ref/{theirs}", draft.earlier), status)
        return document("setr.030.001.03", answer).encode()
    parts = (_confirmation(draft, *each) for each in enumerate((None, *draft.statement.funds)))
    return element("Messages", *(document("setr.027.001.05", part) for part in parts)).encode()


def document(name, content):
    """Put an ISO 20022 Document around a message."""
    return element("Document", content, xmlns=f"urn:iso:std:iso:20022:tech:xsd:{name}")


def _confirmation(draft, number, fund):
    """Write one setr.027. It always has NbCnt: without it the node waits by the real clock."""
    said, (buyer, seller) = draft.statement, draft.buyer_and_seller
    count = element("CurInstrNb", f"{number:03}"), element("TtlOfLkdInstrs", f"{len(said.funds):03}")
    return element(
        "SctiesTradConf",
        element("Id/TxId", f"{draft.reference}-{number}" if fund else draft.reference),
        element("NbCnt/TtlNb", *count),
        element("Refs/Ref/BlckId", draft.reference),
        said.given("order", element("Refs/Ref/ClntOrdrLkId", draft.order)),
        _trade_details(said, fund),
        element("FinInstrmId/ISIN", draft.isin),
        element(
            "FinInstrmAttrbts",
            element("DnmtnCcy", said.given("currency", said.currency) if said.is_bond else None),
            element("CurFctr", "0.85" if said.unsupported == "factor" else None),
        ),
        element(
            "ConfPties", element("Buyr/Id/AnyBIC", BICS[buyer]), element("Sellr/Id/AnyBIC", BICS[seller])
        ),
        *(_fund_details(said, fund, buyer, seller) if fund else ()),
    )


def _trade_details(said, fund):
    price = element("Val/Amt", said.price, Ccy=said.currency), element("Tp", "ACTU")
    gross = fund.gross if fund else said.given("block_gross", said.total("gross"))
    return element(
        "TradDtls",
        element("Sd", "BUYI" if said.buys else "SELL"),
        said.given("venue", element("PlcOfTrad/Id/MktIdrCd", said.venue)),
        element("TradDt/Dt/Dt", TRADE_DATE),
        element("SttlmDt/Dt/Dt", said.settles),
        element(f"ConfQty/Qty/{'FaceAmt' if said.is_bond else 'Unit'}", (fund or said).quantity),
        element("GrssTradAmt/Amt", gross, Ccy=said.currency),
        element("DealPric", *([element("Val/Rate", said.price * 100)] if said.is_bond else price)),
        element("AcrdIntrstAmt/Amt", fund.accrued if fund else None, Ccy=said.currency),
    )


def _fund_details(said, fund, buyer, seller):
    for name, role in (("DlvrgSttlmPties", seller), ("RcvgSttlmPties", buyer)):
        agent = element("Id/AnyBIC", AGENTS[role][0]), element("SfkpgAcct/Id", AGENTS[role][1])
        parties = element(name, element("Dpstry/Id/AnyBIC", DEPOSITORY), element("Pty1", *agent))
        yield said.given("settlement", parties)
    yield element("SttlmAmt/Amt", fund.net, Ccy=said.currency)
    charges = {"ChrgsFees": fund.fee, "ExctgBrkrAmt": fund.commission, "CsmptnTax": fund.tax}
    yield element("OthrAmts", *(element(f"{n}/Amt", each, Ccy=said.currency) for n, each in charges.items()))
    yield element("OthrBizPties/Invstr/SfkpgAcct", fund.code)
