"""Pack the `labsupport` package for the browser, together with the recordings that its kernel displays."""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import nbformat
from bs4 import BeautifulSoup

from labsupport import formats, imports
from labsupport.checks.exercise import Lesson
from labsupport.documents import starters
from labsupport.instructor.edition import edition, selection
from labsupport.instructor.site import material
from labsupport.instructor.site.lite import runtime

RECORDED = "labsupport/browser/recorded"  # `labsupport.browser.recordings` reads this folder.
SAW = re.compile(r'^saw\("([^"]+)"', re.MULTILINE)


def write(folder: Path, recordings: Sequence[tuple[Lesson, nbformat.NotebookNode]]) -> None:
    """Write the wheel of `labsupport` to `folder`. It has the files of the package that learners receive."""
    absent = material.absent_from([lesson for lesson, _ in recordings])
    given_out = edition.given_out([edition.file_of(one) for one in absent])
    files = {name: data for name, data in given_out.items() if name.startswith("labsupport/")}
    # The checks of a fork's own lesson go out only with its notebook.
    unreleased = [one for one in absent if selection.is_added(one)]
    left_out = (edition.UNEDITED, *(f"{selection.checks_of(one)}/" for one in unreleased))
    files = {name: data for name, data in files.items() if not name.startswith(left_out)}
    starter_code = {lesson.number: starters.of_lesson(lesson) for lesson, _ in recordings}
    files[f"labsupport/{starters.IN_WHEEL}"] = json.dumps(starter_code).encode()
    sources = {}
    for lesson, notebook in recordings:
        cells = [cell for cell in notebook.cells if cell.cell_type == "code"]
        sources[lesson.number] = {cell.id: cell.source.strip() for cell in cells}
        recorded = {cell.id: _recording(cell) for cell in cells if "exercise" not in cell.metadata.get("tags", [])}
        files[f"{RECORDED}/{lesson.number}.json"] = json.dumps(recorded).encode()
    code = "\n".join(source for cells in sources.values() for source in cells.values())
    packages = sorted({one.package for one in imports.find(code)})
    files[f"{RECORDED}/index.json"] = json.dumps({"imports": packages, "sources": sources}).encode()

    info = f"labsupport-{formats.VERSION}.dist-info"
    files[f"{info}/METADATA"] = f"Metadata-Version: 2.1\nName: labsupport\nVersion: {formats.VERSION}\n".encode()
    files[f"{info}/WHEEL"] = b"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    runtime.write_wheel(folder, "labsupport", formats.VERSION, files)


def _recording(cell: nbformat.NotebookNode) -> dict[str, Any]:
    """Return a cell's outputs. The table of `saw` is stored as its arguments, because it also shows a prediction."""
    if cell.source.rstrip().endswith("\nprogress()"):  # The browser runs this call, to show the learner's own progress.
        return {"outputs": [output for output in cell.outputs if output.output_type != "execute_result"]}
    name = SAW.search(cell.source)
    table = cell.outputs[-1].get("data", {}).get("text/html") if name and cell.outputs else None
    if name is None or table is None:
        return {"outputs": cell.outputs}
    page = BeautifulSoup(table, "html.parser")
    for code in page.find_all("code"):
        code.replace_with(f"`{code.get_text()}`")
    _, result, explanation = (column.get_text() for column in page.find_all("td"))
    return {"outputs": cell.outputs[:-1], "saw": [name[1], result, explanation]}
