"""Install programs from conda-forge into the user's cache.

`conda_forge.txt` lists the exact packages of each program with their checksums. This module downloads and verifies
them, and then has micromamba, mamba or conda install the local files. No dependencies are resolved, so neither the
user's conda settings nor another channel can change the result.
"""

from __future__ import annotations

import functools
import hashlib
import json
import os
import platform
import re
import shutil
import sys
import tarfile
from collections.abc import Sequence
from pathlib import Path

from labsupport.environment import downloads, installing, program_cache
from labsupport.environment.downloads import LockedFile
from labsupport.environment.installing import StatusLine
from labsupport.environment.program_cache import InstallError, Source

CHANNEL = "https://conda.anaconda.org/conda-forge"
MIRROR_VARIABLE = "LAB_CONDA_FORGE_URL"
LOCK = Path(__file__).with_name("conda_forge.txt")
INSTALLERS = ("micromamba", "mamba", "conda")


def subdirectory() -> str:
    """Return conda's name for this platform, such as "linux-64"."""
    system = "osx" if sys.platform == "darwin" else sys.platform
    return f"{system}-{platform.machine().replace('x86_64', '64')}"


def locked_packages(program: str) -> list[LockedFile]:
    """Return a program's packages for this platform, or an empty list if the lock has none."""
    packages = downloads.read_lock(LOCK, program)
    native = [package for package in packages if package.path.startswith(f"{subdirectory()}/")]
    # A package in "noarch" holds data for every platform, and is of no use without the program itself.
    portable = [package for package in packages if package.path.startswith("noarch/")]
    return [*native, *portable] if native else []


def source(program: str) -> Source | None:
    """Return the source that installs a program of the lock, or None if it is not locked for this platform."""
    packages = locked_packages(program)
    if not packages:
        return None
    digest = hashlib.sha256("".join(package.sha256 for package in packages).encode()).hexdigest()
    build = functools.partial(_build, packages)
    return Source("conda-forge", f"{program}-conda-{digest[:8]}", build, _is_intact, mirror_variable=MIRROR_VARIABLE)


def relocate(prefix: Path, target: Path, programs: Sequence[str]) -> None:
    """Reproduce the installation `prefix` at `target`, so that `programs` run there without access to the original.

    The files are hard links where possible. A conda program contains its installation's path, followed by null bytes
    that leave room for a longer one. The programs are therefore copied, with that path replaced.

    Raises:
        InstallError: The path of `target` is too long.
    """
    old_path = os.fsencode(prefix)

    def link_or_copy(file: str, destination: str) -> None:
        try:
            os.link(file, destination)
        except OSError:  # The two directories are on different file systems.
            shutil.copy2(file, destination)

    def with_new_path(found: re.Match[bytes]) -> bytes:
        string = found[0].rstrip(b"\0").replace(old_path, os.fsencode(target))
        if len(string) >= len(found[0]):
            raise InstallError(f"the path {target} is too long")
        return string.ljust(len(found[0]), b"\0")

    shutil.copytree(prefix, target, symlinks=True, copy_function=link_or_copy)
    for name in programs:
        program = target / "bin" / name
        content = re.sub(re.escape(old_path) + rb"[^\0]*\0+", with_new_path, program.read_bytes())
        program.unlink()  # Writing through the hard link would change the original.
        program.write_bytes(content)
        program.chmod(0o755)


def _build(packages: Sequence[LockedFile], prefix: Path, scratch: Path, line: StatusLine) -> None:
    channel = program_cache.downloads_of(prefix)
    files = _download(packages, channel, line)
    explicit = scratch / "explicit.txt"
    explicit.write_text("\n".join(["@EXPLICIT", *(file.as_uri() for file in files), ""]), "utf-8")
    installer = next(filter(None, map(shutil.which, INSTALLERS)), None)
    if installer is not None:
        try:
            _create(installer, prefix, explicit, line)
            return
        except (InstallError, OSError):  # An outdated or broken installer on PATH must not block the course.
            shutil.rmtree(prefix, ignore_errors=True)
    _create(_download_micromamba(scratch, line), prefix, explicit, line)


def _create(installer: str, prefix: Path, explicit: Path, line: StatusLine) -> None:
    """Install the files listed in `explicit`, keeping the installer's own records in the same scratch directory."""
    line.phase("unpacking")
    scratch = explicit.parent
    variables = {name: value for name, value in os.environ.items() if not name.startswith(("CONDA", "MAMBA", "XDG_"))}
    variables["HOME"] = str(scratch)
    variables["MAMBA_ROOT_PREFIX"] = str(scratch / "root")
    variables["CONDA_PKGS_DIRS"] = str(scratch / "packages")
    command = [installer, "create", "--yes", "--quiet", "--offline", "--prefix", str(prefix), "--file", str(explicit)]

    def start_afresh() -> None:
        for folder in (prefix, scratch / "packages"):
            shutil.rmtree(folder, ignore_errors=True)

    status, printed = installing.run(command, env=variables, before_retry=start_afresh)
    if status != 0:
        last_lines = " ".join(printed.strip().splitlines()[-3:])
        raise InstallError(f"{Path(installer).name} exited with status {status}: {last_lines}")


def _download_micromamba(scratch: Path, line: StatusLine) -> str:
    [package] = _download(locked_packages("micromamba"), scratch / "channel", line)
    program = scratch / "micromamba"
    # Looking the program up by its name would decompress the whole archive, and then again up to the program.
    with tarfile.open(package) as archive:
        member = archive.extractfile(next(each for each in archive if each.name == "bin/micromamba"))
        assert member is not None  # The checksum has identified the archive.
        program.write_bytes(member.read())
    program.chmod(0o755)
    return str(program)


def _download(packages: Sequence[LockedFile], folder: Path, line: StatusLine) -> list[Path]:
    downloads.save(os.environ.get(MIRROR_VARIABLE) or CHANNEL, packages, folder, line)
    return [folder / package.path for package in packages]


def _is_intact(prefix: Path) -> bool:
    """Compare an installation's files with the checksums that its installer recorded."""
    try:
        records = [json.loads(record.read_bytes()) for record in prefix.glob("conda-meta/*.json")]
    except (OSError, ValueError):
        return False
    files = [
        LockedFile(entry["_path"], entry["sha256_in_prefix"])
        for record in records
        for entry in record.get("paths_data", {}).get("paths", [])
        if entry.get("path_type") == "hardlink" and entry.get("sha256_in_prefix")
    ]
    return bool(records) and not downloads.missing(files, prefix)
