"""A block's gross amount is compared with its price and its funds."""

import pytest
from scenes.messages.mapping_scene import fix_bytes
from scenes.nodes.network_setup import client, network

from node.pipeline.clients.canonical_client import build_client
from node.pipeline.clients.message_parser import MessageParser
from node.pipeline.terms.code_lookup import MasterDataIndex

SHARE = "48=US0378331005|22=4|15=USD|53=1000|6=50.25"
PENCE = "48=GB0002634946|22=4|15=GBX|53=1000|6=502.5"
BOND = "48=US912828YK04|22=4|167=TNOTE|423=1|15=USD|53=100000|6=99.5"
NETS = "626=1|78=2|79=F1|80=600|12=12|13=3|154=30162|79=F2|80=400|12=8|13=3|154=20108"
BARE = "626=2|78=2|79=F1|80=600|79=F2|80=400"
UNLISTED = "626=1|78=2|79=F1|80=600|154=30162|79=F2|80=400|154=20108"
EXACT = "626=1|78=2|79=F1|80=600|12=12|13=3|154=30312|79=F2|80=400|12=8|13=3|154=20208"
INTEREST = "626=1|78=2|79=F1|80=60000|154=60000|742=300|79=F2|80=40000|154=40000|742=200"
BLOCKS = {  # the block, its gross amount, its accounts, and whether it passes
    "quantity x price": (SHARE, "50250", NETS, True),
    "100 more": (SHARE, "50350", NETS, False),
    "100 more, with the right net amount": (SHARE, "50350|118=50270", NETS, False),
    "three times as much": (SHARE, "150750", NETS, False),
    "a rounded average": (SHARE, "50254.90", NETS, True),
    "a truncated average": (SHARE, "50259.90", NETS, True),
    "more than a cent a share": (SHARE, "50261", NETS, False),
    "a filler": (SHARE, "0", NETS, True),
    "unlisted charges": (SHARE, "50250", UNLISTED, True),
    "a coarse average, and exact funds": (SHARE, "50500", EXACT, True),
    "no amounts": (SHARE, "50250", BARE, True),
    "no amounts, and 100 more": (SHARE, "50350", BARE, False),
    "no amounts, settled in euros": (SHARE, "46000", BARE.replace("|79=F2", "|736=EUR|79=F2"), True),
    "an average in whole yen": ("55=7203|53=1000|6=500", "500400", BARE, True),
    "pence": (PENCE, "5025", BARE, True),
    "pence, and more": (PENCE, "5125", BARE, False),
    "a bond": (BOND, "99500", INTEREST, True),
    "a bond with its interest": (BOND, "100000", INTEREST, True),
    "a bond, and 100 more": (BOND, "99600", INTEREST, False),
    "a bond with unstated interest": (BOND, "100000", "626=2|78=1|79=F1|80=100000", True),
}


@pytest.mark.parametrize(("block", "gross", "accounts", "passes"), BLOCKS.values(), ids=BLOCKS)
def test_a_gross_amount_follows_from_the_price_or_the_funds(block, gross, accounts, passes):
    text = f"35=J|70=J1|71=0|54=1|{block}|381={gross}|75=20261113|64=20261117|"
    text += f"453=1|448=BRKAJPJT|447=B|452=1|{accounts}|"
    sender = build_client(client("fix"), network(), "YKJOJPJT")
    [item] = MessageParser(MasterDataIndex(network())).items(sender, "a" * 64, fix_bytes(text))
    problems = item.answer.problems if hasattr(item, "answer") else ()
    found = [(one.field, "quantity and price give" in one.text) for one in problems]
    assert found == ([] if passes else [("381", True)]), problems


@pytest.mark.parametrize(("net", "passes"), [("50270", True), ("50279", False)])
def test_a_net_amount_is_the_sum_of_the_accounts_whatever_the_gross_amount(net, passes):
    text = f"35=J|70=J1|71=0|54=1|{SHARE}|381=50259|118={net}|75=20261113|64=20261117|"
    text += f"453=1|448=BRKAJPJT|447=B|452=1|{NETS}|"
    sender = build_client(client("fix"), network(), "YKJOJPJT")
    [item] = MessageParser(MasterDataIndex(network())).items(sender, "a" * 64, fix_bytes(text))
    problems = item.answer.problems if hasattr(item, "answer") else ()
    assert [one.field for one in problems] == ([] if passes else ["118"])
