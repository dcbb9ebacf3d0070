"""The ISO 20022 format: trade confirmation messages (setr) with their business application header.

    decode: a bare Document, AppHdr and Document side by side, any elements that hold them, or a business file
        (head.002)
    encode: AppHdr and Document in the wrapper that the client asks for

Messages: setr.027, setr.029 and setr.030 of every version, setr.044.001.04, and any header (head.001).
Fields are the elements below the message's own root, see `read` for their shape; the header's stand under
"AppHdr". The namespace says which message it is, never the name of the root.

    {"AppHdr": {"Fr": ..., "BizMsgIdr": "B1", ...}, "Id": {"TxId": "A1"}, "Refs": [{"Ref": {"BlckId": "K1"}}]}
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from lxml import etree

from adapters.format import FieldError, Fields, NativeMessage, ShapedFields
from adapters.formats.iso20022.envelope import (
    BUSINESS_FILE,
    MESSAGES_MAX,
    BusinessMessage,
    check_business_file,
    extract_embedded_xml,
    find_messages,
    get_message_type,
)
from adapters.formats.iso20022.fast_read import read_fields_fast
from adapters.formats.iso20022.older_versions import fit_to_version, rename_elements
from adapters.formats.iso20022.read import DocumentReader, IsoFindings, problem_at
from adapters.formats.iso20022.schema import XsdSchemas
from adapters.formats.iso20022.tree import (
    EDITIONS,
    NAME_LENGTH,
    NAMESPACE,
    TREES,
    UTI_PATTERN,
    WITH_UTI,
    get_group,
    load_tree,
    resolve_version,
)
from adapters.formats.iso20022.write import write
from adapters.xml_file import BYTES_MAX, parse_xml
from canonical.problems import PROBLEMS_PER_MESSAGE_MAX, Problem, Rule

if TYPE_CHECKING:
    from adapters.formats.iso20022.signature import SignatureVerifier

HEADER = "head.001.001.02"
WRAPPER = "Messages"
PAYLOAD = "Message"
FAULTS_MAX = 20_000
OBJECTIONS_MAX = 50_000  # recorded per file
MESSAGES = tuple(name for name in TREES if name.startswith(("setr.", "sese.", "semt.")))
HEADERS = tuple(name for name in TREES if name.startswith("head.001."))
_UTI = re.compile(UTI_PATTERN).fullmatch
_IDENTIFIER = re.compile(r"[a-z]{4}\.\d{3}\.\d{3}\.\d{2}").fullmatch


class Iso20022Format:
    """The codec of one client's ISO 20022 messages.

    wrapper: the root element of outgoing files: a name, also in Clark notation ("{urn:x}Envelope"), "Xchg"
    for a business file (head.002), or "" for none, with one message per file. header: whether to write AppHdr
    before each Document; by default only with a wrapper. versions: versions to send in place of the newest,
    such as "setr.044.001.02". xsd_dir: the operator's schemas from iso20022.org ("setr.027.001.05.xsd"), read
    once here; messages that pass the built-in tables are validated against them too. signed_by: PEM
    certificates; each message must be signed with one of them, and only signed content is read. bytes_max:
    the size limit of a file. payload: the element around each message of a business file.

    Raises ValueError if the wrapper is not an XML name, the directory has no schema of a known message, or
    `signed_by` has no certificate.
    """

    def __init__(
        self,
        *,
        wrapper: str = WRAPPER,
        payload: str = PAYLOAD,
        header: bool | None = None,
        versions: Sequence[str] = (),
        xsd_dir: Path | None = None,
        signed_by: bytes | None = None,
        bytes_max: int = BYTES_MAX,
    ) -> None:
        self._wrapper = etree.QName(wrapper).text if wrapper else ""
        self._payload = etree.QName(payload)
        self._has_header = bool(wrapper) if header is None else header
        self._versions = {
            one[:NAME_LENGTH]: one for named in versions for one in (named, *EDITIONS.get(named, ()))
        }
        self._versions |= {one[:NAME_LENGTH]: one for one in versions}
        self._schemas = XsdSchemas(xsd_dir, TREES) if xsd_dir is not None else None
        self._signers = _signers(signed_by) if signed_by is not None else None
        self._bytes_max = bytes_max

    def decode(self, raw: bytes) -> tuple[NativeMessage, ...]:
        """Decode each message in a file, with all its problems. Always returns at least one."""
        root = parse_xml(raw, self._bytes_max)
        if isinstance(root, Problem):
            return (NativeMessage("", {}, (root,)),)
        pairs = find_messages(root)
        if not pairs:
            within = extract_embedded_xml(root)
            inner = parse_xml(within, self._bytes_max)
            if isinstance(inner, Problem) or not find_messages(inner):
                return (NativeMessage("", {}, (_no_message(root),)),)
            return self.decode(within)
        if len(pairs) > MESSAGES_MAX:
            reason = f"more than {MESSAGES_MAX} messages: send several smaller files"
            return (NativeMessage("", {}, (problem_at(root, "Document", Rule.TOO_LARGE, reason),)),)
        of_file = check_business_file(root, sum(1 for pair in pairs if pair.document is not None))
        room = min(PROBLEMS_PER_MESSAGE_MAX, OBJECTIONS_MAX // len(pairs))
        return tuple(self._each(raw, pairs, replace(of_file, objections_max=room)))

    def encode(self, messages: Sequence[NativeMessage]) -> bytes:
        """Encode messages, whose fields may be in any order, as one XML file.

        Raises ValueError if fields break their message's rules, which indicates an error in a mapping.
        """
        roots = [self._written(message) for message in messages]
        if not self._wrapper:
            if len(roots) != 1:
                raise ValueError(f"{len(roots)} messages: a bare Document holds only one; choose a wrapper")
            return b"\n".join(_bytes(each, declared=number == 0) for number, each in enumerate(roots[0]))
        if self._wrapper == "Xchg":
            return _bytes(_business_file(messages, roots, self._payload))
        wrapper = etree.Element(self._wrapper)
        for elements in roots:
            wrapper.extend(elements)
        return _bytes(wrapper)

    def _each(
        self, raw: bytes, pairs: Sequence[BusinessMessage], of_file: IsoFindings
    ) -> Iterator[NativeMessage]:
        """Yield a file's messages. After too many faults, the rest are rejected unread."""
        whole = parse_xml(raw, self._bytes_max, verbatim=True) if self._signers is not None else None
        assert not isinstance(whole, Problem), "it has been parsed before"
        sent = find_messages(whole) if whole is not None else pairs
        faults = 0
        for pair, one in zip(pairs, sent, strict=True):
            if faults > FAULTS_MAX:
                reason = (
                    f"not read after {FAULTS_MAX} errors in this file: correct them, and send this message "
                    "again"
                )
                at = pair.header if pair.document is None else pair.document
                yield NativeMessage("", {}, (problem_at(at, "Document", Rule.TOO_LARGE, reason),), _line(at))
                continue
            if whole is None:
                decoded = self._decoded(pair, of_file)
            else:
                decoded = self._decoded_if_signed(pair, one, of_file, is_alone=len(pairs) == 1)
            faults += len(decoded.doubts) + len(decoded.problems)
            yield decoded

    def _decoded_if_signed(
        self, pair: BusinessMessage, sent: BusinessMessage, of_file: IsoFindings, *, is_alone: bool
    ) -> NativeMessage:
        """Decode a message's signed content; if that fails, decode all of it and add a problem."""
        assert self._signers is not None
        if sent.document is None:
            return self._decoded(pair, of_file)
        signed = self._signers.verify(sent, is_alone=is_alone)
        if isinstance(signed, BusinessMessage):
            return self._decoded(signed, of_file)
        at = pair.header if pair.header is not None else pair.document
        problem = problem_at(at, "AppHdr/Sgntr", Rule.NOT_ALLOWED, signed)
        return self._decoded(pair, replace(of_file, problems=[*of_file.problems, problem]))

    def _decoded(self, found: BusinessMessage, of_file: IsoFindings) -> NativeMessage:
        faults = IsoFindings(
            [*of_file.problems], [*of_file.doubts], [*of_file.objections], of_file.objections_max
        )
        header, body = None if found.header is None else self._read_header(found.header, faults), Fields()
        document, message = found.document, ""
        if document is None:
            missing = problem_at(found.header, "Document", Rule.REQUIRED, "no Document: send it")
            faults.problems.append(missing)
        else:
            message = get_message_type(document) or _message_by_root(document, faults)
            if resolve_version(message) in MESSAGES:
                body = self._read(_whole(document, message), message, faults)
            else:
                faults.problems.append(_unsupported(document))
            if header is None or header.get("MsgDefIdr") != message:
                _check_named(found.header, message, faults)
        first = document if found.header is None else found.header
        problems = tuple(faults.problems[:PROBLEMS_PER_MESSAGE_MAX])
        fields = body if header is None else _with_header(header, body)
        return NativeMessage(
            message, fields, problems, _line(first), tuple(faults.doubts), faults.build_objections
        )

    def _read_header(self, header: etree._Element, faults: IsoFindings) -> Fields:
        """Read the header's fields. An unknown version is read as the newest known one."""
        version = get_message_type(header)
        if resolve_version(version) not in HEADERS:
            reason = f"unknown header version, read as {HEADERS[-1]}: send that version"
            namespace = etree.QName(header).namespace or ""
            fault = partial(problem_at, header, "AppHdr/@xmlns", Rule.UNSUPPORTED, reason, namespace)
            faults.objections.append(fault)
            version = HEADERS[-1]
        return self._read(header, version, faults)

    def _read(self, top: etree._Element, message: str, faults: IsoFindings) -> Fields:
        """Read an AppHdr, or a Document below its message root, adding to `faults`."""
        member = load_tree(resolve_version(message) or message)
        before = len(faults.doubts) + len(faults.objections)
        fields = read_fields_fast(top, message) if message in TREES else None
        if fields is None:
            fields = DocumentReader(top, faults).fields(top, get_group(member))
        if self._schemas is not None and len(faults.doubts) + len(faults.objections) == before:
            faults.doubts.extend(self._schemas.problems(top, message))
        if member.name != "Document":
            return fields
        body = fields.get(next(iter(get_group(member).members)), {})
        assert isinstance(body, dict)
        return ShapedFields(body, fields.shape) if isinstance(fields, ShapedFields) else body

    def _written(self, message: NativeMessage) -> list[etree._Element]:
        """Build the AppHdr, if any, and the Document. Both are validated by reading them back."""
        body = dict(message.fields)
        header = body.pop("AppHdr", None)
        if message.message not in MESSAGES:
            raise ValueError(f"{message.message}: not among {', '.join(MESSAGES)}")
        root_name = next(iter(get_group(load_tree(message.message)).members))
        version = self._versions.get(message.message[:NAME_LENGTH], message.message)
        body = fit_to_version(version, body)
        elements = [self._element(version, {root_name: _move_uti(body) if version in WITH_UTI else body})]
        rename_elements(version, elements[0])
        if header is not None and self._has_header:
            assert isinstance(header, dict)
            edition = self._versions.get(HEADER[:NAME_LENGTH], HEADER)
            elements.insert(0, self._element(edition, {**header, "MsgDefIdr": version}))
        return elements

    def _element(self, message: str, fields: Fields) -> etree._Element:
        member, namespace = load_tree(message), NAMESPACE + message
        top = etree.Element(f"{{{namespace}}}{member.name}", nsmap={None: namespace})
        write(top, fields, get_group(member))
        faults = IsoFindings()
        self._read(top, message, faults)
        if faults:
            reasons = "; ".join(f"{fault.field} {fault.text}" for fault in faults.every)
            raise FieldError(f"{message}: {reasons}", faults.every[0].field)
        return top


