"""Two firms that state and correct a trade in a scripted order, most of them in one message for each fund.

The styles are model-written from the manual. A style is a kind of message, and what links it to others: an
order number, a block's name ("-b") or nothing ("-n"). "J" and "AS" state a whole block, "Jq" does so without
amounts, and "Js", "AK", "mt" and "iso" state one fund.
"""

import re
from decimal import Decimal
from itertools import count
from pathlib import Path
from typing import NamedTuple

from scenes.messages.messages import fix
from scenes.nodes.memory_ledger import MemoryLedger
from scenes.nodes.network_setup import BROKER, INVESTOR, OPEN_FIGURES, client
from scenes.nodes.scene import Scene, two_nodes
from scenes.settlement.custodians import custodian_settings
from scenes.settlement.instructed_custodians import Custodians, status
from stdnum import isin

NEW, REPLACE, CANCEL = range(3)  # as in FIX
_DATES = "75=20261120|60=20261120-06:00:00"
_NUMBERS = count(1)


class Line(NamedTuple):
    """A fund's purchase in yen."""

    quantity: int
    price: int
    commission: int
    due: str = "20261125"

    @property
    def net(self) -> int:
        """The amount that the fund pays."""
        return self.quantity * self.price + self.commission


def book(price: int = 5025, **funds: int) -> dict[str, Line]:
    return {name: Line(size, price, 2 * size) for name, size in (funds or {"F1": 600, "F2": 400}).items()}


def build_scene(folder: Path) -> Scene:
    clients = {"sp1": ["mt-broker"], "sp2": ["fix", "iso", "mt"]}
    scene = two_nodes(folder, MemoryLedger(), clients, also=("F3",), agreeing=OPEN_FIGURES)
    setr = {f"setr.{one}": f"setr.{one[:3]}.broker" for one in ("027.001.05", "029.001.02")}
    scene.sp1.clients += (
        client("broker", reads={one: one for one in ("8", "AS", "AK")}),
        client("iso", institution=BROKER, reads=setr),
        custodian_settings("mt", {"MT548": "MT548"}, institution=BROKER),
    )
    scene.sp2.clients += (custodian_settings("mt", {"MT548": "MT548"}, institution=INVESTOR),)
    return scene


class Deal:
    """The trades in one new security, and their live instructions. Custodians confirm each cancellation."""

    def __init__(self, scene: Scene, manager: str, broker: str) -> None:
        body = f"JP3{next(_NUMBERS):05}000"
        self.scene, self.isin = scene, body + isin.calc_check_digit(body)
        self.manager, self.broker = Firm(self.isin, "sp2", manager), Firm(self.isin, "sp1", broker)
        self._custodians, self._live = Custodians(scene), {"sp1": {}, "sp2": {}}

    async def send(self, *bursts: list[tuple[str, str, bytes]]) -> None:
        """Send each burst at once, and wait for all that follows from it."""
        for burst in filter(None, bursts):
            for sp, name, raw in burst:
                await self.scene.nodes[sp].arrives(name, raw)
            while await self._answer("sp1") | await self._answer("sp2"):
                pass

    async def _answer(self, sp: str) -> bool:
        new = [one for one in await self._custodians.take_new(sp) if self.isin in one]
        for text in new:
            reference = re.search(r"SEME//(\w+)", text)[1]
            if ":23G:CANC" in text:
                del self._live[sp][re.search(r"PREV//(\w+)", text)[1]]
                await self.scene.nodes[sp].arrives("custodian", status(reference, "CPRC//CAND"))
            else:
                due, quantity, net = re.findall(r"::SETT//(?:UNIT/|JPY)?(\d+)", text)
                self._live[sp][reference] = (Decimal(quantity), Decimal(net), due)
        return bool(new)

    def check(self, *books: dict[str, Line]) -> None:
        """Assert that exactly these lines are live at both firms' custodians."""
        expected = sorted((one.quantity, one.net, one.due) for each in books for one in each.values())
        live = [sorted(one.values()) for one in self._live.values()]
        assert live == [expected, expected], f"{live} instead of {expected}"


