"""Collect the manual's pages for the book: those in docs/, and those that are generated only for the website."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from pathlib import Path

from labsupport.documents import edition_files
from labsupport.instructor.api_reference import pages as api_reference
from labsupport.instructor.edition import planning
from labsupport.instructor.site.book import download

OUTLINES = f"{planning.PAGE.stem}/outlines.md"
# The sidebar lists the pages in this order, followed by any that a fork has added.
ORDER = (
    "learning",
    "install",
    "teaching",
    "first-week",
    "grading",
    "formats",
    "hosting",
    "writing-an-exercise",
    "your-service",
    "servers",
    "api",
    "contributing",
    "architecture",
    "upgrading",
)


def write(folder: Path, files: Mapping[str, bytes], unpacked: str) -> list[str]:
    """Write the pages to `folder` as MyST Markdown, and return the names of the sidebar's top-level pages.

    The subpages of `NAME.md` are in the folder `NAME`. The sidebar lists them in the order in which the page links to
    them. The pages come from the `files` that learners get, and the download unpacks to the folder `unpacked`.
    """
    pages = {}
    for name in sorted(files):
        parent = Path(name).parent
        has_place = parent == Path("docs") or f"{parent}.md" in files
        if name.startswith("docs/") and name.endswith(".md") and has_place:
            pages[name.removeprefix("docs/")] = files[name].decode()
    pages |= api_reference.for_website()
    if planning.PAGE.name in pages:
        pages[OUTLINES] = planning.outlines_page().replace("](../", "](../../")
        link = f"[Lesson outlines]({OUTLINES})"
        pages[planning.PAGE.name] = pages[planning.PAGE.name].replace("*Lesson outlines*", link)
    for name, text in pages.items():
        path = Path(name)
        if name == "install.md":
            instructions = download.instructions("../", unpacked)
            text = text.replace("\n## ", f"\n## Getting the course\n\n{instructions}\n## ", 1)
        if subpages := [f"{path.stem}/{one.name}" for one in map(Path, pages) if one.parent == path.with_suffix("")]:
            text += _hidden_contents(sorted(subpages, key=text.find))
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(edition_files.WITHHELD_LINK.sub(r"\1", text), "utf-8")
    names = [name.removesuffix(".md") for name in pages if "/" not in name]
    return sorted(names, key=lambda name: ORDER.index(name) if name in ORDER else len(ORDER))


def _hidden_contents(names: Iterable[str]) -> str:
    return "\n".join(["", "```{toctree}", ":hidden:", *names, "```", ""])