def _move_uti(body: Fields) -> Fields:
    """Move an instruction's UTI from TradId, where earlier versions have it, to its own element."""
    details = body.get("TradDtls")
    if not isinstance(details, dict) or "UnqTxIdr" in details or not _UTI(str(details.get("TradId"))):
        return body
    return body | {
        "TradDtls": {("UnqTxIdr" if name == "TradId" else name): one for name, one in details.items()}
    }


def _with_header(header: Fields, body: Fields) -> Fields:
    fields: Fields = {"AppHdr": dict(header), **body}
    if isinstance(header, ShapedFields) and isinstance(body, ShapedFields):
        return ShapedFields(fields, (header.shape, body.shape))
    return fields


def _signers(certificates: bytes) -> "SignatureVerifier":
    from adapters.formats.iso20022.signature import SignatureVerifier  # noqa: PLC0415 - few clients sign

    return SignatureVerifier(certificates)


def _business_file(
    messages: Sequence[NativeMessage], roots: Sequence[list[etree._Element]], inner: etree.QName
) -> etree._Element:
    """Build a head.002 file, taking its reference and time from the first message's header.

    A Pyld holds exactly one element, so AppHdr and Document share the element `inner`.
    """
    header = messages[0].fields.get("AppHdr") if messages else None
    if not isinstance(header, dict):
        raise ValueError(
            "a business file takes its reference and time from the first message's AppHdr:"
            " add AppHdr to the mapping, or choose another wrapper"
        )
    namespace = NAMESPACE + BUSINESS_FILE
    root = etree.Element(f"{{{namespace}}}Xchg", nsmap={None: namespace})
    described = etree.SubElement(root, f"{{{namespace}}}PyldDesc")
    description: Fields = {
        "PyldData": {"PyldIdr": header["BizMsgIdr"], "CreDtAndTm": header["CreDt"]},
        "ApplSpcfcs": {"TtlNbOfDocs": str(len(roots))},
        "PyldTp": "ISO20022",
    }
    write(described, description, get_group(get_group(load_tree(BUSINESS_FILE)).members["PyldDesc"]))
    for elements in roots:
        payload = etree.SubElement(root, f"{{{namespace}}}Pyld")
        etree.SubElement(payload, inner.text, nsmap={None: inner.namespace or ""}).extend(elements)
    return root


