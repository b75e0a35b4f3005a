"""Find an acceptable version of a server program, or install one. A `Pin` lists the program's versions and sources.

The search order is:

1. a program on PATH, if the pin accepts and recommends its version;
2. a program that was installed into the user's cache, from the distribution's packages or from conda-forge;
3. a program in a Python wheel that comes with the course, if the cache's sources fail or this platform has none;
4. a fallback: an outdated but accepted program on PATH, or a wheel that is installed only as a last resort.

`Pin.find` only searches. `Pin.install_program` runs at a system's first use. It tries the cache, which needs no root
and leaves the machine unchanged, then apt-get or brew, and then the last-resort wheel. Systems written in Java come
from Maven Central instead (see `jvm`). docs/servers.md has the user's view.
"""

from __future__ import annotations

import contextlib
import enum
import functools
import os
import re
import subprocess
import sysconfig
from collections.abc import Callable
from dataclasses import dataclass
from importlib import metadata
from pathlib import Path
from typing import NamedTuple

from labsupport import environment, locations
from labsupport.environment import frozen, installing, optional_download, packages, program_cache, programs
from labsupport.environment.program_cache import InstallError, Source, or_mirror
from labsupport.errors import SetupError
from labsupport.formats import version_numbers
from labsupport.processes import private_network

VERSION_TIMEOUT_S = 60
MAX_WAIT_WITH_WHEEL_S = 30.0  # A start waits this long for a download if it could use a wheel instead.
FETCH = "labsupport fetch" if locations.INSTALLED else "python3 -m labsupport fetch"


class Origin(enum.Enum):
    """A package repository from which a program can be installed without root privileges."""

    DISTRIBUTION = enum.auto()  # The program comes from the Linux distribution's package that `Pin.apt` names.
    CONDA_FORGE = enum.auto()  # The program comes from the conda-forge packages listed in environment/conda_forge.txt.


class ProgramMissing(SetupError):
    """A system's program is not on this machine, and could not be installed."""


class FoundProgram(NamedTuple):
    """A program's path, its version and its origin, such as "PATH", "conda-forge" or "Maven Central"."""

    path: str
    version: str
    source: str


class Defect(NamedTuple):
    """An inclusive range of program versions that the course refuses because of a known bug.

    `problem` describes the bug, as a phrase that completes the sentence "It ...".
    """

    first: str
    last: str
    problem: str


def version_told(file: str) -> str:
    """Return the version that a program prints for --version, or "" if it prints none."""
    try:
        shown = subprocess.run(
            [file, "--version"], capture_output=True, text=True, timeout=VERSION_TIMEOUT_S, check=False
        )
    except (OSError, subprocess.TimeoutExpired):
        return ""
    # Status 127 means that a shared library is missing. Any version number in the error message belongs to that
    # library, not to the program.
    if shown.returncode == 127:
        return ""
    match = re.search(r"\d+\.\d+(\.\d+)?", shown.stdout + shown.stderr)
    return match.group() if match else ""


