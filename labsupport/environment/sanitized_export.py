"""Make an HTML export readable when its box "Sanitize HTML output" is ticked, and let it run no script from a cell.

nbconvert's filter ``clean_html`` shows most tags and every script as text. Its template also passes widgets, Mermaid
output and the size of an image around that filter. The server imports this module at the first export.

An unticked export only gains its figures, because their relative links do not work in a downloaded page.
"""

from __future__ import annotations

import base64
import contextlib
import functools
import mimetypes
import re
import urllib.parse
from collections.abc import Iterator
from html import escape
from pathlib import Path
from typing import Any

from bs4 import BeautifulSoup
from nbconvert import HTMLExporter
from nbconvert.filters import strip_files_prefix
from nbconvert.preprocessors import Preprocessor
from nbformat import NotebookNode, from_dict

from labsupport.environment import packages
from labsupport.errors import SetupError
from labsupport.processes.widget_callbacks import EXPORTED_CLASS, WIDGET_MIME

STATE_MIME = "application/vnd.jupyter.widget-state+json"
MERMAID_MIME = "text/vnd.mermaid"
SVG_TAGS = """svg a g defs symbol use marker clipPath mask pattern linearGradient radialGradient stop
    circle ellipse line path polygon polyline rect text tspan"""
SVG_ATTRIBUTES = """viewBox preserveAspectRatio transform x y x1 y1 x2 y2 dx dy cx cy r rx ry d points offset
    color opacity display visibility overflow fill fill-opacity fill-rule stop-color stop-opacity paint-order
    stroke stroke-width stroke-opacity stroke-dasharray stroke-dashoffset stroke-linecap stroke-linejoin vector-effect
    font-family font-size font-style font-weight text-anchor text-decoration dominant-baseline textLength lengthAdjust
    marker-start marker-mid marker-end markerWidth markerHeight markerUnits refX refY orient
    clip-path mask patternUnits patternTransform gradientUnits gradientTransform"""
HTML_TAGS = "section tfoot fieldset legend label progress audio video source"  # nh3 allows the other usual ones.
HTML_ATTRIBUTES = "class id style title lang dir role tabindex hidden open width height align"
# nbconvert parses the page once more, and not as a browser does. So no element whose content is raw text may remain.
DROPPED_WITH_CONTENT = "script style title desc metadata foreignObject iframe template button select textarea"
WITHOUT_VIEWER = 'To explore the other steps, export the notebook again with "Sanitize HTML output" unticked.'
IMAGE_SOURCE = re.compile(r'(<img\s(?:[^<>]*\s)?src=")([^"]+)')
MARKS = {"radio": "○◉", "checkbox": "☐☑"}


def _checked_attribute(tag: str, name: str, value: str) -> str | None:
    """Allow a ``data:`` URL only as the source of a picture or a sound, where it cannot run a script."""
    address = "".join(character for character in value if character > " ").lower()
    if name == "href" and (address.startswith("data:") or (tag == "use" and not address.startswith("#"))):
        return None
    return value


def _sanitize(html: str) -> str:
    try:
        import nh3
    except ImportError as error:  # The other exports must work without it.
        raise SetupError(
            "A sanitized export needs the package nh3.",
            cause="labsupport was updated without its dependencies",
            do=f"run `{packages.install_command(['nh3'])}`",
        ) from error
    return nh3.clean(
        html,
        tags={*nh3.ALLOWED_TAGS, *HTML_TAGS.split(), *SVG_TAGS.split()},
        clean_content_tags=set(DROPPED_WITH_CONTENT.split()),
        attributes={
            **nh3.ALLOWED_ATTRIBUTES,
            **{tag: {"src", "type", "controls"} for tag in ("audio", "video", "source")},
            "progress": {"value", "max"},
            "use": {"href"},
            "*": {*HTML_ATTRIBUTES.split(), *SVG_ATTRIBUTES.split()},
        },
        generic_attribute_prefixes={"aria-", "data-"},
        url_schemes={"http", "https", "mailto", "data"},
        attribute_filter=_checked_attribute,
    )


def clean_html(html: str | bytes, folder: Path | None = None) -> str:
    """Return HTML without its scripts and controls. `folder` is the notebook's, from which pictures are embedded."""
    # Without the div, Beautiful Soup warns about a text that looks like a URL or a file name.
    soup = BeautifulSoup(f"<div>{html.decode() if isinstance(html, bytes) else html}", "html.parser")
    # A style sheet without a literal "<" cannot end its element, whichever parser reads it.
    sheets = "".join(str(sheet.string or "").replace("<", r"\3c ") + "\n" for sheet in soup.select("style"))
    for element in soup.select("input"):
        if marks := MARKS.get(str(element.get("type"))):
            element.replace_with(marks[element.has_attr("checked")])
    for element in soup.select("img[src]"):
        element["src"] = _embedded(str(element["src"]), folder)
    for element in [soup.select("div")[0], *soup.select("noscript")]:
        element.unwrap()
    for element in soup.select(".lab-ended"):  # This notice tells the reader of a notebook to run its cells.
        element.extract()
    for element in soup.select(".lab-run > [data-run] > p"):  # So does this one.
        element.string = WITHOUT_VIEWER
    return (f"<style>{sheets}</style>" if sheets else "") + _sanitize(str(soup))


