"""Custodians' status messages and confirmations, read by the shipped mappings."""

from dataclasses import replace

from instruction_samples import instruction
from scenes.nodes.network_setup import network
from scenes.settlement.custodians import custodian_of

from canonical.settlement.answer import CustodianAnswer
from canonical.settlement.instruction import Movement, QuantityType
from canonical.settlement.next_step import build_cancellation
from canonical.trade import SettlementSide
from node.pipeline.clients.message_parser import MessageParser, ParsedCustodianResponse
from node.pipeline.terms.code_lookup import MasterDataIndex

READS = {
    "mt": {"MT548": "MT548", "MT545": "MT545", "MT547": "MT545"},
    "iso": {
        "sese.024.001.14": "sese.024",
        "sese.024.002.12": "sese.024",
        "sese.025.002.11": "sese.025",
        "sese.027.001.09": "sese.027",
    },
}
DOCUMENT = '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:{}">{}</Document>'
PART = DOCUMENT.format(
    "sese.025.002.11",
    "<SctiesSttlmTxConf><TxIdDtls><AcctOwnrTxId>Y1</AcctOwnrTxId><SctiesMvmntTp>DELI</SctiesMvmntTp>"
    "<Pmt>APMT</Pmt></TxIdDtls><TradDtls><SttlmDt><Dt><Dt>2026-12-22</Dt></Dt></SttlmDt><FctvSttlmDt><Dt>"
    "<Dt>2026-12-22</Dt></Dt></FctvSttlmDt></TradDtls><FinInstrmId><ISIN>DE0007236101</ISIN></FinInstrmId>"
    "<QtyAndAcctDtls><SttldQty><Qty><Unit>300</Unit></Qty></SttldQty><RmngToBeSttldQty><Unit>200</Unit>"
    "</RmngToBeSttldQty><SfkpgAcct><Id>1</Id></SfkpgAcct></QtyAndAcctDtls><SttlmParams><SctiesTxTp><Cd>TRAD"
    "</Cd></SctiesTxTp></SttlmParams></SctiesSttlmTxConf>",
)


def read(name: str, text: str) -> CustodianAnswer:
    return parse_response(name, text).answer


def parse_response(name: str, text: str) -> ParsedCustodianResponse:
    custodian = custodian_of(name, READS[name])
    [item] = MessageParser(MasterDataIndex(network())).items(custodian, "0" * 64, text.encode())
    assert isinstance(item, ParsedCustodianResponse), item
    return item


SENT = replace(
    instruction(Movement.RECEIVE),
    own=SettlementSide(account="7001", cash_account="C1"),
    quantity_type=QuantityType.UNITS,
)
"""500 shares at 231.15 for EUR 115,517.21, traded on 2026-12-18 for 2026-12-22."""
OWN, CANCEL = SENT.reference, build_cancellation(SENT).reference


def receipt(answer: str, about: str = OWN, kind: str = "541"):
    return (
        f"{{1:F21SPAAJPJTAXXX0001000001}}{{4:{{177:2612181815}}{answer}}}{{1:F01SPAAJPJTAXXX0000000000}}"
        f"{{2:I{kind}CUSTDEFFXXXXN}}{{4:\n:16R:GENL\n:20C::SEME//{about}\n:23G:NEWM\n:16S:GENL\n-}}"
    )
