"""Find the dead links within a built site: ``.venv/bin/python -m tests.publish.site.links FOLDER``.

The build itself warns about a link in the sources that leads nowhere, and leaves it out of the page.
"""

from __future__ import annotations

import functools
import json
import sys
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit


class Page(HTMLParser):
    """The anchors that an HTML file defines, and the URLs within the site to which it refers."""

    def __init__(self, path: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.urls: set[str] = set()
        self.feed(path.read_text("utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name == "id":
                self.anchors.add(value)
            elif value and name in ("href", "src") and not urlsplit(value).scheme:
                self.urls.add(value)


def check(folder: Path) -> dict[str, bool]:
    """Return whether each link of the book has a target, including those to a notebook of the browser edition."""
    folder = folder.resolve()
    pages = {path: Page(path) for path in sorted(folder.rglob("*.html")) if not path.is_relative_to(folder / "lab")}

    @functools.cache  # Every page repeats the sidebar's links.
    def exists(directory: Path, url: str) -> bool:
        parts = urlsplit(url)
        target = (directory / unquote(parts.path)).resolve()
        if not (target.is_relative_to(folder) and target.is_file()):
            return False
        if "path" in (query := dict(parse_qsl(parts.query))):
            return _opens(folder / "lab/files" / query["path"], query.get("cell"))
        return not parts.fragment or (target in pages and unquote(parts.fragment) in pages[target].anchors)

    return {
        f"{path.relative_to(folder)}: {url}": exists(path.parent, path.name + url if url.startswith("#") else url)
        for path, page in pages.items()
        for url in sorted(page.urls)
    }


def _opens(notebook: Path, cell_id: str | None) -> bool:
    if not notebook.is_file():
        return False
    return cell_id is None or any(cell["id"] == cell_id for cell in json.loads(notebook.read_bytes())["cells"])


if __name__ == "__main__":
    found = check(Path(sys.argv[1]))
    dead = [link for link, has_target in found.items() if not has_target]
    print(*dead, f"{len(dead)} of {len(found)} links are dead", sep="\n")
    sys.exit(1 if dead or not found else 0)