def _embedded(source: str, folder: Path | None) -> str:
    """Return a picture as a ``data:`` URL if it lies in `folder` or in images/ beside it, as the tour's figures do."""
    if folder:
        with contextlib.suppress(OSError, ValueError, RuntimeError):
            file = (folder / urllib.parse.unquote(source)).resolve()
            kind = mimetypes.guess_type(file)[0] or ""
            is_near = file.is_relative_to(folder) or file.is_relative_to(folder.parent / "images")
            if is_near and kind.startswith("image/"):
                return f"data:{kind};base64,{base64.b64encode(file.read_bytes()).decode()}"
    return source


def _with_figures(html: str, folder: Path | None) -> str:
    """Embed the pictures of a rendered Markdown cell. nbconvert's ``embed_images`` would miss the tour's figures."""
    return IMAGE_SOURCE.sub(lambda match: match[1] + _embedded(match[2], folder), strip_files_prefix(html))


class SanitizedExport(Preprocessor):
    """Give a sanitized export our ``clean_html``, and leave it no output that would bypass that filter."""

    def preprocess(self, nb: NotebookNode, resources: dict[str, Any]) -> tuple[NotebookNode, dict[str, Any]]:
        path = resources.get("metadata", {}).get("path")
        folder = Path(path).resolve() if path else None
        exporter: Any = self.parent
        if not resources.get("should_sanitize_html"):
            if type(exporter) is HTMLExporter:  # The exporters of slides and PDF inherit this step.
                exporter.register_filter("strip_files_prefix", functools.partial(_with_figures, folder=folder))
            return nb, resources
        exporter.register_filter("clean_html", functools.partial(clean_html, folder=folder))
        # With this state, the page would load a widget manager, which runs the scripts that the widgets contain.
        models = nb.metadata.pop("widgets", {}).get(STATE_MIME, {}).get("state", {})
        for cell in nb.cells:
            if cell.cell_type == "code":
                cell.outputs = [from_dict(still) for output in cell.outputs for still in _stills(output, models)]
            elif cell.cell_type == "raw" and not cell.metadata.get("raw_mimetype"):
                cell.source = f"<pre>{escape(cell.source)}</pre>"
        return nb, resources


def _stills(output: dict[str, Any], models: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the outputs that show `output` without a script."""
    if "data" not in output:
        return [output]
    data = {kind: value for kind, value in output["data"].items() if kind != "application/javascript"}
    if (view := data.pop(WIDGET_MIME, None)) and (stills := list(_widget_stills(view.get("model_id"), models))):
        return stills
    if MERMAID_MIME in data:
        data[MERMAID_MIME] = escape(data[MERMAID_MIME])
    return [{**output, "data": data, "metadata": _with_plain_sizes(output.get("metadata", {}))}] if data else []


def _with_plain_sizes(metadata: dict[str, Any]) -> dict[str, Any]:
    """Keep a width or a height only if it is a number, because the template writes it without quotation marks."""

    def is_size(value: object) -> bool:
        return str(value).removesuffix("%").removesuffix("px").replace(".", "").isdigit()

    return {
        name: _with_plain_sizes(value) if isinstance(value, dict) else value
        for name, value in metadata.items()
        if name not in ("width", "height") or is_size(value)
    }


def _widget_stills(reference: object, models: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the last state of a widget and of its children as outputs. view/exported.js shows the same parts."""
    models = dict(models)
    model = models.pop(str(reference).removeprefix("IPY_MODEL_"), {})  # A widget may contain itself.
    kind, state = model.get("model_name"), model.get("state", {})
    layout = models.get(str(state.get("layout")).removeprefix("IPY_MODEL_"), {})
    if layout.get("state", {}).get("display") == "none":
        return
    if state.get("page") and EXPORTED_CLASS in state.get("_dom_classes", ()):
        yield _shown(f'<style>{state.get("_css", "")}</style><div class="lab-live lab-silent">{state["page"]}</div>')
    elif kind in ("HTMLModel", "HTMLMathModel"):
        yield _shown(f"{escape(state.get('description', ''))} {state.get('value', '')}")
    elif kind == "LabelModel":
        yield _shown(escape(f"{state.get('description', '')} {state.get('value', '')}"))
    elif kind == "ImageModel" and model.get("buffers"):
        data, format = model["buffers"][0]["data"], state.get("format", "png")
        source = base64.b64decode(data).decode() if format == "url" else f"data:image/{format};base64,{data}"
        yield _shown(f'<img src="{escape(source)}" alt="">')
    for output in state.get("outputs", ()) if kind == "OutputModel" else ():
        yield from _stills(output, models)
    titles = dict(enumerate(state.get("titles", ())))
    for index, child in enumerate(state.get("children", ())):
        if titles.get(index):
            yield _shown(escape(titles[index]))
        yield from _widget_stills(child, models)


def _shown(html: str) -> dict[str, Any]:
    return {"output_type": "display_data", "data": {"text/html": html}, "metadata": {}}