class Firm:
    """Writes one firm's messages about one order."""

    def __init__(self, security: str, sp: str, style: str, order: str = "O") -> None:
        self._isin, self._sp, self._is_broker = security, sp, sp == "sp1"
        self._kind, _, self._link = style.partition("-")
        self._order, self._affirmed, self._execution = order + security, set(), ""
        clients = ("mt-broker", "broker") if self._is_broker else ("mt", "fix")
        self._client = {"iso": "iso", "mt": clients[0]}.get(self._kind, clients[1])
        self.live = {}

    def state(self, lines: dict[str, Line], way: str = "replace"):
        """List the messages that bring the firm's statements to these lines.

        way: "replace"; "each" rebooks fund by fund; "rebook" first cancels all that changes, and "all" all.
        """
        new, sent = {fund: {fund: line} for fund, line in lines.items()}, []
        if lines and self._kind in ("J", "Jq", "AS"):
            new = {"block": lines}
        for key, (_, old) in list(self.live.items()):
            if key not in new or way == "all" or (way == "rebook" and old != new[key]):
                sent.append(self._write(key, old, CANCEL))
        for key, part in new.items():
            _, old = self.live.get(key, (None, None))
            if old != part:
                if old and (way == "each" or self._kind == "iso"):
                    sent.append(self._write(key, old, CANCEL))
                sent.append(self._write(key, part, REPLACE if key in self.live else NEW))
        return sent

    def affirm(self, broker: "Firm", *, always: bool = False):
        """Affirm the broker's new messages, as a style without amounts must."""
        if not always and self._kind not in ("mt", "Jq"):
            return []
        new = [one for one, _ in broker.live.values() if one not in self._affirmed]
        self._affirmed.update(new)
        return [("sp2", "fix", _encode_fix(f"35=AU|664={one}|{_DATES}|940=3")) for one in new]

    def report(self, lines: dict[str, Line], kind: str = "F"):
        """Report the order's execution over FIX. kind: "G" corrects it, and "H" busts it."""
        first, size = next(iter(lines.values())), sum(one.quantity for one in lines.values())
        earlier, self._execution = f"19={self._execution}|" * (kind != "F"), f"E{next(_NUMBERS)}"
        totals = "39=4|14=0|6=0" if kind == "H" else f"39=2|14={size}|6={first.price}"
        text = f"35=8|37=B{self._order}|11={self._order}|17={self._execution}|{earlier}150={kind}|151=0"
        text += f"|{self._describe(first)}|38={size}|32={size}|31={first.price}|{totals}"
        return [("sp1", "broker", _encode_fix(text))]

    def advise(self, lines: dict[str, Line], name: str = ""):
        """Advise the block's execution by MT513. name: its MAST."""
        first, size = next(iter(lines.values())), sum(one.quantity for one in lines.values())
        text = self._write_mt({"F1": first._replace(quantity=size)}, NEW, f"N{next(_NUMBERS)}", None).decode()
        unused = "SETDET" if name else "SETDET|LINK"
        text = re.sub(rf"(?s):16R:({unused}).*:16S:\1\r\n|:97A::SAFE//F1\r\n", "", text)
        changes = {"I515": "I513", "CONFDET": "ORDRDET", "CONF//": "ADVI//", f"//{self._order}": f"//{name}"}
        for old, new in changes.items():
            text = text.replace(old, new)
        return [("sp1", "mt-broker", text.encode())]

    def _write(self, key: str, lines: dict[str, Line], action: int):
        earlier, _ = self.live.pop(key, (None, None))
        reference = f"{'B' if self._is_broker else 'M'}{next(_NUMBERS)}"
        if action != CANCEL:
            self.live[key] = reference, lines
        write = {"mt": self._write_mt, "iso": self._write_iso}.get(self._kind, self._write_fix)
        return self._sp, self._client, write(lines, action, reference, earlier)

    def _describe(self, line: Line) -> str:
        party = "448=ASMGJPJT|447=B|452=9" if self._is_broker else "448=BRKAJPJT|447=B|452=1"
        return f"453=1|{party}|54=1|55=[N/A]|48={self._isin}|22=4|167=CS|15=JPY|{_DATES}|64={line.due}"

    def _write_fix(self, lines, action, reference, earlier) -> bytes:
        [(fund, one), *_] = lines.items()
        order = "" if self._link else f"73=1|11={self._order}|"
        cited = f"{ {'AK': 772, 'AS': 795}.get(self._kind, 72) }={earlier}|" if earlier else ""
        deal = f"{cited}{order}{self._describe(one)}|6={one.price}"
        if self._kind == "AK":
            amounts = f"381={one.quantity * one.price}|12={one.commission}|13=3|118={one.net}"
            head = f"35=AK|664={reference}|666={action}|773=2|665=4"
            return _encode_fix(f"{head}|{deal}|80={one.quantity}|79={fund}|{amounts}")
        has_amounts = self._kind != "Jq"
        text = "35=AS|794=3|87=0|755" if self._is_broker else f"35=J|626={1 if has_amounts else 2}|70"
        text += f"={reference}|71={action}|857={int(bool(order))}|{deal}"
        text += f"|53={sum(each.quantity for each in lines.values())}|78={len(lines)}"
        for fund, one in lines.items():
            text += f"|79={fund}|80={one.quantity}" + f"|12={one.commission}|13=3|154={one.net}" * has_amounts
        return _encode_fix(text)

    def _write_mt(self, lines, action, reference, earlier) -> bytes:
        [(fund, one)] = lines.items()
        links = [f"MAST//{self._order}"] * (self._link == "b") + [f"PREV//{earlier}"] * bool(earlier)
        general = (
            f"20C::SEME//{reference}",
            f"23G:{'CANC' if action == CANCEL else 'NEWM'}",
            "22F::TRTR//TRAD",
        )
        fields = _enclose("GENL", *general, *(_enclose("LINK", f"20C::{link}") for link in links))
        fields += "\r\n:" + _enclose(
            "CONFDET",
            *("98A::TRAD//20261120", f"98A::SETT//{one.due}", f"90B::DEAL//ACTU/JPY{one.price},"),
            *("22H::BUSE//BUYI", "22H::PAYM//APMT"),
            _enclose("CONFPRTY", "95P::INVE//ASMGJPJT", f"97A::SAFE//{fund}"),
            f"36B::{'CONF' if self._is_broker else 'ALLO'}//UNIT/{one.quantity},",
            f"35B:ISIN {self._isin}",
        )
        own, kind, other = "ASMG", 514, "BRKA"
        if self._is_broker:
            own, kind, other = other, 515, own
            amounts = {"DEAL": one.quantity * one.price, "EXEC": one.commission, "SETT": one.net}
            stated = (_enclose("AMT", f"19A::{name}//JPY{value},") for name, value in amounts.items())
            fields += "\r\n:" + _enclose("SETDET", "22F::SETR//TRAD", *stated)
        return (
            f"{{1:F01{own}JPJTAXXX0000000000}}{{2:I{kind}{other}JPJTXXXXN}}{{4:\r\n:{fields}\r\n-}}".encode()
        )

    def _write_iso(self, lines, action, reference, earlier) -> bytes:
        [(fund, one)] = lines.items()
        body, version = _nest("Id/TxId", reference), "027.001.05"
        if action == CANCEL:
            body += _nest(f"Refs/Ref/{'Exctg' if self._is_broker else 'Instg'}PtyTxId", earlier)
            body, version = _nest("SctiesTradConfCxl", body), "029.001.02"
        else:
            if self._link != "n":
                body += _nest(f"Refs/Ref/{'BlckId' if self._link else 'ClntOrdrLkId'}", self._order)
            details = (
                _nest("Sd", "BUYI") + _nest("TradDt/Dt/Dt", "2026-11-20"),
                _nest("SttlmDt/Dt/Dt", f"2026-11-{one.due[6:]}") + _nest("ConfQty/Qty/Unit", one.quantity),
                _nest("GrssTradAmt/Amt", one.quantity * one.price) + _nest("DealPric/Val/Amt", one.price),
            )
            body += _nest("TradDtls", "".join(details)) + _nest("FinInstrmId/ISIN", self._isin)
            body += _nest(
                "ConfPties", _nest("Buyr/Id/AnyBIC", "ASMGJPJT") + _nest("Sellr/Id/AnyBIC", "BRKAJPJT")
            )
            body += _nest("SttlmAmt/Amt", one.net) + _nest("OthrAmts/ExctgBrkrAmt/Amt", one.commission)
            body = _nest("SctiesTradConf", body + _nest("OthrBizPties/Invstr/SfkpgAcct", fund))
        return f'<Document xmlns="urn:iso:std:iso:20022:tech:xsd:setr.{version}">{body}</Document>'.encode()


def _encode_fix(text: str) -> bytes:
    first, *fields = (tuple(one.split("=")) for one in text.split("|"))
    return fix(first, ("49", "CLIENT"), ("56", "YAKUJO"), ("34", "1"), ("52", "20261120-06:30:00"), *fields)


def _enclose(sequence: str, *fields: str) -> str:
    return "\r\n:".join((f"16R:{sequence}", *fields, f"16S:{sequence}"))


def _nest(path: str, content: object) -> str:
    for name in reversed(path.split("/")):
        content = f"<{name}>{content}</{name}>"
    return str(content).replace("<Amt>", '<Amt Ccy="JPY">')