def _bytes(root: etree._Element, *, declared: bool = True) -> bytes:
    return etree.tostring(root, xml_declaration=declared, encoding="UTF-8", pretty_print=True)


def _whole(element: etree._Element, message: str) -> etree._Element:
    """Return the element if it is a Document, or wrap it in one if it is a message's own root."""
    name = etree.QName(element)
    if name.localname not in get_group(load_tree(resolve_version(message) or message)).members:
        return element
    document = etree.Element(etree.QName(name.namespace, "Document"))
    document.append(element)
    return document


def _message_by_root(document: etree._Element, faults: IsoFindings) -> str:
    """Infer the type of a Document without a namespace from its first child; "" if unknown."""
    name = etree.QName(document[0]).localname if len(document) else ""
    for message in _newest():
        if name in get_group(load_tree(message)).members:
            reason = f"no namespace, read as {message}: send it"
            faults.objections.append(partial(problem_at, document, "Document/@xmlns", Rule.REQUIRED, reason))
            return message
    return ""


def _check_named(header: etree._Element | None, message: str, faults: IsoFindings) -> None:
    """Check MsgDefIdr against the Document: another type is an error, another version only an objection."""
    named = header.find("{*}MsgDefIdr") if header is not None else None
    text = (named.text or "").strip() if named is not None else ""
    if named is None or not message or text == message:
        return
    reason = f"the Document is {message}: send the header that belongs to it"
    problem = partial(problem_at, named, "AppHdr/MsgDefIdr", Rule.STRUCTURE, reason, text)
    is_other = _IDENTIFIER(text) is not None and text[:NAME_LENGTH] != message[:NAME_LENGTH]
    if is_other:
        faults.problems.append(problem())
    else:
        faults.objections.append(problem)


def _unsupported(top: etree._Element) -> Problem:
    name = etree.QName(top)
    reason = f"this message is not handled: send one of {', '.join(_newest())}"
    return problem_at(top, f"{name.localname}/@xmlns", Rule.UNSUPPORTED, reason, name.namespace or "")


def _no_message(root: etree._Element) -> Problem:
    name = etree.QName(root)
    reason = f"no ISO 20022 Document found: send one of {', '.join(_newest())}"
    return problem_at(root, name.localname, Rule.STRUCTURE, reason, name.namespace or "")


def _newest() -> list[str]:
    """List the newest version of each setr message. Only custodians send other types."""
    return [message for message in MESSAGES if TREES[message] == message and message.startswith("setr.")]


def _line(element: etree._Element | None) -> int | None:
    return (element.sourceline or None) if element is not None else None
