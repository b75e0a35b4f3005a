"""Find the programs that no Python package ships, and install them with apt-get or brew where that is permitted."""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import os
import platform
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from labsupport import locations
from labsupport.environment import frozen, installing, program_cache
from labsupport.formats import version_numbers
from labsupport.processes import cancellation, tool_launchers

# Debian keeps servers where only root's PATH looks; Homebrew's sbin is on nobody's PATH by default.
_ALSO_LOOK_IN = (
    "/usr/bin",
    "/usr/sbin",
    "/usr/local/sbin",
    "/usr/local/bin",
    "/usr/lib/rabbitmq/bin",
    "/opt/homebrew/sbin",
    "/opt/homebrew/bin",
    # Debian and Homebrew install each major version of PostgreSQL in a directory of its own.
    *sorted(glob.glob("/usr/lib/postgresql/*/bin"), reverse=True),
    "/opt/homebrew/opt/postgresql@18/bin",  # The course may install this version after the patterns were expanded.
    "/usr/local/opt/postgresql@18/bin",
    *sorted(glob.glob("/opt/homebrew/opt/postgresql@*/bin"), reverse=True),
)
_SYSTEMD = "/run/systemd/system"  # there when systemd runs the machine
MAX_DETAIL_CHARACTERS = 60
HOMEBREW_MACOS = 15  # Homebrew builds binaries only for Apple silicon with this version or a later one.


def _folders(path: str = "") -> list[str]:
    return tool_launchers.without_launchers(path or os.environ.get("PATH", os.defpath))


def environment_without_launchers() -> dict[str, str]:
    """Return the environment for a real tool. A version manager's wrapper looks the tool up on PATH again."""
    return {**os.environ, "PATH": os.pathsep.join(_folders())}


def on_path(name: str, path: str = "") -> str | None:
    """Where a program is on PATH (or on `path`), or where an ordinary PATH does not look; None if it is not here."""
    return shutil.which(name, path=os.pathsep.join([*_folders(path), *_ALSO_LOOK_IN]))


def all_on_path(names: Sequence[str]) -> list[str]:
    """Return every program with one of the names, ordered by name and then by its position on PATH."""
    folders = dict.fromkeys([*_folders(), *_ALSO_LOOK_IN])
    found: dict[str, str] = {}
    for name in names:
        for folder in folders:
            if file := shutil.which(name, path=folder):
                found.setdefault(os.path.realpath(file), file)  # /bin is often a link to /usr/bin.
    return list(found.values())


@dataclasses.dataclass(frozen=True)
class SystemPackage:
    """A program that the system's own installer brings.

    Args:
        title: the name people know.
        commands: names to look for on PATH; any of them will do.
        apt, brew: the packages of Debian and Homebrew.
        unit: the systemd unit that Debian's package enables, if its name differs from that of the package.
    """

    title: str
    _: dataclasses.KW_ONLY  # Python 3.9 imports this module, and cannot import that name.
    commands: tuple[str, ...] = ()
    apt: str = ""
    brew: str = ""
    unit: str = ""

    def installs_without_root(self) -> bool:
        """Return whether the course can also install the program for an ordinary user, at its first use."""
        return False


def missing(wanted: Sequence[SystemPackage]) -> list[SystemPackage]:
    """Those of the programs that are not on this machine."""
    return [program for program in wanted if not any(map(on_path, program.commands))]


def install_line(wanted: Sequence[SystemPackage]) -> str:
    """The one line that brings the programs, for a person to run; "" where we know of none."""
    if sys.platform == "darwin":
        names = [program.brew for program in wanted if program.brew]
        return f"brew install {' '.join(names)}" if names else ""
    names = [program.apt for program in wanted if program.apt]
    if not names or not on_path("apt-get"):
        return ""
    apt_get = "sudo apt-get" if on_path("sudo") else "apt-get"
    # A fresh Ubuntu, in WSL for one, has no list of packages yet, and finds none of them without it.
    return f"{apt_get} update && {apt_get} install --no-install-recommends {' '.join(names)}"


