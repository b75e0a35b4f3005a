"""Install the lessons' programs and packages in advance, so that the lessons need not download them at first use."""

from __future__ import annotations

import argparse
import contextlib
import functools
import sys
from collections.abc import Callable, Sequence

from labsupport import environment, services
from labsupport.environment import conda_forge, program_cache, programs, sizes
from labsupport.environment.packages import TOOL_EXTRAS
from labsupport.environment.programs import SystemPackage
from labsupport.errors import SetupError
from labsupport.services import thrift
from labsupport.services.commands import missing_parts
from labsupport.services.install import tools as native_tools
from labsupport.services.install.pins import Pin, ProgramMissing
from labsupport.services.lifecycle.operator_tool import ServiceWithTool

EXTRAS_WITHOUT_SERVER = {"16": "opentelemetry"}  # Every other extra of a lesson is the client of one of its servers.


def _pins() -> list[Pin]:
    return [*(kind.pin for kind in services.kinds()), thrift.PIN]


def packages(lesson: str = "") -> list[SystemPackage]:
    """Return the programs of one lesson, or of all, to install with apt-get or brew if the user is permitted to."""

    def has_better_source(pin: Pin) -> bool:
        # Avoid apt-get for a program that has a recommended version and another source, because the Linux
        # distribution's package is often too old.
        return pin.comes_with_course or bool(pin.recommended and pin.sources())

    packaged = [pin for pin in _pins() if (pin.brew if sys.platform == "darwin" else pin.apt)]
    return [pin for pin in packaged if not has_better_source(pin) and (not lesson or lesson in pin.lessons)]


def bring(lesson: str, *, tools: bool = False, retry: bool = False) -> list[ProgramMissing]:
    """Install everything that a lesson needs, so that its checks can run without a network.

    A missing program is only reported and returned, because the lesson's other exercises can still be checked.
    With `tools`, also install the command-line tools that its demonstrations use.
    With `retry`, give no source up early.

    Raises:
        SetupError: Python packages, Java or JAR files cannot be installed.
    """
    # Create the cache directory now. A sandbox can see programs that are installed there later only if the directory
    # existed when the sandbox started.
    with contextlib.suppress(OSError):
        program_cache.directory().mkdir(parents=True, exist_ok=True)
    if lesson in EXTRAS_WITHOUT_SERVER:
        environment.add(EXTRAS_WITHOUT_SERVER[lesson])
    kinds = [kind for kind in services.kinds() if lesson in kind.pin.lessons]
    steps = [functools.partial(_fetch_patiently, kind) if retry else kind.fetch for kind in kinds]
    if lesson in thrift.PIN.lessons:
        steps += [thrift.PIN.bring, thrift.PIN.install_program]
    missing = []
    for step in steps:
        try:
            step()
        except ProgramMissing as error:
            print(error, file=sys.stderr)
            missing.append(error)
    for kind in services.kinds():
        if tools and lesson in kind.pin.lessons:
            _bring_tool(kind)
    return missing


def _extras() -> list[str]:
    # Skip the wheels that contain Java or a last-resort server program. They are installed only on machines that have
    # no better source.
    skipped = {*TOOL_EXTRAS, "java", "jre", *(pin.fallback_extra for pin in _pins())}
    return [name for name in environment.extras() if name not in skipped]


def still_missing(*more: str, also: Sequence[SystemPackage] = ()) -> set[str]:
    """Return the parts that `bring_all` would install with the same arguments."""
    return {
        *missing_parts.of_extras([*_extras(), *more]),
        *missing_parts.of_programs(_pins(), [*packages(), *also]),
        *missing_parts.of_tools(_pins()),
        *missing_parts.of_java_systems(services.kinds()),
    }


def bring_all(*more: str, also: Sequence[SystemPackage] = ()) -> list[str]:
    """Install everything that any lesson needs, and return the names of the programs that are still missing.

    Args:
        more: Extras that no lesson needs.
        also: System packages that no lesson needs.

    Raises:
        SetupError: Python packages, Java or JAR files cannot be installed.
    """
    environment.add(*_extras(), *more)
    programs.bring([*packages(), *also], insist=True)
    missing = []
    for pin in _pins():
        if pin.cached_from:
            try:
                pin.install_program(retry=True)
                pin.find()
            except ProgramMissing as error:
                print(error, file=sys.stderr)
                missing.append(pin.title)
    for kind in services.kinds():
        if kind.pin.title not in missing:
            kind.fetch()
            missing += _bring_tool(kind)
    grpcurl = native_tools.GRPCURL
    if grpcurl.sources() or programs.can_install(grpcurl):
        missing += _try_tool(grpcurl.title, lambda: native_tools.find(grpcurl))
    return missing


def _fetch_patiently(kind: type[services.Service]) -> None:
    if kind.pin.cached_from:
        kind.pin.bring()
        kind.pin.install_program(retry=True)
    kind.fetch()


def _bring_tool(kind: type[services.Service]) -> list[str]:
    """Install a system's command-line tool, which no check needs. Return its name in a list if that fails."""
    return _try_tool(kind.tool, kind.fetch_tool) if issubclass(kind, ServiceWithTool) else []


def _try_tool(name: str, install: Callable[[], object]) -> list[str]:
    try:
        install()
    except SetupError as error:
        print(error, file=sys.stderr)
        return [name]
    return []


def reconsider_sources() -> None:
    """Make the next installations replace damaged programs, and retry the sources that have failed."""
    sources = [conda_forge.source("java"), *(source for pin in _pins() for source in pin.sources())]
    for source in filter(None, sources):
        program_cache.forget_if_damaged(source)
        source.forget_failure()


def main(arguments: argparse.Namespace) -> int:
    """Run the ``labsupport fetch`` command. Return 1 if a program could not be installed, and otherwise 0."""
    reconsider_sources()
    sizes.announce("Fetching the missing servers and clients", still_missing())
    missing = bring_all()
    exceptions = f", except for {', '.join(missing)}" if missing else ""
    print(f"Everything that later lessons need is installed{exceptions}.")
    return 1 if missing else 0
