"""The facade's glossary explains only words that the frozen matching versions use."""

import re
from pathlib import Path

from canonical.contracts import facade


def test_each_explained_word_is_in_the_frozen_code():
    words = set(re.findall(r"`(\w+)`", facade.__doc__))
    paths = Path(facade.__file__).parent.glob("matching/v[1-5]/*.py")
    code = "\n".join(path.read_text(encoding="utf-8") for path in paths)
    assert len(words) > 15
    assert words <= set(re.findall(r"\w+", code))