@dataclass(frozen=True)
class Pin(programs.SystemPackage):
    """The description of a server program: which versions the course accepts, and where to get the program.

    Args:
        version: The version that the course is written for. It replaces "{version}" in `wheel` and `image`.
        minimum: The oldest accepted version.
        recommended: An accepted version below this one is used only if no newer one can be installed.
        defects: The versions that are refused although they are not too old.
        version_of: A function that returns the version of a program, given its path.
        cached_from: The origins from which the program can be installed into the user's cache, best first.
        wheel: The requirement of a wheel that contains the program.
        wheel_file: The end of the program's path in that wheel.
        fallback_extra: The extra that holds `wheel`, if the wheel is a last resort and does not come with the course.
        extra: The extra of pyproject.toml that holds the system's clients. It is installed at first use.
        image: The container image and its tag, as in docker-compose.yml. It is newer than `version` if Debian and
            conda-forge have no maintained release.
        lessons: The lessons that need the system.
        note: A remark that `labsupport doctor` shows if the program's name differs from the system's.
        conda: The program's name in environment/conda_forge.txt, if that is not `system`.
    """

    version: str
    minimum: str = ""
    recommended: str = ""
    defects: tuple[Defect, ...] = ()
    version_of: Callable[[str], str] = version_told
    cached_from: tuple[Origin, ...] = ()
    wheel: str = ""
    wheel_file: str = ""
    fallback_extra: str = ""
    extra: str = ""
    image: str = ""
    lessons: tuple[str, ...] = ()
    note: str = ""
    conda: str = ""

    def __post_init__(self) -> None:
        for name in ("wheel", "image"):
            object.__setattr__(self, name, getattr(self, name).replace("{version}", self.version))

    @property
    def system(self) -> str:
        """The system's lowercase name, as used in node names, directories, docker-compose.yml and `labsupport up`."""
        return self.title.lower()

    @property
    def variable(self) -> str:
        """The environment variable that can hold the addresses of an external server."""
        return f"LAB_{self.title.upper()}_URL"

    @property
    def comes_with_course(self) -> bool:
        """Whether the course always installs a wheel that contains the program, by itself or with `extra`."""
        return bool(self.wheel) and not self.fallback_extra

    def addresses(self) -> list[str]:
        """Return the server addresses in this system's `LAB_*_URL` environment variable, or [] if there are none."""
        named = os.environ.get(self.variable, "") if self.image else ""
        return [address.strip() for address in named.split(",") if address.strip()]

    def bring(self) -> None:
        """Install the Python packages that this system needs, unless they were installed with the course.

        Raises:
            SetupError: They cannot be installed.
        """
        if self.extra:
            _add(self.extra)

    def require_clients(self) -> None:
        """Raise a `SetupError` that names the client packages if they are missing because a test started the server."""
        if frozen.is_frozen():
            self.bring()

    def objection(self, version: str) -> str:
        """Return the reason why the course refuses `version` of the program, or "" if that version is accepted."""
        if version_numbers(version) < version_numbers(self.minimum):
            return f"is version {version or 'unknown'}, but the course needs {self.minimum} or newer"
        for defect in self.defects:
            if version_numbers(defect.first) <= version_numbers(version) <= version_numbers(defect.last):
                return f"is version {version}, which {defect.problem}"
        return ""

    def sources(self) -> list[Source]:
        """Return the places from which this machine can install the program without root, best first."""
        if not self.cached_from:
            return []
        # These modules are slow to import, and most services start without needing them.
        from labsupport.environment import conda_forge, debian

        available = {
            Origin.DISTRIBUTION: debian.source(self.apt, self.commands[0]),
            Origin.CONDA_FORGE: conda_forge.source(self.conda or self.system),
        }
        return [source for origin in self.cached_from if (source := available[origin]) is not None]

    def installs_without_root(self) -> bool:
        """Return whether `install_program` has a way to install the program for an ordinary user."""
        return bool(self.fallback_extra or self.sources())

    def find(self) -> FoundProgram:
        """Return the most suitable version of the program that is already installed on this machine.

        Raises:
            ProgramMissing: There is none. The error contains the command that installs it.
        """
        found = _preferred(self) or _fallback(self)
        if found is None:
            raise _not_installed(self)
        return found

    def needs_download(self) -> bool:
        """Return whether starting this service would first try to download its program."""
        if found := _preferred(self):
            return any(map(optional_download.is_worth_trying, self._better_than(found)))
        if self.comes_with_course:
            sources = self.sources()
            if _from_wheel(self):
                sources = list(filter(optional_download.is_worth_trying, sources))
            return any(not self._unsuitable(source) for source in sources)
        if found := _fallback(self):
            return any(map(optional_download.is_worth_trying, self._better_than(found)))
        return self.installs_without_root() or self._suits_system_installer()

    def _suits_system_installer(self) -> bool:
        """Return whether apt-get or brew could provide the program. They never replace a version that is on PATH."""
        if self.comes_with_course or _on_path(self) or not programs.can_install(self):
            return False
        offered = _offered_by_apt(self)
        return not (offered and self.objection(offered))

    def install_program(self, *, retry: bool = False) -> None:
        """Install the program unless the machine has a recommended version.

        If only a fallback, such as an outdated version, is available afterward, print a notice.

        Args:
            retry: Whether to try the better sources again, with all their retries, even though there is a fallback.

        Raises:
            ProgramMissing: Every source has failed, and there is no fallback.
        """
        found = _preferred(self)
        if found and not any(retry or optional_download.is_worth_trying(each) for each in self._better_than(found)):
            return
        if self.comes_with_course and _from_wheel(self):
            self._replace_wheel(retry=retry)
            return
        found = found or _fallback(self)
        sources = [self._asking_apt_first(source) for source in self._better_than(found)]
        if not found:
            for source in sources:
                source.forget_failure()  # The user may have repaired the network since.
        failures = optional_download.install_first(
            sources, self.title, self._verify, has_fallback=bool(found or self.fallback_extra), is_patient=retry
        )
        if not _preferred(self):
            self._install_fallback(failures)
        found = _preferred(self)
        if found and not (failures and self._better_than(found)):
            return
        if found := found or _fallback(self):
            _announce_fallback(self, found, "; ".join(failures))
        elif failures:
            raise _not_installed(self, failures)

    def _better_than(self, found: FoundProgram | None) -> list[Source]:
        """Return the sources that may have a better program than `found`, or an accepted one if that is None."""
        if found and not self.objection(found.version):
            is_outdated = version_numbers(found.version) < version_numbers(self.recommended)
            return [source for source in self.sources() if source.is_locked] if is_outdated else []
        return self.sources()

    def _asking_apt_first(self, source: Source) -> Source:
        """Return `source`, changed to fail without a download if the distribution's version is known to be refused."""

        def build(prefix: Path, scratch: Path, line: installing.StatusLine) -> None:
            if (offered := _candidate_of(self.apt)) and (objection := self.objection(offered)):
                raise InstallError(f"it {objection}")
            source.build(prefix, scratch, line)

        return source if source.is_locked else source._replace(build=build)

    def install_ahead(self, silence_s: float) -> None:
        """Try the sources that are better than the course's wheel, before that wheel itself has been installed."""
        for source in self.sources():
            if not _preferred(self):
                source.forget_failure()  # The user may have repaired the network since an installation failed.
                optional_download.install(source, self.title, self._verify, silence_s=silence_s)

    def _replace_wheel(self, *, retry: bool) -> None:
        """Try the sources that are better than the course's wheel. That works too, so only `retry` reports errors."""
        for source in self.sources():
            if not (retry or optional_download.is_worth_trying(source)):
                continue
            if reason := self._unsuitable(source):
                source.record_failure(reason)  # Asking apt takes longer than starting the server.
            elif retry:
                try:
                    program_cache.install(source, self.title, self._verify)
                    return
                except InstallError as error:
                    notice = (
                        f"{self.title} will run from the wheel {self.wheel}, because {source.title} failed: {error}. "
                        f"To try again, run `{FETCH}`{or_mirror([source])}."
                    )
                    installing.StatusLine(self.title).say(notice)
            elif optional_download.install(source, self.title, self._verify, limit_s=MAX_WAIT_WITH_WHEEL_S):
                return

    def _unsuitable(self, source: Source) -> str:
        """Return why a source is not known to have an accepted version, or "". Only conda-forge's version is locked."""
        return "" if source.is_locked else self.objection(_candidate_of(self.apt))

    def _verify(self, prefix: Path) -> str:
        """Return the version of the program just installed in `prefix`. Raise `InstallError` if it is unusable."""
        version = self.version_of(str(prefix / "bin" / self.commands[0]))
        if not version:
            raise InstallError("the program does not run on this machine")
        if objection := self.objection(version):
            raise InstallError(f"the program {objection}")
        return version

    def _install_fallback(self, failures: list[str]) -> None:
        """As a last resort, install the program with the operating system's package manager, or else from a wheel.

        Append the reason for each failure to `failures`.
        """
        if _fallback(self) or private_network.is_active():
            return
        if self._suits_system_installer():
            outcome = programs.install_packages([self])
            if _fallback(self):
                return
            failures += outcome
        if self.fallback_extra:
            try:
                _add(self.fallback_extra)
            except SetupError as error:
                failures.append(f"{self.wheel}: {error.cause}")

    def install_line(self) -> str:
        """Return the shell command that installs the program, or "" if this machine has none."""
        if self.comes_with_course:
            return packages.install_command([self.wheel])
        return programs.install_line([self._suggested()])

    def _suggested(self) -> programs.SystemPackage:
        """Return the package that a person should install."""
        return self


