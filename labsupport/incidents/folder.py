"""Keep an incident's programs and logs beside the notebook, where JupyterLab can open them.

    incident-files/12-seed-1/
        worker.py, settings.py   the sources, which the learner edits
        logs/worker-1.log        the output of the current system
        earlier/1/worker.py      an edited source that had to be replaced
        .original/worker.py      the source as it was handed out, from which edits are recognized
        .scripted/worker.py      the source as `outage.edit` left it, if nothing else had changed it

The folder outlives the kernel. An edited source is never overwritten before it has been saved under earlier/.
"""

from __future__ import annotations

import contextlib
import difflib
import itertools
import os
import shutil
from collections.abc import Mapping
from pathlib import Path

from labsupport import files
from labsupport.errors import disk_errors_explained

SOURCE_SUFFIXES = (".py", ".proto")
RELOAD_ADVICE = "If a file is open in the editor, choose Reload from Disk in the File menu."


def notebook_directory() -> Path:
    """Return the directory to which the notebook's links are relative, even after `%cd`."""
    notebook = Path(os.environ.get("JPY_SESSION_NAME", ""))
    return notebook.parent if notebook.is_absolute() and notebook.is_file() else Path.cwd()


def file_names(directory: Path) -> list[str]:
    """Return the names of the visible files directly in a directory, which need not exist."""
    return sorted(path.name for path in directory.glob("[!.]*") if path.is_file())


def sources_in(directory: Path) -> dict[str, bytes]:
    """Return the contents of the programs, settings and interface definitions in a directory, by name."""
    return {name: (directory / name).read_bytes() for name in file_names(directory) if name.endswith(SOURCE_SUFFIXES)}


def _refuse_to_wait() -> None:
    raise BlockingIOError


class IncidentFolder:
    """The learner's folder for one lesson and seed, which one running incident uses until `release`.

    Attributes:
        path: The folder.
        notes: What the learner must be told about the folder and about earlier edits.
    """

    def __init__(self, parent: Path, name: str) -> None:
        self.notes: list[str] = []
        self._lock = contextlib.ExitStack()
        self._notebook_directory = notebook_directory()
        root = parent / files.INCIDENT_FOLDER
        root.mkdir(exist_ok=True)
        if not (root / ".gitignore").exists():
            (root / ".gitignore").write_text("*\n", "utf-8")  # This also works in a learner's own repository.
        for number in itertools.count(1):
            self.path = root / (name if number == 1 else f"{name}-kernel-{number}")
            self.path.mkdir(mode=0o700, exist_ok=True)  # An edited program might log the server's password.
            with contextlib.suppress(BlockingIOError):
                self._lock.enter_context(files.locked(self.path / ".lock", on_busy=_refuse_to_wait))
                break
        if self.path.name != name:
            self.notes.append(f"Another kernel is running this seed, so your files are in `{self.shown(self.path)}`.")
        self._originals = self.path / ".original"
        self._scripted = self.path / ".scripted"

    def release(self) -> None:
        """Let another incident use the folder."""
        self._lock.close()

    def shown(self, path: Path) -> Path:
        """Return a path relative to the notebook, or unchanged if it lies elsewhere."""
        return path.relative_to(self._notebook_directory) if path.is_relative_to(self._notebook_directory) else path

    def log_of(self, program: str) -> Path:
        """Return the path of a program's log."""
        return self.path / "logs" / f"{program}.log"

    def edited(self) -> dict[str, bytes]:
        """Return the sources that the learner has changed or added."""
        originals = sources_in(self._originals)
        return {name: content for name, content in sources_in(self.path).items() if content != originals.get(name)}

    def diff(self) -> str:
        """Return the learner's saved changes as a unified diff, or "" if there are none."""
        originals, current = sources_in(self._originals), sources_in(self.path)
        lines: list[str] = []
        for name in sorted(originals | current):
            old, new = (side.get(name, b"").decode("utf-8", "replace").splitlines() for side in (originals, current))
            lines += difflib.unified_diff(old, new, f"{name} (original)", name, lineterm="")
        return "\n".join(lines)

    def write_for_script(self, name: str, content: bytes) -> None:
        """Change a file for a cell or a script, which will expect the original again when it runs in a new kernel."""
        edited = self.edited()
        if name not in edited or edited[name] == sources_in(self._scripted).get(name):
            self._scripted.mkdir(exist_ok=True)
            files.write_atomically(self._scripted / name, content, durable=False)
        files.write_atomically(self.path / name, content, durable=False)

    def hand_out(self, fresh: Mapping[str, bytes]) -> None:
        """Write the sources of a new system. Keep each one that was edited by hand, unless its original has changed."""
        originals, edited = sources_in(self._originals), self.edited()
        outdated = {name: edited[name] for name in edited if name in fresh and fresh[name] != originals.get(name)}
        if outdated:
            self.notes.append(f"The course has replaced files that you had edited. {self._set_aside(outdated)}")
        scripted = dict(sorted((edited.items() & sources_in(self._scripted).items()) - outdated.items()))
        if scripted:
            self.notes.append(f"The start undid your earlier calls of `outage.edit`. {self._set_aside(scripted)}")
        shutil.rmtree(self._scripted, ignore_errors=True)
        self._originals.mkdir(exist_ok=True)
        for name, content in fresh.items():
            if name in outdated or name in scripted or name not in edited:
                _write_if_different(self.path / name, content)
            _write_if_different(self._originals / name, content)

    def restore(self) -> str:
        """Restore the original sources, and return where the edits went, or "" if there were none."""
        originals, edited = sources_in(self._originals), self.edited()
        if not edited:
            return ""
        with disk_errors_explained("saving your edits", self.path):
            note = self._set_aside(edited)
            for name in edited:
                if name in originals:
                    files.write_atomically(self.path / name, originals[name])
                else:
                    (self.path / name).unlink()
        return note

    def _set_aside(self, sources: Mapping[str, bytes]) -> str:
        candidates = (self.path / "earlier" / str(number) for number in itertools.count(1))
        target = next(candidate for candidate in candidates if not candidate.exists())
        target.mkdir(parents=True)
        for name, content in sources.items():
            files.write_atomically(target / name, content)
        return f"Your version of {', '.join(sources)} is now in `{self.shown(target)}`. {RELOAD_ADVICE}"


def _write_if_different(path: Path, content: bytes) -> None:
    """Leave an equal file untouched, because an editor that has it open would report a conflict when it saves."""
    if not path.is_file() or path.read_bytes() != content:
        files.write_atomically(path, content, durable=False)
