"""The lessons. Each has a folder with its exercises as data (`lesson.py`) and a module for each exercise's check.

An instructor's own lessons become part of this package through `catalogue.add_lessons`. That function also sets the
environment variable below, so that the processes which run checks and answers find the same lessons.
"""

import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader

EXTRA_CHECKS_VARIABLE = "LAB_EXTRA_CHECKS"


class _InstructorsModules:
    """An import hook with which a failed ``assert`` in an instructor's check fails the answer."""

    def find_spec(self, name: str, path: Sequence[str] | None, target: object = None) -> ModuleSpec | None:
        folder = os.environ.get(EXTRA_CHECKS_VARIABLE)
        if not folder or not name.startswith(f"{__name__}."):
            return None
        spec = PathFinder.find_spec(name, path)
        if not (spec and isinstance(spec.loader, SourceFileLoader) and spec.loader.path.startswith(folder + os.sep)):
            return None
        from labsupport.checks.assertions import RewritingLoader

        spec.loader = RewritingLoader(name, spec.loader.path)
        return spec


sys.meta_path.insert(0, _InstructorsModules())
if os.environ.get(EXTRA_CHECKS_VARIABLE):
    __path__.append(os.environ[EXTRA_CHECKS_VARIABLE])
