"""Write the files in .venv through which a shell, an editor's kernel and a plain ``jupyter lab`` find the course.

In an environment that pip has filled, the server extension comes from the wheel instead; see pyproject.toml.
"""

from __future__ import annotations

import contextlib
from pathlib import Path

from labsupport.environment import kernel_startup
from labsupport.files import locked, write_atomically

SERVER_EXTENSION = Path(__file__).parent / "jupyter" / "jupyter_labsupport.py"
SERVER_CONFIG = SERVER_EXTENSION.with_suffix(".json")
SERVER_CONFIG_FOLDER = "etc/jupyter/jupyter_server_config.d"
# `activate` names the folder in which it was created. With these lines, bash and zsh use the one in which it is now.
LOCATE_ITSELF = b"""
_lab_venv="$(dirname -- "${BASH_SOURCE:-$0}")/.."
if [ -n "${BASH_VERSION-}${ZSH_VERSION-}" ] && [ -f "$_lab_venv/pyvenv.cfg" ]; then
    VIRTUAL_ENV="$(CDPATH= cd -- "$_lab_venv" >/dev/null && pwd)"
fi
unset _lab_venv
"""
SAVE_PATH = b'\n_OLD_VIRTUAL_PATH="$PATH"\n'  # In `activate`, this line comes just before the change of PATH.


def install(venv: Path, site_packages: Path) -> None:
    """Add or renew the files. Do nothing if the environment is read-only."""
    folders = {
        kernel_startup.SCRIPT: venv / "etc" / "ipython" / "startup",
        SERVER_EXTENSION: site_packages,
        SERVER_CONFIG: venv / SERVER_CONFIG_FOLDER,
    }
    with contextlib.suppress(OSError):
        for source, folder in folders.items():
            content = source.read_bytes()
            copy = folder / source.name
            if not copy.exists() or copy.read_bytes() != content:
                folder.mkdir(parents=True, exist_ok=True)
                with locked(folder):
                    write_atomically(copy, content)
        _make_movable(venv / "bin" / "activate")


def _make_movable(activate: Path) -> None:
    script = activate.read_bytes()
    if SAVE_PATH in script and LOCATE_ITSELF not in script:
        with locked(activate.parent):
            write_atomically(activate, script.replace(SAVE_PATH, LOCATE_ITSELF + SAVE_PATH))
