"""Load a learner's answer from a Python file, for a check or for a replay."""

from __future__ import annotations

import contextlib
import importlib
import importlib.util
import os
import re
import sys
from collections.abc import Collection, Iterator, Sequence
from pathlib import Path
from typing import Any

from labsupport import locations
from labsupport.checks import answer_files
from labsupport.checks.answer import Answer
from labsupport.copying.packing import EVERYWHERE
from labsupport.errors import LearnerError
from labsupport.observe.child.main import unload_files

LOADER = "<frozen loader>"
ABSENT_NAME = re.compile(r"cannot import name '(\w+)' from")


class AnswerFile:
    """A Python file that defines the answer to an exercise.

    The file is imported as a module, as the grader does, so its ``if __name__ == "__main__":`` block does not run.

    Raises:
        LearnerError: The file cannot be read, or it is not valid Python.
    """

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self.path = locations.course_file(path)
        self.source = _read(self.path)
        stem = self.path.stem
        self.module = stem if stem.isidentifier() and stem not in EVERYWHERE else "answer"
        self.files = self._read_imported_modules() | {f"{self.module}.py": self.source}

    def _read_imported_modules(self) -> dict[str, str]:
        """Find the modules that the file imports as the grader finds them, so that both run the same code."""
        names = answer_files.imported_names(self.source)
        paths: list[str] = []
        modules: dict[str, str] = {}
        # A module may import a further subfolder. The search is repeated only if that adds files to consider.
        while (found := _modules_in(self.path.parent, names)) != paths:
            paths = found
            modules = answer_files.read_needed(self.source, paths, self._read_module)
            names |= answer_files.imported_names("\n".join(modules.values()))
        return modules

    def _read_module(self, name: str) -> str | None:
        """Return the source of the module with the relative path `name`, or None if it cannot be read."""
        try:
            return importlib.util.decode_source((self.path.parent / name).read_bytes())
        except (OSError, SyntaxError, ValueError):
            return None

    def answer(self, names: Sequence[str]) -> Answer:
        """Return an `Answer` with the objects called `names`. The file runs only in the check's child processes."""
        loader = f"from {self.module} import {', '.join(names)}"
        return Answer(names, "source", loader.encode(), LOADER, files=self.files)

    def objects(self, names: Sequence[str]) -> list[Any]:
        """Import the current contents of the file into this process, and return the objects called `names`.

        Raises:
            LearnerError: The file does not define one of them.
        """
        folder = self.path.resolve().parent
        unload_files(self.files)  # The files may have been edited since an earlier import.
        for name in self.files:
            _discard_bytecode(folder / name)
        spec = importlib.util.spec_from_loader(self.module, loader=None)
        assert spec is not None
        module = importlib.util.module_from_spec(spec)
        module.__file__ = str(folder / self.path.name)
        sys.modules[self.module] = module
        with _importing_from(folder):
            exec(compile(self.source, module.__file__, "exec"), vars(module))
        absent = [name for name in names if not hasattr(module, name)]
        if absent:
            raise LearnerError(f"{self.path} does not define {', '.join(absent)}.", do="define it at the top level")
        return [getattr(module, name) for name in names]


def absent_name(answer: Answer) -> str:
    """Return a name that a finished check could not import from the learner's file, or "".

    Only running the file can tell, because it may create its names in any way.
    """
    for failure in (child.failure for child in answer.children):
        if failure and failure.kind == "ImportError" and answer.name == LOADER:
            is_own_import = any(frame.file != LOADER for frame in failure.frames)
            if not is_own_import and (match := ABSENT_NAME.match(failure.message)):
                return match[1]
    return ""


def _read(path: Path) -> str:
    """Return the text of a Python file, after checking its syntax."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise LearnerError(
            f"{path} cannot be read: {error.strerror}.",
            cause=f"the path is relative to {Path.cwd()}",
            do="pass the path of your Python file; `labsupport check LESSON --starter` creates one for a project",
        ) from None
    if path.suffix == ".ipynb":
        raise LearnerError(f"{path} is a notebook, not a Python file.", do="run the check cells in the notebook")
    if len(data) > answer_files.MAX_MODULE_BYTES:
        raise LearnerError(
            f"{path} has {len(data):,} bytes, and the grader accepts at most {answer_files.MAX_MODULE_BYTES:,}.",
            do="move some of the code into modules that the file imports",
        )
    try:
        source = importlib.util.decode_source(data)
        compile(source, str(path), "exec")
    except (SyntaxError, ValueError) as error:
        raise LearnerError(
            f"{path} is not valid Python: {error}.", do="correct the file, and save it as UTF-8"
        ) from None
    return source


def _modules_in(folder: Path, imported: Collection[str]) -> list[str]:
    """Return the relative paths of the Python files in and just below `folder`. The nearest come last.

    A subfolder counts only if it is a package: it has an ``__init__.py``, or its name is among the `imported` names.
    """
    found = []
    for pattern in ("[!.]*/*/*.py", "[!.]*/*.py", "*.py"):
        for path in sorted(folder.glob(pattern)):
            name = path.relative_to(folder).as_posix()
            top = folder / name.partition("/")[0]
            if answer_files.is_module(name) and (
                top == path or top.name in imported or (top / "__init__.py").is_file()
            ):
                found.append(name)
    return found


def _discard_bytecode(source: Path) -> None:
    """Delete a module's cached bytecode, which Python would reuse after an edit of equal size in the same second."""
    with contextlib.suppress(OSError):
        os.unlink(importlib.util.cache_from_source(str(source)))


@contextlib.contextmanager
def _importing_from(folder: Path) -> Iterator[None]:
    """Let the `with` block import the modules in `folder`."""
    sys.path.append(str(folder))
    importlib.invalidate_caches()
    try:
        yield
    finally:
        sys.path.remove(str(folder))
