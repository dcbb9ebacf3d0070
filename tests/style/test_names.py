"""Rules for the names of modules and public classes in node/ and adapters/.

name_exceptions.toml lists the names that are older than these rules, or that a release has fixed. Remove an
entry when you rename its subject, and add none.
"""

import re
import tomllib
from collections import Counter
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
EXCEPTIONS = tomllib.loads(Path(__file__).with_name("name_exceptions.toml").read_text(encoding="utf-8"))
SOURCES = sorted(path for package in ("adapters", "node") for path in (ROOT / package).rglob("*.py"))
IRREGULAR_PARTICIPLES = """
    said told heard spoken written unwritten kept sent unsent seen unseen done did made given taken held known
    unknown shown found lost left meant begun brought chosen drawn built paid bound sought thought gone hidden
    broken frozen spent dealt understood withdrawn overtaken forgotten
"""
# These only look like participles, or are established nouns.
NOUNS = """
    logging mapping monitoring onboarding reporting publishing matching encoding setting string thing ring
    keyring routing pairing rounding warning finding heading listing padding wrapping drawing ceiling sibling
    timing feed seed speed need xwing
"""


def test_no_module_is_named_by_a_lone_participle():
    """Name a module for what it contains: `pending_updates`, not `heard`."""
    modules = (str(path.relative_to(ROOT).with_suffix("")).removesuffix("/__init__") for path in SOURCES)
    found = {module for module in modules if is_lone_participle(Path(module).name)}
    assert found == set(EXCEPTIONS["participle_modules"])


def test_no_class_is_named_by_a_lone_participle():
    """Name a class by a noun: `ActionStatus`, not `Told`."""
    found = {name for name in count_class_names() if is_lone_participle(name)}
    assert found == set(EXCEPTIONS["participle_classes"])


def test_a_class_name_is_defined_once():
    found = {name: count for name, count in count_class_names().items() if count > 1}
    assert found == EXCEPTIONS["repeated_classes"]


@pytest.mark.parametrize("name", ["Told", "Asked", "Standing", "heard", "serving"])
def test_a_lone_participle_is_found(name: str):
    assert is_lone_participle(name)


@pytest.mark.parametrize("name", ["ActionStatus", "SignedBlock", "pending_updates", "Mapping", "feed"])
def test_a_noun_passes(name: str):
    assert not is_lone_participle(name)


def count_class_names() -> Counter[str]:
    """Count the definitions of each public top-level class."""
    texts = (path.read_text(encoding="utf-8") for path in SOURCES)
    return Counter(name for text in texts for name in re.findall(r"^class ([A-Z]\w*)", text, re.MULTILINE))


def is_lone_participle(name: str) -> bool:
    word = name.lower()
    if not re.fullmatch(r"[A-Za-z][a-z]+", name) or word in NOUNS.split():
        return False
    return word in IRREGULAR_PARTICIPLES.split() or bool(re.fullmatch(r".{2,}(ed|ing)", word))
