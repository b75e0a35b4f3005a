"""Keep a copy of each notebook that someone has worked in, before ``release`` replaces or removes it."""

from __future__ import annotations

import itertools
import json
import shutil
import time
from collections.abc import Callable, Mapping
from pathlib import Path

from labsupport.errors import SetupError
from labsupport.publish.versions import source_of

FOLDER = "backups"


def new_directory(root: Path) -> str:
    """Return an unused directory for the copies of one ``release`` or ``update``, as a path relative to `root`."""
    stamp = f"{FOLDER}/{time.strftime('%Y-%m-%d_%H%M%S')}"
    candidates = itertools.chain([stamp], (f"{stamp}-{number}" for number in itertools.count(2)))
    return next(name for name in candidates if not (root / name).exists())


def back_up_work(changes: Mapping[Path, str | None], root: Path, generate: Callable[[str], str]) -> dict[Path, Path]:
    """Copy the notebooks that may contain work to a new folder, and return the path of each one's copy.

    Args:
        changes: Maps each path to its new text, or to None if the file is about to be removed.
        root: The folder that contains lessons/, and that receives backups/.
        generate: Converts a solved notebook into the learners' notebook.

    Raises:
        SetupError: A copy cannot be written.
    """
    folder = root / new_directory(root)
    copies = {}
    for path, new_text in changes.items():
        if path.suffix != ".ipynb" or not path.exists():
            continue
        if new_text is not None and _is_untouched(path, new_text, generate):
            continue
        copies[path] = folder / path.relative_to(root)
        try:
            copies[path].parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(path, copies[path])
        except OSError as error:
            raise SetupError(
                f"{path} cannot be copied to {folder}, so no lesson was changed: {error.strerror}.",
                do=f"make {root / FOLDER} a writable folder, and run the command again",
            ) from None
    return copies


def _is_untouched(path: Path, new_text: str, generate: Callable[[str], str]) -> bool:
    """Return whether a notebook has never been saved by Jupyter, and has only the starter code in its exercises."""
    try:
        text = path.read_text("utf-8")
        # Generating removes outputs and Jupyter's metadata, so it changes every notebook that Jupyter has saved.
        return generate(text) == text and _exercise_sources(text) == _exercise_sources(new_text)
    except Exception:  # A damaged notebook can fail in many ways, and keeping a copy is right for all of them.
        return False


def _exercise_sources(text: str) -> list[str]:
    return [source_of(cell) for cell in json.loads(text)["cells"] if "exercise" in cell["metadata"].get("tags", [])]
