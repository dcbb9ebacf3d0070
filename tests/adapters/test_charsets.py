"""Bytes become text as Unicode, or else by the declared character set."""

import pytest

from adapters.charsets import UndecodableError, decode_text, find_usual_charset, list_read_names

NAMES = ["Children’s Trust", "Crédit Sélection", "Zürcher Rücklage", "L’Oréal SA", "Harbour – Growth"]


@pytest.mark.parametrize("name", NAMES)
@pytest.mark.parametrize("saved", ["cp1252", "utf-8", "utf-8-sig", "utf-16", "utf-16-be", "utf-32"])
def test_a_western_name_is_read_as_typed(name: str, saved: str):
    assert decode_text(f"F1,{name}\r\n".encode(saved), "cp1252") == f"F1,{name}\r\n"


@pytest.mark.parametrize(
    ("bic", "zone", "name", "saved"),
    [
        ("EXAMDEFF", "Asia/Tokyo", "Zürcher Rücklage", "cp1252"),
        ("EXAMPLPW", "UTC", "Fundusz Małych Firm", "cp1250"),
        ("EXAMJPJT", "Europe/London", "㈱髙島屋①", "cp932"),
        (None, "Asia/Tokyo", "港成長ファンド", "cp932"),
        (None, "America/New_York", "Children’s Trust", "cp1252"),
    ],
)
def test_the_firms_country_gives_the_set(bic, zone, name, saved):
    assert decode_text(name.encode(saved), find_usual_charset(bic, zone)) == name


def test_an_unreadable_byte_is_rejected_with_its_line_its_set_and_the_remedy():
    with pytest.raises(UndecodableError, match=r"Line 3 .* cp932\. Save the file as UTF-8") as raised:
        decode_text("Fund\rF1\r\nNestlé SA\n".encode("cp1252"), "cp932")
    assert raised.value.line == 3


def test_only_names_that_depend_on_the_set_are_shown():
    text = 'Fund,Name\nF1,"Crédit Sélection"\nF2,Plain\n'
    assert list_read_names(text.encode("cp1252"), "cp1252") == ["Crédit Sélection"]
    assert list_read_names(text.encode(), "cp1252") == []
