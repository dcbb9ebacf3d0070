"""The reports of the demo's custodians on earlier days: accepted, failing and settled instructions."""

import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import date
from itertools import count
from typing import Final

from node.trials.demo.clients import DemoFolderClient
from node.trials.demo.custodians import (
    INSTRUCTING,
    DemoInstruction,
    custodian_of,
    list_instruction_files,
    parse_instructions,
)
from node.trials.demo.figures import DemoFigures
from node.trials.demo.market import BROKER, PROVIDER_BICS, DemoFirm
from node.trials.demo.runner import Demo

_REFERENCE: Final = re.compile(r"(?::20C::SEME//|<TxId>)(\w+)")
_SETTLES: Final = re.compile(r"(?::98A::SETT//|<SttlmDt>\s*<Dt>\s*<Dt>)([\d-]+)")
_ISIN: Final = re.compile(r"ISIN[ >](\w{12})")
_AGENTS: Final = re.compile(r":16R:SETPRTY.*:16S:SETPRTY", re.DOTALL)


@dataclass(frozen=True, slots=True)
class ReceivedInstruction:
    """A settlement instruction as its custodian has read it. parties: those of an MT, to be repeated."""

    firm: DemoFirm
    reference: str
    settles: date
    isin: str
    parties: str
    figures: DemoInstruction


class DemoCustodians:
    """The custodians of all firms. failing: trades that settle a day late. unsettled: those that never do."""

    def __init__(self, demo: Demo, failing: Iterable[DemoFigures], unsettled: Iterable[DemoFigures]) -> None:
        self._demo = demo
        self._failing, self._unsettled = _amounts(failing), _amounts(unsettled)
        self._clients = {
            firm: DemoFolderClient(custodian_of(firm), demo.providers[firm.sp]) for firm in INSTRUCTING
        }
        self._read: set[str] = set()
        self._open: list[ReceivedInstruction] = []
        self._numbers = count(1)

    async def report(self, day: date) -> None:
        """Report on the instructions that are due by a day; if none is, accept those that have come."""
        self._open += self._read_new()
        due = [one for one in self._open if one.settles <= day]
        for one in due:
            amount = one.settles, one.figures.quantity, int(one.figures.net)
            if amount in self._unsettled or (amount in self._failing and one.settles == day):
                await self._send(one, _status(one, is_failing=True), "548", day)
            else:
                self._open.remove(one)
                kind = "545" if one.figures.receives else "547"
                await self._send(one, _confirmation(one, day), kind, day)
        for one in () if due else self._open:
            await self._send(one, _status(one, is_failing=False), "548", day)

    def are_all_taken(self) -> bool:
        """Return whether the providers have taken all reports from their folders."""
        return not any(client.has_pending_input() for client in self._clients.values())

    def check(self) -> Iterator[str]:
        """Describe the reports that a provider has rejected."""
        for firm in INSTRUCTING:
            _, errors = self._clients[firm].answers
            for file in sorted(errors.glob("*")):
                yield f"a report of the custodian of {firm.client} was rejected: {file.name}"

    def _read_new(self) -> Iterator[ReceivedInstruction]:
        for firm in INSTRUCTING:
            for file in list_instruction_files(firm, self._demo.providers[firm.sp]):
                if str(file) in self._read or file.name.startswith("."):
                    continue
                self._read.add(str(file))
                text = file.read_text(encoding="utf-8")
                for figures in parse_instructions(firm, [file]):
                    settles = date.fromisoformat(_SETTLES.findall(text)[0])
                    reference, isin = _REFERENCE.findall(text)[0], _ISIN.findall(text)[0]
                    parties = "".join(_AGENTS.findall(text))
                    yield ReceivedInstruction(firm, reference, settles, isin, parties, figures)

    async def _send(self, about: ReceivedInstruction, body: str, mt: str, day: date) -> None:
        name, firm = f"CU{next(self._numbers)}", about.firm
        if firm is BROKER:
            sent = f"1500{day:%y%m%d}{custodian_of(firm).bic}AXXX0001000001{day:%y%m%d}1500N"
            header = f"{{1:F01{PROVIDER_BICS[firm.sp]}AXXX0000000000}}{{2:O{mt}{sent}}}"
            body = f"{header}{{4:\n:16R:GENL\n:20C::SEME//{name}\n{body}\n-}}".replace("\n", "\r\n")
        await self._clients[firm].send_file(name, body.encode())


