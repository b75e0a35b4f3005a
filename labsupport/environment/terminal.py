"""Keep the course's Python and tools first on the PATH of JupyterLab's terminals.

Inheriting PATH is not enough: Debian's /etc/profile replaces it, and conda, pyenv and Homebrew put their own programs
first. The shell therefore gets a startup file that restores the course's folders after the user's files have run.
"""

from __future__ import annotations

import os
import sysconfig
from pathlib import Path
from typing import Any

from labsupport.processes import tool_launchers

STARTUP_FILES = Path(__file__).parent / "jupyter" / "terminal"


def configure(server: Any, lessons: Path) -> None:
    """Offer the tools in a Jupyter server's kernels and terminals, and open terminals beside the lessons."""
    launchers = tool_launchers.add_to_path()

    def change_shell() -> None:
        if manager := server.web_app.settings.get("terminal_manager"):
            manager.term_settings.setdefault("cwd", str(lessons))  # The File menu's command names no folder.
            if launchers:
                manager.shell_command = shell_command(manager.shell_command, launchers)

    server.io_loop.add_callback(change_shell)  # The terminals' extension may not have been loaded yet.


def shell_command(command: list[str], launchers: Path) -> list[str]:
    """Add the startup file to a shell's command. An unknown shell, or one with other options, only inherits PATH."""
    shell, *options = command
    if options not in ([], ["-l"], ["--login"]):
        return command
    first_folders = [str(launchers), sysconfig.get_path("scripts")]
    variables = {"LAB_TERMINAL_PATH": os.pathsep.join(first_folders)}
    name = Path(shell).name
    if name == "bash":
        variables["LAB_LOGIN_SHELL"] = "1" if options else ""  # A real login shell would ignore --rcfile.
        options = ["--rcfile", _copy("bashrc", launchers)]
    elif name == "zsh":
        _copy("zshenv", launchers)
        variables |= {"LAB_USER_ZDOTDIR": os.environ.get("ZDOTDIR", ""), "ZDOTDIR": str(launchers)}
    elif name in ("sh", "dash"):
        own_file = os.environ.get("LAB_USER_ENV", os.environ.get("ENV", ""))
        variables |= {"LAB_USER_ENV": own_file, "ENV": _copy("shrc", launchers)}
    else:
        return command
    return ["/usr/bin/env", *(f"{variable}={value}" for variable, value in variables.items()), shell, *options]


def _copy(name: str, launchers: Path) -> str:
    """Return a copy of a startup file, without the line endings of a Windows clone, which no shell accepts."""
    copy = launchers / f".{name}"
    copy.write_text((STARTUP_FILES / name).read_text("utf-8"), "utf-8")
    return str(copy)
