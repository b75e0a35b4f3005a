"""Write the book's sources to a scratch folder, and run Sphinx on them."""

from __future__ import annotations

import io
import shutil
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import nbformat
from sphinx.application import Sphinx
from sphinx.util.console import nocolor
from sphinx.util.docutils import docutils_namespace, patch_docutils

from labsupport.checks.exercise import Lesson
from labsupport.documents import edition_files, shipped
from labsupport.errors import disk_errors_explained
from labsupport.instructor.edition import edition
from labsupport.instructor.site import material
from labsupport.instructor.site.book import download, extension, landing, lesson_page, manual
from labsupport.instructor.site.book.scripts import SharedScripts
from labsupport.processes import orphans

STATIC = Path(__file__).with_name("static")
OUTSIDE_SIDEBAR = b"---\norphan: true\n---\n"
SETTINGS: dict[str, Any] = {
    "project": landing.TITLE,
    "language": "en",
    "extensions": ["myst_nb", extension.__name__],
    "nb_execution_mode": "off",
    "myst_all_links_external": True,  # The course's extension resolves the links instead.
    "smartquotes": False,  # It would turn the two hyphens of a command-line option into a dash.
    "highlight_language": "none",
    "pygments_style": "a11y-high-contrast-light",
    "pygments_dark_style": "a11y-high-contrast-dark",
    "html_theme": "furo",
    "html_title": landing.TITLE,
    "html_theme_options": {"top_of_page_buttons": []},
    "html_favicon": str(STATIC / "favicon.svg"),
    "html_css_files": ["book.css"],
    "html_js_files": ["book.js", "search.js"],
    "html_copy_source": False,
    "html_show_copyright": False,
    "html_use_index": False,
}


def build(
    recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]],
    files: Mapping[str, bytes],
    out: Path,
    *,
    browser_edition: bool,
) -> list[str]:
    """Build the book in the folder `out`, and return Sphinx's warnings.

    Args:
        recordings: The lessons to include, each with the result of `record`. The notebooks are not changed.
        files: The files that learners get.
        out: The root of the site.
        browser_edition: Whether the pages link to the browser edition, which is in the folder lab/ of the site.
    """
    scratch = orphans.private_directory("book")
    try:
        with disk_errors_explained("building the book", scratch):
            source = scratch / "source"
            scripts = SharedScripts(scratch / "static")
            archive, unpacked = download.write(scratch, [lesson for lesson, _ in recordings])
            _write_sources(recordings, files, source, scripts, browser_edition, unpacked)
            shutil.copy(archive, source)  # A link is kept only if its target is among the sources.
            warnings = _run_sphinx(source, scratch / "html", static=[STATIC, scripts.folder])
            # myst-nb writes its working files beside Sphinx's output folder, so that folder is in the scratch folder.
            unneeded = shutil.ignore_patterns("_sources", ".buildinfo", "objects.inv", "*.map")
            shutil.copytree(scratch / "html", out, ignore=unneeded, dirs_exist_ok=True)
            # Sphinx has already copied the course's pictures.
            downloads = material.downloads(files)
            pictures = {name for name in shipped.listed() if name.startswith("lessons/images/")}
            material.write(out, {name: downloads[name] for name in downloads.keys() - pictures})
            # Without this file, GitHub Pages omits the folders of a branch whose names start with an underscore.
            (out / ".nojekyll").touch()
            shutil.copy(archive, out)
    finally:
        orphans.discard(scratch)
    return [line.replace(f"{source}/", "") for line in warnings.splitlines()]


def _write_sources(
    recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]],
    files: Mapping[str, bytes],
    source: Path,
    scripts: SharedScripts,
    browser_edition: bool,
    unpacked: str,
) -> None:
    material.write(source, material.downloads(files))
    material.write(source / "lessons", {name: files[f"lessons/{name}"] for name in edition_files.LESSON_PAGES})
    material.write(source, {material.EXAMPLES_PAGE: OUTSIDE_SIDEBAR + files[material.EXAMPLES_PAGE]})
    for lesson, recording in recordings:
        page = lesson_page.adapt(lesson, recording, scripts, browser_edition)
        target = source / edition.file_of(lesson)
        target.parent.mkdir(exist_ok=True)
        nbformat.write(page, target)

    index = landing.page(recordings, manual.write(source / "docs", files, unpacked), scripts, browser_edition, unpacked)
    (source / "index.md").write_text(index, "utf-8")


def _run_sphinx(source: Path, html: Path, static: Sequence[Path]) -> str:
    """Render the sources as HTML, and return the text of the warnings."""
    warnings = io.StringIO()
    settings = SETTINGS | {"html_static_path": [str(folder) for folder in static]}
    configuration = "".join(f"{name} = {value!r}\n" for name, value in settings.items())
    (source / "conf.py").write_text(configuration, "utf-8")
    nocolor()
    with patch_docutils(source), docutils_namespace():
        Sphinx(source, source, html, html.with_name("doctrees"), "html", status=None, warning=warnings).build()
    return warnings.getvalue()
