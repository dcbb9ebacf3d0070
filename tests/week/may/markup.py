"""Small helpers for writing XML."""

from xml.etree import ElementTree


def node(path, *content, **attributes):
    """Nest the elements of a path; the innermost gets the attributes, and the text or children."""
    first, *names = path.split("/")
    outer = inner = ElementTree.Element(first)
    for name in names:
        inner = ElementTree.SubElement(inner, name)
    inner.attrib.update({name: str(value) for name, value in attributes.items()})
    for item in content:
        if ElementTree.iselement(item):
            inner.append(item)
        elif item is not None:
            inner.text = str(item)
    return outer


def serialise(root):
    """Write an indented document."""
    ElementTree.indent(root)
    return f'<?xml version="1.0" encoding="UTF-8"?>\n{ElementTree.tostring(root, "unicode")}\n'
