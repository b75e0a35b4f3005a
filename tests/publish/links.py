"""Follow the links in a copy of the course, as the program that shows each file would."""

from __future__ import annotations

import functools
import html
import json
import posixpath
import re
from collections.abc import Mapping
from urllib.parse import unquote

import mistune

# By default, mistune would take a colon in an anchor for a URL's scheme, and remove the link.
MARKDOWN = mistune.create_markdown(renderer=mistune.HTMLRenderer(escape=False, allow_harmful_protocols=True))
SERVED = "lessons/"  # JupyterLab shows these files, and can reach no others. GitHub or an editor shows the rest.


@functools.cache
def rendered(markdown: str) -> str:
    return str(MARKDOWN(markdown))


def targets(page: str) -> list[str]:
    """Return the relative URLs of the links and images in some HTML."""
    urls = re.findall(r'<(?:a|img)\b[^>]*?(?:href|src)="(?![a-z]+:)([^"]*)"', page)
    return [unquote(html.unescape(url)) for url in urls]


@functools.cache
def page_of(name: str, data: bytes) -> str:
    if name.endswith(".md"):
        return rendered(data.decode())
    cells = json.loads(data)["cells"]
    return "".join(rendered("".join(cell["source"])) for cell in cells if cell["cell_type"] == "markdown")


@functools.cache
def anchors(name: str, data: bytes, in_jupyter: bool) -> set[str]:
    page = page_of(name, data)
    headings = [html.unescape(re.sub(r"<[^>]+>", "", one)) for one in re.findall(r"<h\d>(.*?)</h\d>", page)]
    if name.endswith(".md") and not in_jupyter:
        return {re.sub(r"[^\w -]", "", one.lower()).replace(" ", "-") for one in headings}
    found = {one.replace(" ", "-") for one in headings}
    if name.endswith(".ipynb"):
        found |= {f"cell-id={cell['id']}" for cell in json.loads(data)["cells"]}
        # navigation.js finds an exercise by its heading.
        found |= {f"cell-id=x-{one.replace('.', '-')}" for one in re.findall(r"<h\d>Exercise (\d+\.\d+)", page)}
    return found


def dead_in(page: str, source: str, files: Mapping[str, bytes]) -> list[str]:
    """Return the dead links of some HTML that the file `source` shows."""
    in_jupyter = source.startswith(SERVED)
    found = []
    for url in targets(page):
        path, _, anchor = url.partition("#")
        name = posixpath.normpath(posixpath.join(posixpath.dirname(source), path)) if path else source
        if in_jupyter and not name.startswith(SERVED):
            found.append(f"{source}: {url} is outside the folder that `lab` serves")
        elif name not in files and not any(other.startswith(f"{name}/") for other in files):
            found.append(f"{source}: {url} is missing")
        elif anchor and anchor not in anchors(name, files[name], in_jupyter):
            found.append(f"{source}: {url} names no heading or cell")
    return found


def dead(files: Mapping[str, bytes]) -> list[str]:
    """Return the dead links of all pages and notebooks, except for the package's templates."""
    names = [name for name in files if name.endswith((".md", ".ipynb")) and not name.startswith("labsupport/")]
    return [link for name in names for link in dead_in(page_of(name, files[name]), name, files)]
