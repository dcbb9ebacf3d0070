"""FIX, MT and ISO 20022 messages with settlement parties and conditions, as a node reads them."""

from pathlib import Path

from scenes.messages.client_reading import read
from scenes.messages.iso_trade import text_of
from scenes.messages.mapping_scene import TESTS
from scenes.messages.one_fund_trade import allocation
from scenes.nodes.network_setup import network

from canonical.message import Message
from node.pipeline.clients.client import Client

MT515 = (TESTS / "golden/swift_mt/confirmation_of_a_fund/message.fin").read_bytes().decode()


def fix(
    *parties: str,
    source: int = 2,
    more: str = "",
    sender: str | Client = "fix",
    **head: str,
) -> Message:
    """Read a J. parties: each as "role BIC account"."""
    chain = "".join(
        f"782={bic}|783=B|784={role}|" + "".join(f"801=1|785={one}|786=10|" for one in account)
        for role, bic, *account in map(str.split, parties)
    )
    group = f"85=1|165={source}|787=S|781={len(parties)}|{chain}" if parties else ""
    return read(sender, allocation("6=2", f"154=2000000|{more}|{group}", **head)).submission.messages[-1]


def mt(*parties: str, trade: str = "", settlement: str = "SETR//TRAD") -> Message:
    """Read an MT515. parties: each as "qualifier BIC account"."""
    lines = [f":22F::{one}" for one in settlement.split()]
    for name, bic, *account in map(str.split, (*(parties or ["DEAG AGNTJPJT"]), "PSET JJSDJPJT")):
        lines += [
            ":16R:SETPRTY",
            f":95P::{name}//{bic}",
            *(f":97A::SAFE//{one}" for one in account),
            ":16S:SETPRTY",
        ]
    text = MT515[: MT515.index(":22F::SETR")] + "\r\n".join([*lines, MT515[MT515.index(":16R:AMT") :]])
    text = text.replace("FUND-0071", "F1").replace("PRIC//AVER", trade or "PRIC//AVER")
    return read("mt-broker", text.encode()).submission.messages[-1]


def iso(*parties: str, parameters: str = "") -> Message:
    """Read an asset manager's setr.027. parties: each as "BIC account"."""
    chain = "".join(
        f"<Pty{n}><Id><AnyBIC>{bic}</AnyBIC></Id>"
        f"{''.join(f'<SfkpgAcct>{a}</SfkpgAcct>' for a in account)}</Pty{n}>"
        for n, (bic, *account) in enumerate(map(str.split, parties), start=1)
    )
    text = f"<SttlmParams><SttlmTxTp><Cd>TRAD</Cd></SttlmTxTp>{parameters}</SttlmParams>"
    text += f"<RcvgSttlmPties>{chain}</RcvgSttlmPties>" if chain else ""
    return read("iso", text_of(settlement=text).encode()).submission.messages[-1]


def with_own_mapping(settings, folder: Path, name: str, text: str) -> Client:
    """Build a client whose mappings extend the shipped ones, and one of them by `text`."""
    for one in (TESTS.parent / "mappings" / settings.mappings).glob("*.toml"):
        own = text if one.stem == name else ""
        (folder / one.name).write_text(f'extends = "{settings.mappings}/{one.stem}"\n{own}')
    return Client(settings.model_copy(update={"mappings": str(folder)}), network(), "YKJOJPJT")
