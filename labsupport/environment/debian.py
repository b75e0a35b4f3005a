"""Unpack a package of Debian or Ubuntu into the user's cache, without root.

apt-get downloads the package and those of its dependencies that the machine lacks, and verifies them against the
distribution's signed lists. All of its state goes into a scratch directory. No maintainer script runs.
"""

from __future__ import annotations

import contextlib
import functools
import os
import platform
import shlex
import shutil
from pathlib import Path

from labsupport.environment import installing
from labsupport.environment.installing import StatusLine
from labsupport.environment.program_cache import InstallError, Source

# The hooks maintain system-wide caches, which only root may change.
SETTINGS = """
#clear APT::Update::Pre-Invoke;
#clear APT::Update::Post-Invoke;
#clear APT::Update::Post-Invoke-Success;
Acquire::Languages "none";
Debug::NoLocking "true";
"""


def source(package: str, command: str, version_argument: str = "--version") -> Source | None:
    """Return the source that provides `command` from `package`, or None if this machine does not use apt-get."""
    if not (package and shutil.which("apt-get") and shutil.which("dpkg-deb")):
        return None
    release: dict[str, str] = {}
    with contextlib.suppress(OSError):
        release = platform.freedesktop_os_release()
    # Machines with different systems may share a home directory.
    name = "-".join([package, release.get("ID", "linux"), release.get("VERSION_ID", "rolling"), platform.machine()])
    build = functools.partial(_build, package, command)
    is_intact = functools.partial(_runs, command, version_argument)
    return Source(f"the package {package}", name, build, is_intact, is_locked=False)


def _runs(command: str, version_argument: str, prefix: Path) -> bool:
    try:
        status, printed = installing.run([prefix / "bin" / command, version_argument], env=dict(os.environ))
    except OSError:
        return False
    return status == 0 and bool(printed.strip())


def _build(package: str, command: str, prefix: Path, scratch: Path, line: StatusLine) -> None:
    root = prefix / "root"
    root.mkdir(parents=True)
    for archive in _download(package, scratch, line):
        _run("dpkg-deb", "--extract", str(archive), str(root))
    program = shutil.which(command, path=os.pathsep.join(str(root / folder) for folder in ("usr/bin", "usr/sbin")))
    if program is None:
        raise InstallError(f"it contains no program named {command}")
    folders = [*root.glob("usr/lib/*-linux-*"), *root.glob("lib/*-linux-*"), root / "usr/lib"]
    libraries = shlex.quote(os.pathsep.join(map(str, folders)))
    launcher = prefix / "bin" / command
    launcher.parent.mkdir()
    launcher.write_text(f'#!/bin/sh\nLD_LIBRARY_PATH={libraries} exec {shlex.quote(program)} "$@"\n', "utf-8")
    launcher.chmod(0o755)


def _download(package: str, scratch: Path, line: StatusLine) -> list[Path]:
    """Download a package and its missing dependencies, and return the files."""
    for folder in ("lists/partial", "archives/partial"):
        (scratch / folder).mkdir(parents=True)
    (scratch / "apt.conf").write_text(SETTINGS, "utf-8")
    apt_get = ["apt-get", "-q", "-c", str(scratch / "apt.conf"), "-o", f"Dir::Cache={scratch}"]
    apt_get += ["-o", f"Dir::Cache::Archives={scratch}/archives", "-o", f"Dir::Log={scratch}"]
    download = ["install", "--download-only", "--reinstall", "--yes", "--no-install-recommends", package]
    line.phase("downloading")
    try:
        _run(*apt_get, *download)
    except InstallError:  # The machine's package lists are missing or outdated, and only root can update them.
        apt_get += ["-o", f"Dir::State::Lists={scratch}/lists"]
        line.phase("downloading the package lists")
        with contextlib.suppress(InstallError):  # An unrelated repository may be unreachable.
            _run(*apt_get, "update")
        line.phase("downloading")
        _run(*apt_get, *download)
    return sorted((scratch / "archives").glob("*.deb"))


def _run(*command: str) -> None:
    status, printed = installing.run(command, env={**os.environ, "LC_ALL": "C"})
    if status != 0:
        lines = printed.strip().splitlines() or ["it gave no reason"]
        reason = next((text for text in lines if text.startswith("E:")), lines[-1])
        raise InstallError(f"{command[0]} failed ({reason})")
