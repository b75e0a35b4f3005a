"""Tell the learner to restart the kernel when `protoc` has changed a module that is already imported.

Importing the module again has no effect, and reloading it fails, because protobuf rejects a second version of a file.
"""

from __future__ import annotations

import contextlib
import sys
from pathlib import Path
from typing import Any

from labsupport.kernel import hooks


def install(shell: Any) -> None:
    """Make an IPython kernel compare the generated modules before and after each cell that mentions `protoc`."""
    imported: dict[str, bytes] = {}

    def remember(info: Any) -> None:
        for name, source in _generated_sources(info).items():
            imported.setdefault(name, source)

    def advise(result: Any) -> None:
        for name, source in _generated_sources(getattr(result, "info", None)).items():
            if imported.setdefault(name, source) != source:
                print(
                    f"`{name}` has changed, but this kernel still uses the version that it imported earlier.\n"
                    "Likely cause: you edited its .proto file, and a process can load only one version of it.\n"
                    "What to do: restart the kernel, and run the cells of this sitting again.",
                    file=sys.stderr,
                    flush=True,
                )

    hooks.add(shell, hooks.BeforeCell.GENERATED_MODULES, remember)
    hooks.add(shell, hooks.AfterCell.GENERATED_MODULES, advise)


def _generated_sources(info: Any) -> dict[str, bytes]:
    """Return the current file of each imported `_pb2` module, or nothing if the cell does not mention `protoc`."""
    sources = {}
    if "protoc" in getattr(info, "raw_cell", ""):
        for name, module in sys.modules.copy().items():
            if name.endswith("_pb2") and (path := getattr(module, "__file__", None)):
                with contextlib.suppress(OSError):
                    sources[name] = Path(path).read_bytes()
    return sources
