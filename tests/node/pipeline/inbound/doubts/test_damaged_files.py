"""The part of a file that can be parsed in spite of a syntax error."""

import pytest

from adapters.catalog import FORMATS


@pytest.mark.parametrize(
    ("kind", "raw", "expected"),
    [
        ("json", b'[{"Id": "T1"}, {"Id": "T2", "Side": "B', b'[{"Id":"T1"},{"Id":"T2"}]'),
        ("json", b'\xef\xbb\xbf[{"Id": "T1"}', b'[{"Id":"T1"}]'),
        ("json", b"no document", None),
        ("xml", b"<All><Id>T1</Id><Id>T2</Id></Al", b"<All><Id>T1</Id><Id>T2</Id></All>"),
        ("xml", b"no document", None),
        ("xml", b'<!DOCTYPE a [<!ENTITY b "c">]><a>&b;', None),
        ("delimited", b'T1,"a,b"\r\nT2,"c\r\n', b'T1,"a,b"\r\nT2,c\r\n'),
        ("fix", b"8=FIX.4.4", None),
    ],
)
def test_the_readable_part(kind, raw, expected):
    assert FORMATS[kind].model_construct().mend_syntax(raw) == expected
