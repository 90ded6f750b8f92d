"""SVG charts for the report. Each has a background of its own, so that it is readable on light and dark pages."""

from collections.abc import Mapping, Sequence
from html import escape

from .peers import BARE, CORDWOOD, KAFKA, KFAKE, TITLES
from .stats import number

WIDTH = 760
CHARACTER_WIDTH = 6.8  # a generous average at the font size of 13
# From the palette of Okabe and Ito, which colour-blind readers can tell apart.
PEER_COLOURS = {CORDWOOD: "#d55e00", KAFKA: "#0072b2", BARE: "#8a8f98", KFAKE: "#009e73"}
OTHER_COLOURS = ["#cc79a7", "#e69f00", "#56b4e9", "#009e73", "#0072b2", "#d55e00"]
STYLE = """
text { font: 13px system-ui, sans-serif; fill: #1f2328 }
.title { font-size: 15px; font-weight: 600 }
.note { fill: #59636e }
.back { fill: #ffffff }
.mark { stroke: #1f2328; stroke-dasharray: 4 3 }
@media (prefers-color-scheme: dark) {
  text { fill: #f0f6fc }
  .note { fill: #9198a1 }
  .back { fill: #0d1117 }
  .mark { stroke: #f0f6fc }
}
"""


def _text(x: float, y: float, content: str, anchor: str = "start", style: str = "") -> str:
    attributes = f' class="{style}"' if style else ""
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}"{attributes}>{escape(content)}</text>'


def _line(x1: float, y1: float, x2: float, y2: float, style: str) -> str:
    return f'<line x1="{x1:.1f}" y1="{y1:.1f}" x2="{x2:.1f}" y2="{y2:.1f}" class="{style}"/>'


def _box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{height:.1f}" rx="2" fill="{colour}"/>'


def _document(title: str, height: float, elements: list[str]) -> str:
    size = f'width="{WIDTH}" height="{height:.0f}"'
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" {size} viewBox="0 0 {WIDTH} {height:.0f}" role="img">',
        f"<title>{escape(title)}</title>",
        f"<style>{STYLE}</style>",
        f'<rect {size} rx="6" class="back"/>',
        _text(16, 26, title, style="title"),
        *elements,
        "</svg>\n",
    ]
    return "\n".join(lines)


def _colours(names: Sequence[str]) -> dict[str, str]:
    taken = {PEER_COLOURS.get(name) for name in names}
    free = [colour for colour in OTHER_COLOURS if colour not in taken]
    others = [name for name in names if name not in PEER_COLOURS]
    return {name: PEER_COLOURS.get(name) or free[others.index(name) % len(free)] for name in names}


def _legend(colours: Mapping[str, str]) -> tuple[list[str], float]:
    """Returns the elements and the position below them."""
    elements = []
    x, y = 16.0, 50.0
    for name, colour in colours.items():
        label = TITLES.get(name, name)
        width = 36 + len(label) * CHARACTER_WIDTH
        if x + width > WIDTH:
            x, y = 16, y + 20
        elements += [_box(x, y - 10, 11, 11, colour), _text(x + 16, y, label)]
        x += width
    return elements, y + 16


def bar_chart(title: str, groups: Mapping[str, Mapping[str, float | None]], mark: float | None = 1) -> str | None:
    """Horizontal bars from zero. `groups` maps a label to the ratio of each series, which may be named after a peer.

    A dashed line is drawn at `mark`.
    """
    bars = {label: {name: v for name, v in group.items() if v is not None} for label, group in groups.items()}
    bars = {label: group for label, group in bars.items() if group}
    if not bars:
        return None
    colours = _colours(list(dict.fromkeys(name for group in bars.values() for name in group)))
    elements, top = _legend(colours) if len(colours) > 1 else ([], 44.0)
    left = 28 + min(max(map(len, bars)) * CHARACTER_WIDTH, WIDTH * 0.6)
    scale = (WIDTH - left - 64) / (max(mark or 0, *(v for group in bars.values() for v in group.values())) or 1)
    pitch, gap = 18, 12
    bottom = top + sum(len(group) * pitch + gap for group in bars.values()) - gap
    mark_x = left + (mark or 0) * scale
    y = top
    for label, group in bars.items():
        elements.append(_text(left - 10, y + len(group) * pitch / 2 + 3, label, "end"))
        for name, value in group.items():
            end = left + value * scale
            is_crossed = mark and 0 <= mark_x - end < 44
            elements.append(_box(left, y, end - left, pitch - 3, colours[name]))
            elements.append(_text((mark_x if is_crossed else end) + 6, y + 12, f"{number(value)}\u00d7"))
            y += pitch
        y += gap
    if mark:
        elements.append(_line(mark_x, top - 4, mark_x, bottom + 2, "mark"))
        elements.append(_text(mark_x, bottom + 18, f"{mark:g}\u00d7", "middle", "note"))
    return _document(title, bottom + 30, elements)
