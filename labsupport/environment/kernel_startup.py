"""Make the course's kernels import labsupport before their first cell, without changing the user's configuration.

The import makes the stop button end an ``await`` (`processes.stop_button`), adds advice to a fresh kernel's `NameError`
(`notebook.error_advice`), and asks for a restart after protoc has changed a module (`notebook.stale_protobuf`). A plain
``jupyter lab`` gets the same kernels from the server extension `jupyter.jupyter_labsupport`.

IPython runs the file that PYTHONSTARTUP names, and the files in ``etc/ipython/startup`` of its Python environment.
`lab` uses the variable, which works in any installation. The course's own .venv also gets the file, for the kernels
that an editor such as VS Code starts; see `venv_hooks`.
"""

from __future__ import annotations

from collections.abc import MutableMapping
from pathlib import Path

SCRIPT = Path(__file__).parent / "jupyter" / "labsupport_startup.py"


def add_to_variables(environment: MutableMapping[str, str]) -> None:
    """Make the kernels that inherit these environment variables run the script, and then the user's own one."""
    own = environment.get("PYTHONSTARTUP", "")
    if Path(own).name != SCRIPT.name:
        environment["LAB_USER_PYTHONSTARTUP"] = own
    environment["PYTHONSTARTUP"] = str(SCRIPT)
