"""The ISO 20022 manager, which states its side of each trade and responds to its brokers' confirmations."""

from xml.etree import ElementTree
from xml.sax.saxutils import escape

from august.custody import SSIS
from august.system import Statement, System, plain, read_date, read_number

NAMESPACE = "urn:iso:std:iso:20022:tech:xsd:"
# In the order of the schema.
AMOUNT_ELEMENTS = {
    "TRADING_FEE": "ChrgsFees",
    "PTM_LEVY": "PmtLevyTax",
    "SFC_LEVY": "PmtLevyTax",
    "COMMISSION": "LclBrkrComssn",
    "AFRC_LEVY": "RgltryAmt",
    "STAMP_DUTY": "StmpDty",
}
NAMING_ELEMENTS = ("ISIN", "Id")


def _element(path, *content):
    """Return content inside the nested elements of a path."""
    names = path.split("/")
    opening, closing = (f"<{name}>" for name in names), (f"</{name}>" for name in reversed(names))
    return "".join([*opening, *map(str, content), *closing])


def _amount(path, value, currency):
    return _element(path, f'<Amt Ccy="{currency}">{value}</Amt>')


def _document(definition, root, transaction_id, *content):
    body = _element(root, _element("Id/TxId", transaction_id), *content)
    declaration = '<?xml version="1.0" encoding="UTF-8"?>\n'
    return f'{declaration}<Document xmlns="{NAMESPACE}{definition}">{body}</Document>'.encode()


def _trade_details(block, terms, contract):
    currency, venue = block.security.currency, block.venue(terms)
    return _element(
        "TradDtls",
        _element("Sd", "BUYI" if block.buys else "SELL"),
        _element("PlcOfTrad/Id/MktIdrCd", venue) if venue else "",
        _element("TradDt/Dt/Dt", block.trade_date),
        _element("SttlmDt/Dt/Dt", contract.settlement_date),
        _element("ConfQty/Qty/Unit", contract.quantity),
        _amount("GrssTradAmt", contract.gross, currency),
        _amount("DealPric/Val", plain(contract.price), currency),
    )


def _amounts(block, contract):
    currency, charges = block.security.currency, contract.fees | {"COMMISSION": contract.commission}
    others = [
        _amount(path, charges[key], currency) for key, path in AMOUNT_ELEMENTS.items() if key in charges
    ]
    direction = _element("CdtDbtInd", "DBIT" if block.buys else "CRDT")
    net = _element("SttlmAmt", f'<Amt Ccy="{currency}">{contract.net}</Amt>', direction)
    return net + _element("OthrAmts", *others)


def _find(confirmation, path):
    return confirmation.findtext("/".join("{*}" + name for name in path.split("/")))


def _read_confirmation(confirmation):
    def read_day(name):
        path = f"TradDtls/{name}/Dt/"
        return read_date(_find(confirmation, path + "Dt") or _find(confirmation, path + "DtTm"))

    named = [item for name in NAMING_ELEMENTS for item in confirmation.iterfind(".//{*}" + name)]
    return Statement(
        names=frozenset(item.text for item in named if item.text),
        buys=_find(confirmation, "TradDtls/Sd") == "BUYI",
        trade_date=read_day("TradDt"),
        settlement_date=read_day("SttlmDt"),
        quantity=read_number(_find(confirmation, "TradDtls/ConfQty/Qty/Unit")),
        price=read_number(_find(confirmation, "TradDtls/DealPric/Val/Amt")),
        net=read_number(_find(confirmation, "SttlmAmt/Amt")),
    )


class IsoManager(System):
    """Duinwerve's middle office system, which cancels and restates a whole block to correct it."""

    def __init__(self, firm, blocks):
        super().__init__(firm, blocks)
        self.reserve_reply_ids()

    def write_week(self):
        """Return the week's trade confirmations and cancellations."""
        messages = []
        for update in self.updates():
            block = update.block
            contents = [self._cancel(update, stated) for stated in self.live.pop(block, [])]
            contracts = self.contracts(block, update.after).values()
            contents += [self._state(update, item, number) for number, item in enumerate(contracts, 1)]
            messages += self.send_series(update.at, contents, block)
        return messages

    def reply(self, received, at):
        """Affirm or disaffirm a setr.027 for a trade that is in the books."""
        confirmation = ElementTree.fromstring(received).find(".//{*}SctiesTradConf")  # noqa: S314 - our own
        if confirmation is None:
            return []
        block, agreed = self.check(_read_confirmation(confirmation), at)
        if block is None:
            return []
        status = _element("AffirmSts/Cd", "AFFI" if agreed else "NAFI")
        if not agreed:
            status += _element("UaffrmdRsn/Cd", "NAFF") + _element("AddtlRsnInf", "Differs from our booking")
        reference = _element("Refs/Ref/ExctgPtyTxId", escape(_find(confirmation, "Id/TxId")))
        content = reference, self._block_reference(block), _element("Sts", status)
        return [_document("setr.030.001.03", "SctiesTradConfRspn", self.next_reply_id(block), *content)]

    def _next_id(self, update):
        return update.block.record(f"DW-{update.at:%Y%m%d}-{next(self.serials):06d}")

    def _block_reference(self, block):
        return _element("Refs/Ref/BlckId", self.order_id(block))

    def _cancel(self, update, stated):
        references = _element("Refs/Ref/InstgPtyTxId", stated), self._block_reference(update.block)
        return _document("setr.029.001.02", "SctiesTradConfCxl", self._next_id(update), *references)

    def _state(self, update, contract, number):
        block, terms, transaction_id = update.block, update.after, self._next_id(update)
        self.live.setdefault(block, []).append(transaction_id)
        counts = (
            _element("CurInstrNb", f"{number:03d}"),
            _element("TtlOfLkdInstrs", f"{len(terms.split):03d}"),
        )
        return _document(
            "setr.027.001.05",
            "SctiesTradConf",
            transaction_id,
            _element("NbCnt/TtlNb", *counts),
            self._block_reference(block),
            _trade_details(block, terms, contract),
            _element(
                "FinInstrmId", _element("ISIN", block.security.isin), _element("Desc", block.security.name)
            ),
            self._parties(block, contract.fund),
            _amounts(block, contract),
        )

    def _parties(self, block, fund):
        manager, broker = self.firm.bic, self.counterparty(block)
        return _element(
            "ConfPties",
            _element("Buyr/Id/AnyBIC", manager if block.buys else broker),
            _element("Sellr/Id/AnyBIC", broker if block.buys else manager),
            _element("ExctgBrkr/Id/AnyBIC", broker),
            _element(
                "TradBnfcryPty",
                _element("Id/PrtryId", _element("Id", fund), _element("Issr", manager)),
                _element("SfkpgAcct/Id", SSIS[fund, block.security.country].account),
            ),
        )
