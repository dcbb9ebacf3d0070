"""Small helpers for writing XML."""

from xml.etree.ElementTree import SubElement, indent, tostring


def add(parent, path, text=None, **attributes):
    """Append a new chain of elements, and return the innermost."""
    for name in path.split("/"):
        parent = SubElement(parent, name)
    parent.text = None if text is None else str(text)
    parent.attrib.update({name: str(value) for name, value in attributes.items()})
    return parent


def serialise(root):
    indent(root)
    return b'<?xml version="1.0" encoding="UTF-8"?>\n' + tostring(root, encoding="utf-8") + b"\n"
