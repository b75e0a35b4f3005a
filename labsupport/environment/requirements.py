"""Read which packages the course needs: the version ranges in pyproject.toml, and the exact versions in the locks.

The installer uses this module before any package is installed, so `packaging` is imported only where it is needed.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Iterable
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from labsupport import locations
from labsupport.environment import toml_reader
from labsupport.errors import SetupError

if TYPE_CHECKING:
    from importlib.metadata import Distribution

BASE_LOCK = locations.PACKAGE / "environment" / "base.txt"
FULL_LOCK = locations.PACKAGE / "environment" / "everything.txt"  # This lock also includes all extras.


class Locked(NamedTuple):
    """One entry of a lock. `marker` is its environment marker or "", and `text` is the whole entry with its hashes."""

    name: str
    version: str
    marker: str
    text: str


def dependencies() -> list[str]:
    """Return the requirements that every installation of the course has."""
    return _project().get("dependencies", [])


def extras() -> dict[str, list[str]]:
    """Return the requirements of each extra in pyproject.toml."""
    return _project().get("optional-dependencies", {})


def python_minors() -> range:
    """Return the minor versions of Python 3 that the course supports."""
    [(oldest, limit)] = re.findall(r">=3\.(\d+),<3\.(\d+)", _project()["requires-python"])
    return range(int(oldest), int(limit))


def python_range() -> str:
    """Return the supported versions of Python in words, for messages."""
    minors = python_minors()
    return f"3.{minors[0]} to 3.{minors[-1]}"


def _project() -> dict[str, Any]:
    """Return the table ``[project]`` of pyproject.toml."""
    path = locations.COURSE / "pyproject.toml"
    try:
        return toml_reader.loads(path.read_text("utf-8-sig"))["project"]
    except (KeyError, ValueError) as error:
        problem = "it has no table [project]" if isinstance(error, KeyError) else error
        raise SetupError(
            f"{path} cannot be read: {problem}",
            cause="the file was edited, or a merge left conflict markers in it",
            do="correct the file, or restore it from Git or from the course's download",
        ) from None


def read_lock(path: Path) -> list[Locked]:
    """Return the entries of a lock, for all platforms and Pythons."""
    entries = re.finditer(r"^([\w.-]+)==([^\s;#]+) *(?:;([^\\#\n]*))?(?:.*\\\n)*.*", path.read_text("utf-8"), re.M)
    return [Locked(entry[1], entry[2], (entry[3] or "").strip(), entry[0]) for entry in entries]


def locked_uv() -> str:
    """Return the installer's entry in the base lock, with its hashes."""
    [requirement] = [entry.text for entry in read_lock(BASE_LOCK) if entry.name == "uv"]
    return requirement


def locked_versions() -> dict[str, str]:
    """Return the locked version of each package, including those of the extras, for this machine and this Python."""
    return {entry.name: entry.version for entry in read_lock(FULL_LOCK) if _holds(entry.marker)}


def name_of(requirement: str) -> str:
    """Return the normalized name of the package that a requirement is about."""
    return re.sub(r"[-_.]+", "-", re.split(r"[^\w.-]", requirement)[0]).lower()


def distributions(name: str | None = None) -> Iterable[Distribution]:
    """Return the installed packages, or those with one name."""
    from importlib import metadata  # The import is slow, and most processes never look at a package.

    return metadata.distributions(name=name)


def installed_version(requirement: str) -> str | None:
    """Return the version of a requirement's package in the running Python, or None if it is not installed."""
    from importlib import metadata

    try:
        return metadata.version(name_of(requirement))
    except (metadata.PackageNotFoundError, KeyError):  # An interrupted installation can leave empty metadata.
        return None


def is_met(requirement: str) -> bool:
    """Return whether the running Python has a requirement's package in a version within its range."""
    try:
        from packaging.requirements import Requirement
    except ImportError:
        return False
    version = installed_version(requirement)
    return version is not None and Requirement(requirement).specifier.contains(version, prereleases=True)


def is_usable(requirement: str) -> bool:
    """Return whether a requirement of an extra is met, or the installed package at least has the same major version.

    An extra's lower bound is only the version that the tests run with, and a project's own client is often older.
    """
    bound = re.search(r"[>~]=(\d+\.)", requirement.partition(";")[0])
    return is_met(requirement) or bool(bound and (installed_version(requirement) or "").startswith(bound[1]))


def installed_pins() -> list[str]:
    """Return a requirement for the exact version of each package in the running Python."""
    from packaging.version import InvalidVersion, Version

    versions: dict[str, Version] = {}
    for distribution in distributions():
        with contextlib.suppress(InvalidVersion, KeyError, TypeError):  # The metadata can be empty or malformed.
            versions.setdefault(name_of(distribution.name), Version(distribution.version))
    return [f"{name}=={version}" for name, version in versions.items()]


def applies(requirement: str, extra: str = "") -> bool:
    """Return whether a requirement applies to this machine and this Python, if its owner is installed with `extra`."""
    return _holds(requirement.partition(";")[2].strip(), extra)


def _holds(marker: str, extra: str = "") -> bool:
    if not marker:
        return True
    try:
        from packaging.markers import Marker
    except ImportError:
        return False  # This is not the course's Python, which its other missing packages will show.
    return Marker(marker).evaluate({"extra": extra})