def _amounts(trades: Iterable[DemoFigures]) -> set[tuple[date, int, int]]:
    return {(one.dates.settles, share.quantity, share.net) for one in trades for share in one.shares}


def _status(one: ReceivedInstruction, *, is_failing: bool) -> str:
    """Build an MT548 or sese.024. A fail is due to the seller's lack of securities."""
    reason = "CLAC" if one.figures.receives else "LACK"
    if one.firm is BROKER:
        status = f"SETT//PENF\n:16R:REAS\n:24B::PENF//{reason}\n:16S:REAS" if is_failing else "IPRC//PACK"
        link = f":16R:LINK\n:20C::RELA//{one.reference}\n:16S:LINK"
        return f":23G:INST\n{link}\n:16R:STAT\n:25D::{status}\n:16S:STAT\n:16S:GENL"
    status = (
        f"<SttlmSts><Flng><Rsn><Cd><Cd>{reason}</Cd></Cd></Rsn></Flng></SttlmSts>"
        if is_failing
        else "<PrcgSts><AckdAccptd><NoSpcfdRsn>NORE</NoSpcfdRsn></AckdAccptd></PrcgSts>"
    )
    return f"""<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.024.002.12"><SctiesSttlmTxStsAdvc>
<TxId><AcctOwnrTxId>{one.reference}</AcctOwnrTxId></TxId>{status}
</SctiesSttlmTxStsAdvc></Document>"""


def _confirmation(one: ReceivedInstruction, day: date) -> str:
    """Build an MT545, MT547 or sese.025 for all of an instruction."""
    figures = one.figures
    if one.firm is BROKER:
        return f""":23G:NEWM\n:16R:LINK\n:20C::RELA//{one.reference}\n:16S:LINK\n:16S:GENL
:16R:TRADDET\n:98A::ESET//{day:%Y%m%d}\n:35B:ISIN {one.isin}\n:16S:TRADDET
:16R:FIAC\n:36B::ESTT//UNIT/{figures.quantity},\n:97A::SAFE//{figures.account}\n:16S:FIAC
:16R:SETDET\n:22F::SETR//TRAD\n{one.parties}
:16R:AMT\n:19A::ESTT//JPY{int(figures.net)},\n:16S:AMT\n:16S:SETDET"""
    moves, pays = ("RECE", "DBIT") if figures.receives else ("DELI", "CRDT")
    return f"""<Document xmlns="urn:iso:std:iso:20022:tech:xsd:sese.025.002.11"><SctiesSttlmTxConf>
<TxIdDtls><AcctOwnrTxId>{one.reference}</AcctOwnrTxId><SctiesMvmntTp>{moves}</SctiesMvmntTp>
<Pmt>APMT</Pmt></TxIdDtls>
<TradDtls><FctvSttlmDt><Dt><Dt>{day}</Dt></Dt></FctvSttlmDt></TradDtls>
<FinInstrmId><ISIN>{one.isin}</ISIN></FinInstrmId>
<QtyAndAcctDtls><SttldQty><Qty><Unit>{figures.quantity}</Unit></Qty></SttldQty>
<SfkpgAcct><Id>{figures.account}</Id></SfkpgAcct></QtyAndAcctDtls>
<SttlmParams><SctiesTxTp><Cd>TRAD</Cd></SctiesTxTp></SttlmParams>
<SttldAmt><Amt Ccy="JPY">{int(figures.net)}</Amt><CdtDbtInd>{pays}</CdtDbtInd></SttldAmt>
</SctiesSttlmTxConf></Document>"""
