"""Recognize PDF, HTML and other files sent in place of a table, and advise what to send instead."""

import re
from typing import Final

from adapters.bounded_problem import build_problem
from adapters.formats.delimited.rows import WHOLE_FILE, FileRejectedError
from canonical.problems import Rule

_HEAD_BYTES: Final = 4096
_SAVE: Final = "open it in Excel, save it as Excel Workbook (.xlsx), and send that"
_LIST: Final = (
    "this client is set up to send tables. Send an Excel workbook or a CSV file, or ask your service provider"
)
_KINDS: Final = (
    (rb"<\?xml[^>]*>(?s:.){0,2000}<(?:\w+:)?Workbook\b", f"an XML spreadsheet of Excel 2003: {_SAVE}"),
    (
        rb"<!doctype html|<html|<table|<head|<meta|<style",
        f"a web page, not a workbook or a CSV file: {_SAVE}",
    ),
    (rb"mime-version:", f"a web archive, not a workbook or a CSV file: {_SAVE}"),
    (rb"%pdf-", "a PDF document: send the list that it was made from, as an Excel workbook or a CSV file"),
    (rb"\{\\rtf", "a text document: send the list as an Excel workbook or a CSV file"),
    (rb"\x1f\x8b|7z\xbc\xaf|rar!|..-lh[0-9]-", "compressed: unpack it, and send the file that is in it"),
    (rb"\x89png|\xd8\xff[\xdb-\xef]|gif8[79]a", "a picture: send the list that it shows"),
    (rb"<\?xml", f"an XML document, and {_LIST}"),
    (rb"\[\s*\{|\{\s*\"", f"JSON, and {_LIST}"),
    (rb"8=fix", f"a FIX message, and {_LIST}"),
)


def reject_wrong_file_type(raw: bytes) -> None:
    """Raise FileRejectedError if `raw` starts like a PDF, web page, image or other non-table file."""
    text = raw[:_HEAD_BYTES].replace(b"\0", b"").lstrip(b"\xef\xbb\xbf\xff\xfe \t\r\n")
    for begins, kind in _KINDS:
        if re.match(begins, text, re.IGNORECASE):
            problem = build_problem(field=WHOLE_FILE, rule=Rule.UNDECODABLE, text=f"The file is {kind}.")
            raise FileRejectedError(problem)
