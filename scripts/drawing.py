"""Draw boxes, lines and text as SVG, on an opaque background that is legible on any page."""

from html import escape

STYLE = """\
text { font: 14px sans-serif; fill: #1f2a37 }
.strong { font-weight: bold }
.soft { fill: #55606e; font-size: 12px }
.code { font-family: monospace; font-size: 12px }
.ground { fill: #fbfcfd; stroke: #c9d1da }
.box { fill: #e8eef6; stroke: #7f93ab }
.ours { fill: #d3e5f7; stroke: #2f6fab }
.yes { fill: #cfe9d6; stroke: #3f8f57 }
.no { fill: #f6dcd7; stroke: #b4533f }
.line { stroke: #55606e; stroke-width: 1.5; fill: none }
.head { fill: #55606e }
.thread { stroke: #a9b4c1; stroke-dasharray: 4 4 }
@media (prefers-color-scheme: dark) {
  text { fill: #e6ebf1 }
  .soft { fill: #aab5c2 }
  .ground { fill: #161b22; stroke: #3b4552 }
  .box { fill: #232c38; stroke: #6c7f97 }
  .ours { fill: #17385a; stroke: #5b9bd8 }
  .yes { fill: #1c4429; stroke: #58a972 }
  .no { fill: #552a22; stroke: #d0735f }
  .line { stroke: #aab5c2 }
  .head { fill: #aab5c2 }
  .thread { stroke: #4c5866 }
}
"""


class Drawing:
    """An SVG drawing under construction. Coordinates start at the upper left corner."""

    def __init__(self, width: int, height: int, title: str) -> None:
        self._head = (
            f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" width="{width}">\n'
            f"<title>{escape(title)}</title>\n<style>\n{STYLE}</style>\n"
            '<defs><marker id="head" viewBox="0 0 10 10" refX="9" refY="5" markerWidth="8" markerHeight="8" '
            'orient="auto-start-reverse"><path class="head" d="M0 1 L10 5 L0 9 z"/></marker></defs>'
        )
        self._parts = [f'<rect class="ground" x="1" y="1" width="{width - 2}" height="{height - 2}" rx="8"/>']

    def text(self, x: float, y: float, words: str, kind: str = "", anchor: str = "middle") -> None:
        """Draw one line of text."""
        self._parts.append(
            f'<text class="{kind}" x="{x:g}" y="{y:g}" text-anchor="{anchor}">{escape(words)}</text>'
        )

    def box(self, x: float, y: float, width: float, height: float, *lines: str, kind: str = "box") -> None:
        """Draw a box with a bold heading and lighter lines below it."""
        self._parts.append(
            f'<rect class="{kind}" x="{x:g}" y="{y:g}" width="{width:g}" height="{height:g}" rx="5"/>'
        )
        first = y + height / 2 + 5 - 9 * (len(lines) - 1)
        for number, line in enumerate(lines):
            self.text(x + width / 2, first + 18 * number, line, "soft" if number else "strong")

    def line(self, *points: tuple[float, float], kind: str = "line", ends: str = "end") -> None:
        """Draw a line through the points. ends: where it has arrowheads, "end", "both" or ""."""
        heads = ' marker-end="url(#head)"' if ends else ""
        heads += ' marker-start="url(#head)"' if ends == "both" else ""
        way = " ".join(f"{'L' if n else 'M'}{x:g} {y:g}" for n, (x, y) in enumerate(points))
        self._parts.append(f'<path class="{kind}" d="{way}"{heads}/>')

    def svg(self) -> str:
        """Render the drawing as an SVG document."""
        return "\n".join([self._head, *self._parts, "</svg>"]) + "\n"
