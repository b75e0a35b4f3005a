"""Find or download a Python that the course supports, if the one that started the command is not.

``requires-python`` in pyproject.toml is the only statement of the supported versions. Every Python from 3.9 on runs
this module and those that it and `labsupport.cli` import, so they must use nothing that 3.9 lacks.
"""

from __future__ import annotations

import os
import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

from labsupport import locations
from labsupport.environment import installing, program_cache, requirements, uv_settings
from labsupport.environment.failures import summary
from labsupport.environment.program_cache import InstallError, Source
from labsupport.errors import SetupError

PREFERRED_MINOR = 14  # Every locked package that has wheels has one for this version.
PREFERRED = f"3.{PREFERRED_MINOR}"
PROBE_TIMEOUT_S = 60.0
_PROBE = "import sys; print(sys.implementation.name, '%d.%d' % sys.version_info[:2] + sys.abiflags)"


def is_supported() -> bool:
    """Return whether the course supports the running Python."""
    return _is_supported(sys.implementation.name, _running_version())


def works(python: Path | str, *modules: str) -> bool:
    """Return whether `python` starts, is supported, and has some optional modules of the standard library."""
    program = "".join(f"import {module}; " for module in modules) + _PROBE
    words = _output_of(str(python), "-I", "-S", "-c", program).split()
    return len(words) >= 2 and _is_supported(*words[-2:])


def provide() -> str:
    """Return the path of a supported Python from PATH, or else of one that uv has downloaded. Print which it is.

    Raises:
        SetupError: There is none, and the download failed.
    """
    python = _on_path(_best_first())
    chosen = python or f"Python {PREFERRED}, which uv downloads once"
    print(f"The course does not support {_running_name()}, so it uses {chosen}.", file=sys.stderr, flush=True)
    try:
        return python or _downloaded()
    except InstallError as error:
        raise SetupError(
            f"The course needs Python {requirements.python_range()}. None is on PATH, and the download of one failed.",
            cause=summary(str(error)),
            do=installing.advice_if_killed(str(error)) or _remedy(),
        ) from error


def preferred() -> str:
    """Return the path of the preferred version of Python from PATH, or else of one that uv has downloaded.

    Raises:
        InstallError: It is not on PATH, and the download failed.
    """
    return _on_path([PREFERRED]) or _downloaded()


def _is_supported(implementation: str, version: str) -> bool:
    """Judge a version such as "3.13". Some locked packages have no wheel for a free-threaded build, "3.13t"."""
    found = re.fullmatch(r"3\.(\d+)d?", version)
    return implementation == "cpython" and found is not None and int(found[1]) in requirements.python_minors()


def _running_version() -> str:
    return f"{sys.version_info[0]}.{sys.version_info[1]}{sys.abiflags}"


def _running_name() -> str:
    return f"{platform.python_implementation().replace('CPython', 'Python')} {_running_version()}"


def _best_first() -> list[str]:
    """Return the supported versions, beginning with the preferred one."""
    minors = sorted(requirements.python_minors(), key=lambda minor: abs(minor - PREFERRED_MINOR))
    return [f"3.{minor}" for minor in minors]


def _on_path(versions: Sequence[str]) -> str:
    """Return the first working Python of these versions, or "". The first of a name can be an inactive shim."""
    for version in versions:
        for folder in os.get_exec_path():
            file = shutil.which(f"python{version}", path=folder)
            # A Python that was built by hand often lacks one of these modules.
            if file and works(file, "sqlite3", "ssl", "venv"):
                return os.path.abspath(file)
    return ""


def _output_of(*command: str) -> str:
    """Return what a command prints, or "" if it fails."""
    try:
        return subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, timeout=PROBE_TIMEOUT_S, check=True
        ).stdout.decode("utf-8", "replace")
    except (OSError, subprocess.SubprocessError):
        return ""


def _downloaded() -> str:
    """Return the path of the Python in the user's cache. Download it if it is absent or does not start."""
    name = f"python-{PREFERRED}-{sys.platform}-{platform.machine()}"
    source = Source("uv", name, _download, lambda prefix: works(_python_in(prefix)))
    program_cache.forget_if_damaged(source)
    program_cache.install(source, f"Python {PREFERRED}", _verify)
    return _python_in(source.prefix)


def _download(prefix: Path, scratch: Path, line: installing.StatusLine) -> None:
    from labsupport.environment import uv_download  # Its imports are slow, and few commands get this far.

    line.phase("downloading the installer")
    uv = uv_download.download(requirements.locked_uv(), scratch)
    line.phase("downloading")
    options = ["--no-bin", "--no-cache", "--reinstall", "--install-dir", str(prefix)]
    with uv_settings.environment() as variables:
        status, printed = installing.run([uv, "python", "install", *options, PREFERRED], env=variables)
    if status != 0:
        raise InstallError(printed)


def _python_in(prefix: Path) -> str:
    """Return the real path of the interpreter that uv has installed in `prefix`, or "" if there is none."""
    return next(map(os.path.realpath, prefix.glob(f"cpython-*/bin/python{PREFERRED}")), "")


def _verify(prefix: Path) -> str:
    if not works(_python_in(prefix)):
        raise InstallError("the downloaded Python does not run on this machine")
    return PREFERRED


def _remedy() -> str:
    """Return how to get a supported Python with the tools that this machine has."""
    if command := _install_command():
        return f"run `{command}`, then run the command again"
    if sys.platform == "darwin":
        return f"install Python {PREFERRED} from https://www.python.org/downloads/, then run the command again"
    return (
        "run the command again once the download can work (UV_PYTHON_INSTALL_MIRROR selects a mirror), or run "
        f"`docker compose up lab` in {locations.COURSE}"
    )


def _install_command() -> str:
    version = PREFERRED
    if sys.platform == "darwin" and shutil.which("brew"):
        return f"brew install python@{version}"
    for conda in filter(shutil.which, ("conda", "mamba", "micromamba")):
        return f"{conda} create -n course -c conda-forge python={version} && {conda} activate course"
    offered = _output_of("apt-cache", "pkgnames", "python3.").split()
    for package in (f"python{each}" for each in _best_first()):
        if package in offered:
            return f"sudo apt-get install {package}"
    if shutil.which("dnf"):
        return "sudo dnf install python3.12"  # Fedora and Red Hat Enterprise Linux both have this version.
    return ""
