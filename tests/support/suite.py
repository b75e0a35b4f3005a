"""The test suite, or the part of it that is asked for: ``python3 -m labsupport test``."""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path

from labsupport import environment, services
from labsupport.cli import testing
from labsupport.environment import ROOT, programs, sizes
from labsupport.environment.packages import EXTRA_OF_MODULE, TOOL_EXTRAS
from labsupport.environment.programs import SystemPackage
from labsupport.services.commands import missing_parts, prefetch
from labsupport.services.install.pins import Pin, ProgramMissing
from tests.selection import first_tier, missing_servers
from tests.selection.changes import changed_files
from tests.selection.sources import libraries_of

# The headless shell comes first because it needs the least processor time.
BROWSERS = ("chromium-headless-shell", "chromium", "chromium-browser", "google-chrome")
CHROMIUM = SystemPackage("Chromium", commands=BROWSERS, apt="chromium-headless-shell")
IPROUTE = SystemPackage("iproute2", commands=("ip",), apt="iproute2")  # A test and a benchmark build networks.
NFTABLES = SystemPackage("nftables", commands=("nft",), apt="nftables")  # A test compares the proxy with it.
SYSTEM_TOOLS = [CHROMIUM, *([IPROUTE, NFTABLES] if sys.platform == "linux" else [])]
# With this, `test` tells its pytest that it has already announced the size of a whole tier.
ANNOUNCED_VARIABLE = "LAB_TEST_SIZE_ANNOUNCED"
# selection/plugin.py groups and orders the tests, and chooses the number of processes.
OPTIONS = ["-n", "auto"]
# The value of one of these options selects no test file, even if a file has that name.
TAKE_A_VALUE = ("-k", "-m", "-n", "-o", "-p", "--changed", "--deselect", "--seed")
SUCCESS = """
The course works on this machine. To start it, run: python3 -m labsupport lab
The remaining tests download every server, and take much longer: python3 -m labsupport test --second"""


def main(words: Sequence[str]) -> int:
    """Install what the selected tests need, run pytest with the arguments of ``test``, and return its exit status."""
    parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
    testing.add_options(parser.add_argument, parser.add_argument)
    tier, others = parser.parse_known_args(words)
    if tier.changed is not None:
        changed_files(tier.changed)  # This reports a mistyped commit before anything is installed.
    arguments = _from_here(words)
    is_whole_tier = not (others or tier.quick or tier.changed is not None)
    if is_whole_tier:
        _announce(_missing_for_tier(tier.second or tier.all))
    else:  # Only pytest can find out what else the selection needs.
        sizes.announce("Installing pytest and the other tools", missing_parts.of_extras(["dev"]))
    environment.add("dev")  # selection/plugin.py installs what the selected tests need.
    # The suite starts thousands of Pythons, and each would compile the package anew if nothing were kept.
    environ = {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"}
    environ[testing.PREPARED_VARIABLE] = "1"
    environ[ANNOUNCED_VARIABLE] = "1" if is_whole_tier else ""
    # Ctrl-C also reaches pytest, which needs time to stop its servers and to report the failures so far.
    handler = signal.signal(signal.SIGINT, lambda number, frame: None)
    try:
        status = subprocess.call([sys.executable, "-m", "pytest", *OPTIONS, *arguments], cwd=ROOT, env=environ)
    finally:
        signal.signal(signal.SIGINT, handler)
    has_passed_first_tier = status == 0 and is_whole_tier and not (tier.second or tier.all or tier.part)
    # If a server is missing, pytest has ended with the notebooks that will not work.
    if has_passed_first_tier and not any(map(missing_servers.is_missing, _first_tiers_pins())):
        print(SUCCESS)
    return status


def _announce(parts: Iterable[str]) -> None:
    if not os.environ.get(ANNOUNCED_VARIABLE):
        sizes.announce("Preparing the tests", parts)


def _missing_for_tier(needs_everything: bool) -> set[str]:
    if needs_everything:
        return prefetch.still_missing(*TOOL_EXTRAS, also=SYSTEM_TOOLS)
    return {*missing_parts.of_extras(["dev"]), *missing_parts.of_programs(_first_tiers_pins(), packages=[])}


def _first_tiers_pins() -> list[Pin]:
    return [getattr(services, name).pin for name in first_tier.SERVERS]


def install_everything() -> None:
    """Install all servers, clients and tools, and a browser."""
    _announce(_missing_for_tier(needs_everything=True))
    prefetch.bring_all(*TOOL_EXTRAS, also=SYSTEM_TOOLS)


def install_for_first_tier() -> None:
    """Install the servers of the first tier. If one is unavailable, the tests of the others can still run."""
    _announce(_missing_for_tier(needs_everything=False))
    environment.add("dev")
    for name in first_tier.SERVERS:
        try:
            getattr(services, name).fetch()
        except ProgramMissing as error:
            print(error, file=sys.stderr)


def install_for(paths: Sequence[Path]) -> None:
    """Install the libraries and the browser that some test files import.

    A server installs itself when a test first starts it, as it does in a lesson.
    """
    files = files_in(paths)
    extras = ["dev", *sorted({extra for file in files for extra in _extras_of(file)})]
    browsers = [CHROMIUM] if any(map(_needs_browser, files)) else []
    _announce([*missing_parts.of_extras(extras), *missing_parts.of_system(browsers)])
    environment.add(*extras)
    if browsers:
        programs.bring(browsers, insist=True)


def lacking(files: Sequence[Path]) -> list[Path]:
    """Return the test files for which `install_for` would install something."""
    absent = {extra for extra in {*EXTRA_OF_MODULE.values(), *TOOL_EXTRAS} if not environment.has(extra)}
    has_browser = not programs.missing([CHROMIUM])
    if has_browser and not absent:
        return []
    return [file for file in files if absent & _extras_of(file) or (_needs_browser(file) and not has_browser)]


def files_in(paths: Sequence[Path]) -> list[Path]:
    """Return the test files that some paths stand for."""
    return [file for path in paths for file in (sorted(path.rglob("test_*.py")) if path.is_dir() else [path])]


def _extras_of(file: Path) -> set[str]:
    extras = {EXTRA_OF_MODULE[library] for library in libraries_of(file) & EXTRA_OF_MODULE.keys()}
    extras |= {"playwright"} if _needs_browser(file) else set()
    return extras | ({"site"} if file.is_relative_to(ROOT / "tests" / "publish" / "site") else set())


def _needs_browser(file: Path) -> bool:
    return "playwright" in libraries_of(file)


def _from_here(words: Sequence[str]) -> list[str]:
    """Return pytest's arguments with absolute paths, because it runs at the root."""
    arguments = []
    for before, word in zip(["", *words], words, strict=False):
        name, separator, test = word.partition("::")
        may_be_path = not word.startswith("-") and before not in TAKE_A_VALUE
        if may_be_path and (name.endswith(".py") or Path(name).exists()):
            path = Path(name).resolve() if Path(name).exists() else ROOT / name
            word = f"{path}{separator}{test}"
        arguments.append(word)
    return arguments
