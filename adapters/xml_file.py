"""Parses a client's XML file safely, within size limits, in any supported character set."""

import re

from lxml import etree

from adapters.charsets import UTF_8, UndecodableError, xml_to_utf_8
from canonical.problems import Problem, Rule

BYTES_MAX = 20_000_000
# Real files hold about 20 bytes per tag; a file of nothing but tags would exhaust memory.
TAGS_MAX = 1_000_000
NO_DTD = "a DTD (<!DOCTYPE) is not accepted: leave it out"
_TOO_DEEP = "elements are nested too deeply: reduce the nesting, or close the elements that are left open"
_TOO_LONG = "a text or attribute is longer than 10 MB: send less in one element"

# Possessive: a prolog of many comments must not cause backtracking.
_DOCTYPE = re.compile(rb"\A(?:\xef\xbb\xbf)?(?:\s|<\?.*?\?>|<!--.*?-->)*+<!DOCTYPE", re.DOTALL)
# Markup between the elements of a file with several roots. Unclosed markup matches to the end.
_DECLARATION = re.compile(
    rb"<!--.*?(?:-->|\Z)|<!\[CDATA\[.*?(?:\]\]>|\Z)|(?:\xef\xbb\xbf)?(<\?xml\s[^>]*>)", re.DOTALL
)
_SEVERAL_ROOTS = {etree.ErrorTypes.ERR_DOCUMENT_END, etree.ErrorTypes.ERR_RESERVED_XML_NAME}
_BAD_CHARACTERS = {etree.ErrorTypes.ERR_INVALID_CHAR, etree.ErrorTypes.ERR_INVALID_ENCODING}


def parse_xml(
    raw: bytes,
    bytes_max: int = BYTES_MAX,
    *,
    verbatim: bool = False,
    tags_max: int = TAGS_MAX,
    charset: str = UTF_8,
) -> etree._Element | Problem:
    """Parse XML and return its root, or the Problem that rejects it. Loads no external resource.

    verbatim: keep the white space and comments between elements, which signatures cover.
    charset: for a file that neither is Unicode nor declares another set.
    """
    if len(raw) > bytes_max:
        return _refusal(Rule.TOO_LARGE, f"{len(raw)} bytes: send at most {bytes_max} in one file")
    if not raw or raw.isspace():
        return _refusal(Rule.EMPTY, "the file is empty: send it again")
    try:
        plain = xml_to_utf_8(raw, charset).rstrip(b"\0\x1a\r\n")  # padding from old systems
    except UndecodableError as error:
        return _refusal(Rule.UNDECODABLE, error.text, line=error.line)
    if plain.count(b"<") - plain.count(b"</") > tags_max:
        return _refusal(Rule.TOO_LARGE, f"more than {tags_max} elements: send several smaller files")
    doctype = _DOCTYPE.match(plain)
    if doctype:
        return _refusal(Rule.STRUCTURE, NO_DTD, line=plain.count(b"\n", 0, doctype.end()) + 1)
    try:
        root = _root(plain, verbatim=verbatim)
    except etree.XMLSyntaxError as error:
        return _unparsed(error)
    if root.getroottree().docinfo.internalDTD is not None:
        return _refusal(Rule.STRUCTURE, NO_DTD)
    return root


def recover_xml(raw: bytes) -> bytes | None:
    """Return the elements that can be parsed in spite of a syntax error; None if there are none."""
    if b"<!DOCTYPE" in raw:
        return None
    parser = etree.XMLParser(recover=True, resolve_entities=False, no_network=True)
    try:
        root: etree._Element | None = etree.fromstring(raw, parser)
    except etree.XMLSyntaxError:
        return None
    return etree.tostring(root, encoding="utf-8") if root is not None else None


def _root(plain: bytes, *, verbatim: bool) -> etree._Element:
    """Parse a file's root element, wrapping several roots in one. Line numbers are preserved."""
    try:
        return etree.fromstring(plain, _parser(verbatim=verbatim))
    except etree.XMLSyntaxError as error:
        if error.code not in _SEVERAL_ROOTS:
            raise
    within = _DECLARATION.sub(_without_declaration, plain)
    return etree.fromstring(b"<Messages>" + within + b"</Messages>", _parser(verbatim=verbatim))


def _without_declaration(found: re.Match[bytes]) -> bytes:
    return b"\n" * found[0].count(b"\n") if found[1] else found[0]


def _parser(*, verbatim: bool) -> etree.XMLParser:
    return etree.XMLParser(
        encoding="utf-8",  # overrides the declaration: already converted
        resolve_entities=False,
        no_network=True,
        load_dtd=False,
        dtd_validation=False,
        attribute_defaults=False,
        huge_tree=False,
        recover=False,
        remove_blank_text=not verbatim,
        remove_comments=not verbatim,
        remove_pis=not verbatim,
    )


def _unparsed(error: etree.XMLSyntaxError) -> Problem:
    line = max(1, error.lineno or 1)
    reason = re.sub(r",? line \d+, column \d+.*", "", error.msg or "", flags=re.DOTALL).strip()[:300]
    if error.code in _BAD_CHARACTERS:
        advice = f"invalid bytes for the declared character set ({reason}): declare the actual one"
        return _refusal(Rule.UNDECODABLE, advice, line=line)
    if error.code == etree.ErrorTypes.ERR_RESOURCE_LIMIT:
        # The parser's own text advises an option that no client can set.
        return _refusal(Rule.TOO_LARGE, _TOO_DEEP if "depth" in reason else _TOO_LONG, line=line)
    return _refusal(
        Rule.STRUCTURE, f"not well-formed XML ({reason}): correct it and resend the whole file", line=line
    )


def _refusal(rule: Rule, text: str, *, line: int | None = None) -> Problem:
    return Problem(field="Document", rule=rule, text=text, line=line)