# Cache `environment.add`, which installs a pip extra. Even checking that the extra is already installed takes as long
# as starting some of the servers.
_add = functools.cache(environment.add)


def _preferred(pin: Pin) -> FoundProgram | None:
    """Return an installation of the program that has a recommended version or is in the cache."""
    for found in _on_path(pin):
        if not pin.objection(found.version) and version_numbers(found.version) >= version_numbers(pin.recommended):
            return found
    for source in pin.sources():
        if version := source.installed_version():
            # Valkey's package has both of Redis's commands, and the later one names the program correctly.
            files = [str(source.prefix / "bin" / command) for command in pin.commands]
            file = next(filter(os.path.exists, reversed(files)), files[0])
            # Ask the program itself if a wheel can stand in for a damaged installation.
            if version := _version(pin, file) if pin.comes_with_course else version:
                return FoundProgram(file, version, source.title)
    return None if pin.fallback_extra or pin.cached_from else _from_wheel(pin)


def _fallback(pin: Pin) -> FoundProgram | None:
    """Return an installed version of the program that works but is outdated or a third party's, or else None."""
    return next((found for found in _on_path(pin) if not pin.objection(found.version)), None) or _from_wheel(pin)


def _on_path(pin: Pin) -> list[FoundProgram]:
    """Return every installation of the program on PATH. Skip the launcher script that the program's wheel installs."""
    scripts = Path(sysconfig.get_path("scripts"))
    files = [file for file in programs.all_on_path(pin.commands) if not (pin.wheel and Path(file).parent == scripts)]
    return [FoundProgram(file, _version(pin, file), "PATH") for file in files]


