"""Build the course's glossary from the "Key terms" table at the end of each lesson.

The table is the Markdown cell with the id ``key-terms``. Each row has the form ``| **term** | Definition. |``. A term
that has different meanings in different lessons, such as "partition", gets one glossary row per lesson.
"""

from __future__ import annotations

import dataclasses
import pathlib
import re
from collections.abc import Iterable

from labsupport.documents import conversion

CELL_ID = "key-terms"
NODE_API = pathlib.Path(__file__).with_name("node_api.md")  # This reference for `ctx` is appended to the glossary.
ROW = re.compile(r"^\| \*\*(?P<term>.+?)\*\*(?P<other_names>[^|]*)\|(?P<definition>.+)\|$", re.MULTILINE)
HEADER = """# Glossary

These are the key terms of all lessons, each with a link to the lesson that explains it. A term appears more than once
when several lessons use it, sometimes with different meanings. *(Going further)* marks a term from a lesson's
optional last section.

| Term | Definition | Lesson |
|---|---|---|
"""


@dataclasses.dataclass(frozen=True)
class Entry:
    """A glossary entry: a key term, any abbreviation or synonym, the definition, and the lesson's file name."""

    term: str
    other_names: str
    definition: str
    notebook: str


def key_terms(notebook: pathlib.Path) -> list[Entry]:
    """Return the rows of a lesson's "Key terms" table, or an empty list if it has none."""
    cells = conversion.shared_cells(notebook)
    table = "".join(conversion.learners_source(cell) for cell in cells if cell.get("id") == CELL_ID)
    return [
        Entry(row["term"], row["other_names"].rstrip(), row["definition"].strip(), notebook.name)
        for row in ROW.finditer(table)
    ]


def page(notebooks: Iterable[pathlib.Path]) -> str:
    """Return the glossary of these lessons as Markdown, in alphabetical order."""
    entries = [entry for notebook in notebooks for entry in key_terms(notebook)]
    entries.sort(key=lambda entry: (entry.term.strip("`").lower(), entry.notebook))
    rows = []
    for entry in entries:
        number = entry.notebook.partition("_")[0]
        rows.append(f"| **{entry.term}**{entry.other_names} | {entry.definition} | [{number}]({entry.notebook}) |\n")
    return HEADER + "".join(rows) + NODE_API.read_text("utf-8")
