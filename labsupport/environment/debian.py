"""Unpack a package of Debian or Ubuntu into the user's cache, without root.

apt-get downloads the package and those of its dependencies that the machine lacks, and verifies them against the
distribution's signed lists. All of its state goes into a scratch directory. No maintainer script runs.
"""

from __future__ import annotations

import contextlib
import functools
import hashlib
import json
import math
import os
import platform
import re
import shlex
import shutil
from collections.abc import Sequence
from pathlib import Path

from labsupport.environment import downloads, installing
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
UNREACHABLE = "Connection failed|timed out|Could not connect|Unable to connect"
NOT_LISTED = "Unable to locate package|has no installation candidate"
RABBITMQ = "rabbitmq-server"
# Erlang loads its libraries from one directory, so the parts that the machine already has must be unpacked too.
INSTALLED_ERLANG = "?and(?installed,?name(^erlang-))"
CHECKSUMS = "checksums.json"


def source(package: str, command: str, version_argument: str = "--version") -> Source | None:
    """Return the source that provides `command` from `package`, or None if this machine does not use apt-get."""
    if not (package and shutil.which("apt-get") and shutil.which("dpkg-deb")):
        return None
    release: dict[str, str] = {}
    with contextlib.suppress(OSError):
        release = platform.freedesktop_os_release()
    # Machines with different systems may share a home directory.
    name = "-".join([package, release.get("ID", "linux"), release.get("VERSION_ID", "rolling"), platform.machine()])
    title = f"the package {package}"
    if package == RABBITMQ:
        return Source(title, name, _build_rabbitmq, _has_its_checksums, is_locked=False)
    build = functools.partial(_build, package, command)
    is_intact = functools.partial(_runs, command, version_argument)
    return Source(title, name, build, is_intact, is_locked=False)


def _runs(command: str, version_argument: str, prefix: Path) -> bool:
    try:
        status, printed = installing.run([prefix / "bin" / command, version_argument], env=dict(os.environ))
    except OSError:
        return False
    return status == 0 and bool(printed.strip())


def _build(package: str, command: str, prefix: Path, scratch: Path, line: StatusLine) -> None:
    root = _unpack([package], prefix, scratch, line)
    program = shutil.which(command, path=os.pathsep.join(str(root / folder) for folder in ("usr/bin", "usr/sbin")))
    if program is None:
        raise InstallError(f"it contains no program named {command}")
    folders = [*root.glob("usr/lib/*-linux-*"), *root.glob("lib/*-linux-*"), root / "usr/lib"]
    libraries = shlex.quote(os.pathsep.join(map(str, folders)))
    launcher = prefix / "bin" / command
    launcher.parent.mkdir()
    launcher.write_text(f'#!/bin/sh\nLD_LIBRARY_PATH={libraries} exec {shlex.quote(program)} "$@"\n', "utf-8")
    launcher.chmod(0o755)


def _build_rabbitmq(prefix: Path, scratch: Path, line: StatusLine) -> None:
    """Unpack RabbitMQ and Erlang, and link their scripts into `bin`, as conda-forge does.

    The scripts work only if root installs them. The course merely follows the links to find the real programs.
    """
    root = _unpack([RABBITMQ, INSTALLED_ERLANG], prefix, scratch, line)
    server = root / "usr/lib/rabbitmq/bin" / RABBITMQ
    if not server.exists():
        raise InstallError(f"it contains no program named {RABBITMQ}")
    (prefix / "bin").mkdir()
    for script in (server, root / "usr/lib/erlang/bin/erl"):
        (prefix / "bin" / script.name).symlink_to(".." / script.relative_to(prefix))
    files = [file for file in root.rglob("*") if file.is_file() and not file.is_symlink()]
    checksums = {str(file.relative_to(prefix)): hashlib.sha256(file.read_bytes()).hexdigest() for file in files}
    (prefix / CHECKSUMS).write_text(json.dumps(checksums), "utf-8")


def _has_its_checksums(prefix: Path) -> bool:
    try:
        checksums = json.loads((prefix / CHECKSUMS).read_bytes())
    except (OSError, ValueError):
        return False
    return not downloads.missing([downloads.LockedFile(*entry) for entry in checksums.items()], prefix)


def _unpack(packages: Sequence[str], prefix: Path, scratch: Path, line: StatusLine) -> Path:
    """Unpack packages and their missing dependencies, and return the directory that stands for "/"."""
    root = prefix / "root"
    root.mkdir(parents=True)
    archives = _download(packages, scratch, line)
    line.phase("unpacking")
    for archive in archives:
        _run("dpkg-deb", "--extract", str(archive), str(root))
    return root


def _download(packages: Sequence[str], scratch: Path, line: StatusLine) -> list[Path]:
    """Download packages and their missing dependencies, and return the files."""
    for folder in ("lists/partial", "archives/partial"):
        (scratch / folder).mkdir(parents=True)
    (scratch / "apt.conf").write_text(SETTINGS, "utf-8")
    apt_get = ["apt-get", "-q", "-c", str(scratch / "apt.conf"), "-o", f"Dir::Cache={scratch}"]
    apt_get += ["-o", f"Dir::Cache::Archives={scratch}/archives", "-o", f"Dir::Log={scratch}"]
    if silence_s := downloads.max_silence_s():
        apt_get += ["-o", "Acquire::Retries=0", "-o", f"Acquire::http::Timeout={math.ceil(silence_s)}"]
    download = ["install", "--download-only", "--reinstall", "--yes", "--no-install-recommends", *packages]
    line.phase("downloading")
    try:
        _run(*apt_get, *download)
    except InstallError as error:
        if re.search(UNREACHABLE, str(error)):
            raise
        # The machine's package lists are missing or outdated, and only root can update them.
        apt_get += ["-o", f"Dir::State::Lists={scratch}/lists"]
        line.phase("downloading the package lists")
        try:
            # Without this option, a list that cannot be fetched is only a warning.
            _run(*apt_get, "-o", "APT::Update::Error-Mode=any", "update")
            missing_list = None
        except InstallError as update_error:  # Its repository may be unrelated, so the download decides.
            missing_list = update_error
        line.phase("downloading")
        try:
            _run(*apt_get, *download)
        except InstallError as second_error:
            # apt cannot locate a package whose list it could not fetch, nor one that this system does not offer.
            if missing_list and re.search(NOT_LISTED, str(second_error)):
                raise InstallError(f"{missing_list}, and then {second_error}") from None
            raise
    return sorted((scratch / "archives").glob("*.deb"))


def _run(*command: str) -> None:
    status, printed = installing.run(command, env={**os.environ, "LC_ALL": "C"})
    if status != 0:
        lines = printed.strip().splitlines() or ["it gave no reason"]
        reason = next((text for text in lines if text.startswith("E:")), lines[-1])
        raise InstallError(f"{command[0]} failed ({reason})")