def install_advice(wanted: Sequence[SystemPackage]) -> str:
    """Return how a person can install the programs, using only what this machine has."""
    line = install_line(wanted)
    titles = ", ".join(program.title for program in wanted)
    if not line:
        return f"install {titles} with your system's package manager or from source{or_docker()}"
    if line.startswith("brew") and not on_path("brew"):
        with_homebrew = f"install Homebrew from https://brew.sh, and then run: {line}"
        if platform.machine() != "x86_64":
            return with_homebrew
        # An Intel build of Python reports this processor on Apple silicon too, so the advice covers both.
        on_intel = f"on an Intel Mac, which Homebrew's installer refuses, install {titles} yourself{or_docker()}"
        return f"{on_intel}. On Apple silicon, {with_homebrew}"
    if line.startswith("apt-get") and os.geteuid() != 0:
        return f"ask an administrator to run: {line}"
    return f"run: {line}"


def or_docker() -> str:
    """Return the end of a sentence that offers Docker, or "" if this copy of the course has no files for Docker."""
    has_files = (locations.COURSE / "docker-compose.yml").is_file()
    return ", or run the course in Docker: docker compose up lab" if has_files else ""


def bring(wanted: Sequence[SystemPackage], *, insist: bool = False) -> None:
    """Install what is missing where that may be done, and say what did not come, and the line that brings it.

    This never fails: most lessons need none of the programs.

    Args:
        wanted: the programs.
        insist: try it even if that has failed before in this environment.
    """
    absent = missing(wanted)
    if not absent:
        return
    names = {program.title for program in absent}
    memory = Path(sys.prefix, "labsupport-tried-programs")
    tried = memory.read_text("utf-8").splitlines() if memory.exists() else []
    # Where nothing can be remembered, each start would try again.
    if insist or (not names.issubset(tried) and os.access(sys.prefix, os.W_OK)):
        install_packages(absent)
        with contextlib.suppress(OSError):
            memory.write_text("\n".join(sorted(names)), "utf-8")
    if absent := [program for program in missing(wanted) if not program.installs_without_root()]:
        listed = ", ".join(program.title for program in absent)
        todo = install_line(absent) and f"To install the available packages, {install_advice(absent)}"
        print(f"Some lessons or tests need programs that are not installed: {listed}. {todo}", file=sys.stderr)


def can_install(program: SystemPackage) -> bool:
    """Return whether apt-get or brew has a package of the program, and can be used without asking for a password."""
    if frozen.is_frozen():
        return False
    if sys.platform == "darwin":
        return bool(program.brew and on_path("brew"))
    return bool(program.apt and shutil.which("apt-get")) and as_root() is not None


def install_packages(wanted: Sequence[SystemPackage]) -> list[str]:
    """Install programs with apt-get or brew, and print and return the outcome. Do nothing if neither can be used."""
    if not any(map(can_install, wanted)):
        return []
    with _installer(", ".join(sorted(program.title for program in wanted))) as line:
        wanted = missing(wanted)  # The previous holder of the lock may have installed them.
        outcome = _with_brew(wanted, line) if sys.platform == "darwin" else _with_apt(wanted, line)
        for words in outcome:
            line.say(f"System programs: {words}")
    return outcome


@contextlib.contextmanager
def _installer(what: str) -> Iterator[installing.StatusLine]:
    """Yield a progress line once no other thread or kernel uses the installer. Two brews would refuse each other."""
    with installing.StatusLine("System programs") as line, contextlib.ExitStack() as held:
        with contextlib.suppress(OSError):  # The installer itself needs no writable cache.
            cache = program_cache.directory()
            cache.mkdir(parents=True, exist_ok=True)
            held.enter_context(cancellation.locked(cache, on_busy=lambda: line.phase("waiting for another installer")))
        line.phase(f"installing {what}")
        yield line


def _with_brew(wanted: Sequence[SystemPackage], line: installing.StatusLine) -> list[str]:
    """Install what Homebrew has; what to say about it."""
    brew = on_path("brew")
    names = [program.brew for program in wanted if program.brew]
    if not brew or not names:
        return []
    if platform.machine() == "x86_64" or version_numbers(platform.mac_ver()[0]) < (HOMEBREW_MACOS,):
        line.say(
            f"On an Intel Mac, or before macOS {HOMEBREW_MACOS}, Homebrew may have to compile {', '.join(names)} "
            "and its dependencies, which takes a long time."
        )
    command = ["/usr/bin/env", "NONINTERACTIVE=1", "HOMEBREW_NO_AUTO_UPDATE=1", brew, "install", *names]
    return [_outcome("brew", names, *installing.run_uncut(command, on_line=_shown_in(line), stop_children=True))]


