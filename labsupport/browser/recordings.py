"""Find and display the recorded output of a cell that cannot run in a browser.

`labsupport.instructor.site.lite` writes the recordings into the browser edition's copy of this package.
"""

from __future__ import annotations

import functools
import json
import sys
from pathlib import Path
from typing import Any

from labsupport.notebook.predictions import saw
from labsupport.view.cards import Card
from labsupport.view.looks import GREY

FOLDER = Path(__file__).with_name("recorded")
RUN_LOCALLY = "To run it yourself, install the course and start `python3 -m labsupport lab`."
RECORDED = ("Recording.", "This cell needs real servers or processes, so it shows the output of a real run.")
EDITED = ("Recording of the original cell.", "Your changes were not run, because they need real servers or processes.")
NOT_RUN = ("Not run.", "This cell needs real servers or processes, which a browser cannot start.")
NOT_CHECKED = ("Not checked.", "This exercise needs real servers, which a browser cannot start.")
NO_PACKAGES = ("Not run.", "The browser edition cannot install packages. The exercises need no other package.")
NO_LOAD = ("Not run.", "%load cannot change a cell in the browser edition. Import the file, or copy its text.")
INSTALL_LINK = '<a href="#site/docs/install.html">install the course</a>'  # The page's guide.js resolves this link.


class Notice(Card):
    """A line above a cell's output, which says that the cell did not run in the browser."""

    accent = GREY

    def __init__(self, label: str, reason: str) -> None:
        self.label = label
        self.reason = reason

    def html(self) -> str:
        before, command, after = RUN_LOCALLY.replace("install the course", INSTALL_LINK).split("`")
        return f'<p class="lab-recording"><b>{self.label}</b> {self.reason} {before}<code>{command}</code>{after}</p>'

    def text(self) -> str:
        return f"{self.label} {self.reason} {RUN_LOCALLY}"


class Recordings:
    """The recordings of all lessons, as seen by one kernel.

    A kernel does not know which notebook it serves. The lesson is therefore inferred from the cells that have run.

    Attributes:
        imports: The top-level modules that the lessons import.
    """

    def __init__(self, folder: Path = FOLDER) -> None:
        index = json.loads((folder / "index.json").read_text("utf-8"))
        self.imports = frozenset(index["imports"])
        self._folder = folder
        self._sources: dict[str, dict[str, str]] = index["sources"]  # These are by lesson and then by cell ID.
        self._lesson = ""

    def observe(self, source: str) -> None:
        """Note that a cell with this source is about to run."""
        lessons = [lesson for lesson, cells in self._sources.items() if source.strip() in cells.values()]
        if lessons and self._lesson not in lessons:
            self._lesson = lessons[0]

    def show(self, source: str, cell_id: str) -> None:
        """Display the recorded output of a cell below a notice, or only a notice if the cell has no recording."""
        from IPython.display import display

        cells = self._sources.get(self._lesson, {})
        unchanged = [name for name, text in cells.items() if text == source.strip()]
        if unchanged and cell_id not in unchanged:
            cell_id = unchanged[0]
        recording = _read(self._folder / f"{self._lesson}.json").get(cell_id) if cell_id in cells else None
        if recording is None:
            display(Notice(*NOT_RUN))
            return
        display(Notice(*(RECORDED if unchanged else EDITED)))
        if "saw" in recording:
            # Call `saw` again, so that the table shows this learner's prediction beside the recorded result.
            display(saw(*recording["saw"]))
        for output in recording.get("outputs", ()):
            if output["output_type"] == "stream":
                getattr(sys, output["name"]).write(output["text"])
            elif "data" in output:
                display(output["data"], raw=True)


@functools.cache
def _read(path: Path) -> dict[str, Any]:
    return json.loads(path.read_text("utf-8"))