@functools.cache
def _version(pin: Pin, file: str) -> str:
    return pin.version_of(file)


def _from_wheel(pin: Pin) -> FoundProgram | None:
    path = in_wheel(pin) if pin.wheel else None
    if path is None:
        return None
    return FoundProgram(path, ".".join(map(str, version_numbers(pin.wheel.partition("==")[2]))), f"wheel {pin.wheel}")


def _not_installed(pin: Pin, failures: list[str] | None = None) -> SetupError:
    causes = [f"{found.path} {pin.objection(found.version)}" for found in _on_path(pin)]
    causes = causes or [f"no {' or '.join(pin.commands)} on PATH" + (" and none in a wheel" if pin.wheel else "")]
    do = f"run: {pin.install_line()}" if pin.comes_with_course else programs.install_advice([pin._suggested()])
    if (offered := _offered_by_apt(pin)) and (objection := pin.objection(offered)):
        causes.append(f"this system's package {pin.apt} {objection}")
        do = f"put a newer {pin.commands[0]} on PATH{programs.or_docker()}"
    if failures and private_network.is_active():
        do = f"this kernel cannot download anything from its private network, so run `{FETCH}` in a terminal"
    elif failures:
        killed = installing.advice_if_killed(" ".join(failures))
        again = f"check the network connection and the free disk space, and try again{or_mirror(pin.sources())}"
        do = f"{killed or again}; or {do}"
    cause = "; ".join([*causes, *(failures or ())])
    return ProgramMissing(f"{pin.title} is not installed on this machine.", cause=cause, do=do)


def _offered_by_apt(pin: Pin) -> str:
    """Return the version that the pin's `install_line` would get from apt-get, or "" if that is not known."""
    return _candidate_of(pin.apt) if "apt-get" in pin.install_line() else ""


def _candidate_of(package: str) -> str:
    """Return the version of a package in this machine's lists, or "" if that is not known."""
    try:
        shown = subprocess.run(
            ["apt-cache", "policy", package],
            env={**os.environ, "LC_ALL": "C"},
            capture_output=True,
            text=True,
            timeout=VERSION_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired):
        return ""
    candidate = re.search(r"Candidate: (?:\d+:)?(\d+(?:\.\d+)*)", shown.stdout)
    return candidate[1] if candidate else ""


@functools.cache  # The cache ensures that each process prints the fallback notice only once.
def _announce_fallback(pin: Pin, found: FoundProgram, failures: str) -> None:
    objection = pin.objection(found.version)
    drawback = f"It {objection}." if objection else "The lessons work with it, but it is outdated."
    reason = failures or "the course has none for this platform"
    installing.StatusLine(pin.title).say(
        f"Using {pin.title} {found.version} ({found.source}), because no better version could be installed "
        f"({reason}). {drawback} To try again, run `{FETCH}`{or_mirror(pin.sources())}."
    )


# This caches the path of the program in each wheel, because listing a wheel's files takes longer than starting some of
# the servers.
_wheel_paths: dict[str, str] = {}


def in_wheel(pin: Pin) -> str | None:
    """Return the path of the program inside the wheel `pin.wheel`, or None if that wheel is not installed."""
    if pin.wheel not in _wheel_paths:
        with contextlib.suppress(metadata.PackageNotFoundError):
            for file in metadata.files(re.split("[=[]", pin.wheel)[0]) or ():
                if str(file).endswith(pin.wheel_file):
                    path = os.path.abspath(str(file.locate()))
                    if not os.access(path, os.X_OK):
                        os.chmod(path, 0o755)  # Some installers drop the executable bit.
                    _wheel_paths[pin.wheel] = path
                    break
    return _wheel_paths.get(pin.wheel)
