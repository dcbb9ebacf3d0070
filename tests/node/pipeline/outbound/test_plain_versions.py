"""A client gets the plain FIX version, or the ISO 20022 version, that its software knows."""

from pathlib import Path

import pytest
from scenes.messages.golden_mappings import GOLDEN, pieces_of
from scenes.messages.mapping_scene import FIX_VERSIONS, fix_bytes, mapping
from scenes.messages.outside_standards import list_violations
from scenes.nodes.network_setup import BROKER, INVESTOR, client, network

from adapters.format import NativeMessage
from adapters.formats.fix.dictionary import get_installed_path
from adapters.formats.fix.settings import FixSettings
from adapters.formats.iso20022.format import Iso20022Format
from adapters.formats.iso20022.settings import Iso20022Settings
from canonical.message import MESSAGE
from node.onboarding.new_client.drafts import draft_fix_client
from node.pipeline.clients.canonical_client import build_client

BOND = MESSAGE.validate_json(
    f"""{{"kind": "allocation_instruction", "reference": "A1", "remarks": "至急",
    "broker": {{"lei": "{BROKER}"}}, "investor": {{"lei": "{INVESTOR}"}},
    "terms": {{"side": "buy", "instrument": {{"isin": "JP3633400001"}}, "trade_date": "2026-11-20",
        "settlement_date": "2026-11-25", "bond": {{"factor": "0.5"}}}},
    "block": {{"quantity": "1000", "price": {{"value": "0.995", "currency": "USD"}}}},
    "allocations": [{{"account": {{"code": "F1"}}, "quantity": "1000"}}]}}"""
)


def build_broker(version: str, tags: list[int] | None, **copies: str):
    form = {"kind": "fix", "begin_string": FIX_VERSIONS[version]}
    settings = client(
        "broker", format=form, mappings=version, reads={"J": "J"}, copies=copies, extension_tags=tags
    )
    return build_client(settings, network(), "YKJOJPJT")


@pytest.mark.parametrize(
    ("tags", "expected"),
    [
        (None, ("99.5", "1", "0.5", "至急")),
        ([423], ("99.5", "1", None, "Factor 0.5. 至急")),
        ([], ("0.995", None, None, "Factor 0.5. 至急")),
    ],
)
def test_a_bond_in_fix42_keeps_its_value(tags, expected):
    broker = build_broker("fix42", tags, allocation_instruction="J")
    [raw] = broker.copy(BOND)
    fields = broker.decode(raw)[0].fields
    assert tuple(map(fields.get, ("6", "423", "228", "355"))) == expected
    assert fields["58"].startswith("Factor 0.5") is (tags is not None)
    assert fields["73"] == [{"11": "MANUAL"}]
    assert bool(list_violations([raw])) is (tags != [])


def test_only_fix_has_extension_tags():
    with pytest.raises(ValueError, match="has no tags"):
        client("iso", extension_tags=[])


def test_a_price_in_percent_never_loses_its_mark():
    fit = FixSettings(begin_string="FIX.4.2", extension_tags=()).fit_written
    assert [fit(NativeMessage("J", {"423": one})).fields for one in "12"] == [{"423": "1"}, {}]


SP2 = {"573": "3", "1907": [{"1903": "U"}], "136": [{"139": "33"}, {"139": "8", "2712": "1"}]}
PLAIN = {"573": "1", "136": [{"139": "7"}]}


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({}, SP2),
        ({"extension_tags": [139, 573, 1907, 2712]}, SP2),
        ({"extension_tags": []}, PLAIN),
        ({"extension_tags": [], "trade_identifiers": True}, PLAIN | {"1907": SP2["1907"]}),
    ],
)
def test_sp2_has_only_the_extensions_that_a_client_asks_for(settings, expected):
    fit = FixSettings(begin_string="FIXT.1.1", **settings).fit_written
    assert fit(NativeMessage("AU", SP2)).fields == expected


def test_a_confirmation_comes_as_a_status_only_with_its_differences():
    clients = (build_broker("fix50sp2", tags, confirmation="AK") for tags in (None, [2772], []))
    assert [one.reports_differences for one in clients] == [True, True, False]


def test_an_empty_group_is_left_out_if_the_clients_own_dictionary_lacks_it(tmp_path: Path):
    (own := tmp_path / "own.xml").write_text(get_installed_path().read_text().replace("555", "4555"))
    assert FixSettings(data_dictionary=own).fit_written(NativeMessage("AK", {})).fields == {"711": []}


@pytest.mark.parametrize("link", [{}, None])
@pytest.mark.parametrize(
    ("version", "more", "tags", "remark"),
    [
        ("FIX.4.2", "", [], "add 423 and 228 to"),
        ("FIX.4.2", "423=2|", [423], "add 228 to"),
        ("FIXT.1.1", "", [], ""),
        ("FIX.4.4", "", None, ""),
    ],
)
def test_a_draft_is_plain_and_says_what_that_lacks(tmp_path: Path, link, version, more, tags, remark):
    text = (
        f"35=J|49=AM|56=SP|34=2|52=20261120-06:31:02|70=J1|71=0|54=1|55=7203|53=1|6=1|{more}78=1|79=F1|80=1|"
    )
    (log := tmp_path / "log").write_bytes(fix_bytes(text, version))
    draft = draft_fix_client("new", INVESTOR, log, "AM", link, BROKER)
    assert draft.settings.get("extension_tags") == tags
    assert [remark in one for one in draft.remarks if "extension_tags" in one] == ([True] if remark else [])


@pytest.mark.parametrize("qualifier", ["ADVI", "CONF"])
def test_an_mt513_that_counts_itself_among_the_earlier_fills_is_a_notice(qualifier: str):
    whole = {"quantity": "1000"}
    fields = {"RCAP": {"36ORDR": whole, "36PREX": whole}, "ORDRDET": {f"36{qualifier}": whole}}
    assert not mapping("mt/MT513").fills.is_fill(fields)


@pytest.mark.parametrize(
    ("sample", "versions", "bic", "remarks"),
    [
        ("05", "", "AnyBIC", 0),
        ("04", "027.001.04 030.001.02 044.001.03", "AnyBIC", 0),
        ("03", "027.001.03 029.001.01 030.001.01 044.001.02", "BIC", 0),
        ("02", "027.001.03 029.001.01 030.001.01 044.001.02", "BIC", 1),
    ],
)
def test_iso20022_is_written_in_the_version_of_the_sample(sample, versions, bic, remarks):
    [raw] = pieces_of(GOLDEN / "write" / "iso20022" / "setr.027.fund" / "two-custodians")
    settings, said = Iso20022Settings.draft_settings(
        [raw.replace(b"027.001.05", f"027.001.{sample}".encode())]
    )
    chosen = Iso20022Settings(**settings).versions
    assert (chosen, len(said)) == (tuple(f"setr.{one}" for one in versions.split()), remarks)
    codec = Iso20022Format(versions=chosen)
    message = codec.decode(raw)[0]
    message.fields["Refs"].append({"Ref": {"UnqTxIdr": f"{INVESTOR}1"}})
    written = codec.encode([message])
    assert [one for one in ("AnyBIC", "BIC") if f"<{one}>".encode() in written.split(b"<Document")[1]] == [
        bic
    ]
    assert (b"UnqTxIdr" in written) is (sample == "05")
    assert codec.decode(written)[0].fields["ConfPties"] == message.fields["ConfPties"]
