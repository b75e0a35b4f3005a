"""Install hooks in a library when the program imports it, without importing it for the program."""

from __future__ import annotations

import contextlib
import importlib.abc
import sys
from collections.abc import Callable, Iterator
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

from labsupport.observe.patching import wrapping


@contextlib.contextmanager
def once_imported(name: str, hooks: Callable[[Any], contextlib.AbstractContextManager[None]]) -> Iterator[None]:
    """Enter `hooks(module)` as soon as the module has been imported, and leave it when the block ends."""

    def execute(original: Callable[[ModuleType], None], module: ModuleType) -> None:
        original(module)
        if module.__name__ == name:  # A loader may serve several modules.
            undo.enter_context(hooks(module))

    class Finder(importlib.abc.MetaPathFinder):
        def find_spec(self, fullname: str, path: Any = None, target: ModuleType | None = None) -> ModuleSpec | None:
            for finder in sys.meta_path[sys.meta_path.index(self) + 1 :] if fullname == name else ():
                if spec := finder.find_spec(fullname, path, target):
                    if spec.loader:
                        undo.enter_context(wrapping(spec.loader, "exec_module", execute))
                    return spec
            return None

    with contextlib.ExitStack() as undo:
        if module := sys.modules.get(name):
            undo.enter_context(hooks(module))
        else:
            finder = Finder()
            sys.meta_path.insert(0, finder)
            undo.callback(sys.meta_path.remove, finder)
        yield
