"""Keep what happens after a prediction out of the outputs above it.

Process cards and charts update their output while later cells run. In a notebook, the reader has predicted by then. A
recording is read afterwards, so its outputs above a prediction must stay as they were when the question was asked.
"""

from __future__ import annotations

import re
from typing import Any

import nbformat
from nbclient import NotebookClient

PREDICT = re.compile(r"""^predict\(\s*["']([\w-]+)["']""", re.MULTILINE)
SAW = re.compile(r"""^\s*saw\(\s*["']([\w-]+)["']""", re.MULTILINE)


class PredictionClient(NotebookClient):
    """Runs a notebook. If an output changes after a later prediction, the running cell gets a new one instead."""

    def __init__(self, notebook: nbformat.NotebookNode, **options: Any) -> None:
        super().__init__(notebook, **options)
        # For each display ID, this has its latest output's content, and the number of predictions above that output.
        self._shown: dict[str, tuple[dict[str, Any], int]] = {}

    def process_message(
        self, msg: dict[str, Any], cell: nbformat.NotebookNode, cell_index: int
    ) -> nbformat.NotebookNode | None:
        content = msg["content"]
        if display_id := (content.get("transient") or {}).get("display_id"):
            asked = sum(bool(PREDICT.search(above.source)) for above in self.nb.cells[:cell_index])
            if msg["msg_type"] == "update_display_data":
                if display_id not in self._shown:
                    return None
                data, asked_then = self._shown[display_id]
                if asked_then < asked:
                    # The book and the browser edition expect only the question or its result in these two cells.
                    if data == content["data"] or PREDICT.search(cell.source) or SAW.search(cell.source):
                        return None
                    msg["msg_type"] = msg["header"]["msg_type"] = "display_data"
            self._shown[display_id] = (content["data"], asked)
            content["transient"]["display_id"] = f"{display_id}-{asked}"
        return super().process_message(msg, cell, cell_index)
