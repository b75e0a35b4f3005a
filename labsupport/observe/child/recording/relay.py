"""Record the output of a process that descends from a child but inherits nothing from it, such as a Spark executor.

That process appends its entries to a file, and the child copies them to its own pipe.
"""

from __future__ import annotations

import contextlib
import json
import linecache
import os
import pathlib
import threading
from collections.abc import Iterator

from labsupport.observe.child.recording import hooks
from labsupport.observe.child.recording.recorder import Recorder

FOLDER_VARIABLE = "LAB_RECORD_FOLDER"
ENTRIES = "recorded-entries"
CELLS = "recorded-cells.json"
COPY_INTERVAL_S = 0.2


@contextlib.contextmanager
def from_descendants(recorder: Recorder | None, folder: pathlib.Path) -> Iterator[None]:
    """Copy to `recorder` the entries of the processes that start in this context and call `join`."""
    # A cell has no modification time, and exists only in `linecache`.
    cells = {file: entry for file, entry in linecache.cache.items() if len(entry) == 4 and entry[1] is None}
    (folder / CELLS).write_text(json.dumps(cells))
    os.environ[FOLDER_VARIABLE] = str(folder)
    has_ended = threading.Event()

    def copy() -> None:
        unfinished = b""
        is_last = False
        while recorder and not is_last:
            is_last = has_ended.wait(COPY_INTERVAL_S)
            *lines, unfinished = (unfinished + entries.read()).split(b"\n")
            for line in lines:
                recorder.write_encoded(line + b"\n")

    with (folder / ENTRIES).open("w+b", buffering=0) as entries:
        copier = threading.Thread(target=copy, daemon=True)
        copier.start()
        try:
            yield
        finally:
            has_ended.set()
            copier.join()


def join() -> Recorder:
    """Record the output of this process and of those that it forks, for the child that called `from_descendants`."""
    folder = pathlib.Path(os.environ[FOLDER_VARIABLE])
    linecache.cache.update({file: tuple(entry) for file, entry in json.loads((folder / CELLS).read_text()).items()})
    recorder = Recorder(os.open(folder / ENTRIES, os.O_WRONLY | os.O_APPEND), check_files=())
    hooks.record_output(recorder)
    return recorder
