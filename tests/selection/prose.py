"""Recognize a notebook in which only the prose has changed, and find the tests that such an edit can break."""

from __future__ import annotations

import ast
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from labsupport.documents.versions import source_of
from tests.selection.sources import ROOT

# These tests read the lessons' Markdown without running a notebook. The entries are the beginnings of their IDs.
TESTS_OF_TEXT = (
    "checks/test_quotations.py",
    "grading/review/test_listings.py::test_every_exercise_has_its_own_statement_",
    "lessons/test_examples.py::test_a_checklist_opens_",
    "lessons/test_hint_names.py",
    "lessons/test_prerequisites.py",
    "lessons/test_primer.py::test_the_lessons_link_",
    "lessons/test_sittings.py",
    "lessons/test_tour.py::test_a_notebook_begins_",
    "lessons/test_tour.py::test_a_verdict_quotes_",
    "lessons/test_tour.py::test_the_tour_covers_",
    "lessons/test_visible_text.py",
    "notebook/test_hints.py::test_every_ladder_",
    "publish/test_lectures.py",
    "publish/test_navigation.py",
    "publish/test_planning.py",
    "publish/test_release.py::test_the_lessons_folder_is_up_to_date_",
    "test_manual.py",
    "test_public_api.py::test_notebooks_import_",
    "test_records.py",
    "test_tidy.py",
)
# These need a browser, so they run only for the lesson that was edited.
TESTS_OF_ONE_TEXT = (
    "publish/site/test_book_files.py::test_every_reworded_passage_",
    "publish/test_lecture_decks.py::test_every_slide_fits_",
)
LINTERS = ("test_tidy.py::test_a_tool_has_nothing_to_say",)  # They are slow, and do not read Markdown cells.
NOTEBOOK = re.compile(r"(?:solutions|lessons)/(?P<lesson>tour|primer|\d\d).*\.ipynb")
CODE_BLOCK = re.compile(r"```.*?```", re.DOTALL)  # Tests run these, so they count as code.
QUOTATION_WORDS = 3  # A shorter string is in a lesson by chance.


class Rewording(NamedTuple):
    """An edit of a notebook's prose. `before` and `after` map the ID of each Markdown cell to its text."""

    lesson: str
    before: dict[str, str]
    after: dict[str, str]

    def removes(self, passage: str) -> bool:
        """Return whether the lesson had this passage, and no longer has it."""
        had_it = any(passage in text for text in self.before.values())
        return had_it and not any(passage in text for text in self.after.values())

    def is_read_by(self, code: str) -> bool:
        """Return whether code loads an edited cell, as ``cell("06", "queues-after")`` does."""
        named = re.findall(rf'"{self.lesson}[\w/]*",\s+"([\w-]+)"', code)
        return any(self.before.get(cell_id) != self.after.get(cell_id) for cell_id in named)


def rewording_of(name: str, ref: str, root: Path = ROOT) -> Rewording | None:
    """Return how a changed file differs from a commit, or None unless it is a notebook with only new prose."""
    notebook = NOTEBOOK.fullmatch(name)
    if not notebook:
        return None
    earlier = subprocess.run(["git", "show", "--end-of-options", f"{ref}:{name}"], cwd=root, capture_output=True)
    try:
        prose_before, rest_before = _prose_and_rest(earlier.stdout)
        prose_after, rest_after = _prose_and_rest((root / name).read_bytes())
    except (OSError, ValueError, KeyError):  # The notebook is new, deleted or damaged.
        return None
    return Rewording(notebook["lesson"], prose_before, prose_after) if rest_before == rest_after else None


def _prose_and_rest(data: bytes) -> tuple[dict[str, str], dict]:
    """Split a notebook into the text of its Markdown cells, and all that a running test could depend on."""
    notebook = json.loads(data)
    notebook.setdefault("metadata", {}).pop("language_info", None)  # Jupyter rewrites this whenever it saves.
    prose = {}
    for cell in notebook["cells"]:
        if cell["cell_type"] == "markdown":
            prose[cell["id"]] = source_of(cell)
            cell["source"] = CODE_BLOCK.findall(prose[cell["id"]])
    return prose, notebook


def quoting_files(rewordings: list[Rewording], root: Path = ROOT) -> Iterator[str]:
    """Yield the modules and tests that load an edited cell, or quote a passage that is gone."""
    for path in [*root.glob("labsupport/**/*.py"), *root.glob("tests/**/*.py")]:
        name = path.relative_to(root).as_posix()
        if name.startswith("tests/exercises/"):  # A stored answer is code that a learner might write.
            continue
        code = path.read_text("utf-8")
        passages = [text for text in _strings_in(code) if len(text.split()) >= QUOTATION_WORDS]
        if any(rewording.is_read_by(code) or any(map(rewording.removes, passages)) for rewording in rewordings):
            yield name


def _strings_in(code: str) -> list[str]:
    try:
        nodes = ast.walk(ast.parse(code))
    except SyntaxError:
        return []  # The file has changed too, so its own tests report the error.
    return [node.value for node in nodes if isinstance(node, ast.Constant) and isinstance(node.value, str)]