def _shown_in(line: installing.StatusLine) -> Callable[[str], None]:
    """Return a function that shows an installer's latest line of output after the current phase."""
    return lambda text: line.detail(text and f"– {text.removeprefix('==> ')[:MAX_DETAIL_CHARACTERS]}")


def _with_apt(wanted: Sequence[SystemPackage], line: installing.StatusLine) -> list[str]:
    """Install what Debian has, and switch its daemons off: the course starts its own. What to say about it."""
    names = [program.apt for program in wanted if program.apt]
    root = as_root()
    if not names or root is None:
        return []
    units = [program.unit or program.apt for program in wanted if program.apt and os.path.isdir(_SYSTEMD)]
    said = [_outcome("apt-get", names, *_apt_get([*root, *_then_disable(units)], names, line))]
    if units:
        said.append(
            "their system services are not started automatically; the course starts its own servers when needed."
        )
    return said


def _then_disable(units: Sequence[str]) -> list[str]:
    """Return the words before a command that disable the systemd units after it, even if the course stops waiting."""
    steps = [f"systemctl disable --now {shlex.quote(unit)} >/dev/null 2>&1" for unit in units]
    script = "; ".join(["trap : INT", '"$@"', "status=$?", *steps, "exit $status"])
    return ["/bin/sh", "-c", script, "sh"] if units else []


def _outcome(tool: str, names: Sequence[str], status: int, printed: str) -> str:
    if status == 0:
        return f"{', '.join(names)} installed by {tool}."
    lines = [text for text in printed.splitlines() if text.strip()] or ["it gave no reason"]
    errors = [text for text in lines if text.startswith(("E:", "Error"))] or lines
    return f"{tool} could not install all of them: {errors[-1]}"


def as_root() -> list[str] | None:
    """The words before a command that make root run it without asking for a password, or None."""
    if os.geteuid() == 0:
        return []
    sudo = shutil.which("sudo")
    if not sudo:
        return None
    asked = subprocess.run([sudo, "-n", "true"], capture_output=True, stdin=subprocess.DEVNULL, check=False)
    return [sudo, "-n"] if asked.returncode == 0 else None


def apt_install(packages: Sequence[str]) -> bool:
    """Whether apt-get installed the packages; False at once where it may not be used."""
    root = None if frozen.is_frozen() else as_root()
    if root is None or not shutil.which("apt-get"):
        return False
    with _installer(", ".join(packages)) as line:
        return _apt_get(root, packages, line)[0] == 0


def _apt_get(root: Sequence[str], packages: Sequence[str], line: installing.StatusLine) -> tuple[int, str]:
    """Install the packages, or as many as there are; (exit status, what apt-get printed)."""

    def apt(*words: str) -> tuple[int, str]:
        quiet = ["DEBIAN_FRONTEND=noninteractive", "APT_LISTCHANGES_FRONTEND=none", "NEEDRESTART_MODE=l", "LC_ALL=C"]
        return installing.run_uncut([*root, "env", *quiet, *words], on_line=_shown_in(line))

    lock = ("-o", "DPkg::Lock::Timeout=60")
    install = ("apt-get", "install", "-y", "-q", "--no-install-recommends", *lock)
    status, printed = apt(*install, *packages)
    if status and "dpkg --configure -a" in printed:  # an installation was cut off halfway, by a power loss say
        apt("dpkg", "--configure", "-a")
        status, printed = apt(*install, *packages)
    if status and re.search(r"Unable to locate|no installation candidate|Failed to fetch|404", printed):
        apt("apt-get", "update", "-q", *lock)
        status, printed = apt(*install, *packages)
    if status and len(packages) > 1:  # one package that this system lacks must not keep the others away
        answers = [apt(*install, package) for package in packages]
        status, printed = next((answer for answer in answers if answer[0]), (0, ""))
    return status, printed
