"""Find or install the native command-line tools, which not every source of a server includes."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from labsupport.environment import optional_download, program_cache, programs
from labsupport.environment.program_cache import InstallError, Source
from labsupport.services.install.pins import FETCH, VERSION_TIMEOUT_S, Pin, ProgramMissing


@dataclasses.dataclass(frozen=True)
class Tool(programs.SystemPackage):
    """A tool's names and sources. `conda` is its name in environment/conda_forge.txt."""

    conda: str = ""
    version_argument: str = "--version"

    def sources(self) -> list[Source]:
        """Return the places from which this machine can install the tool without root, best first."""
        from labsupport.environment import conda_forge, debian  # A server's start does not need these slow imports.

        locked = conda_forge.source(self.conda) if self.conda else None
        return list(filter(None, [locked, debian.source(self.apt, self.commands[0], self.version_argument)]))


ETCDCTL = Tool("etcdctl", commands=("etcdctl",), apt="etcd-client", brew="etcd", version_argument="version")
GRPCURL = Tool("grpcurl", commands=("grpcurl",), conda="grpcurl", brew="grpcurl")
# The server's packages from conda-forge lack a library that only psql needs, so it has a list of its own.
PSQL = Tool("psql", commands=("psql",), conda="psql")
REDIS_CLI = Tool("redis-cli", commands=("redis-cli", "valkey-cli"), conda="valkey", apt="redis-tools", brew="valkey")


def find(tool: Tool, server: Pin | None = None) -> str:
    """Return the path of a tool, and install it if necessary. Prefer the one beside the program of `server`.

    Raises:
        ProgramMissing: It cannot be installed.
    """
    if found := installed(tool, server):
        return found
    sources = tool.sources()
    for source in sources:
        program_cache.forget_if_damaged(source)
    failures = optional_download.install_first(sources, tool.title, functools.partial(_verify, tool))
    if sys.platform == "darwin":
        failures += programs.install_packages([tool])
    if found := installed(tool, server):
        return found
    do = f"put {tool.title} on PATH"
    if sys.platform == "darwin" and tool.brew:
        do = programs.install_advice([tool])
    if failures:
        do = f"run `{FETCH}` in a terminal with a network connection{program_cache.or_mirror(sources)}; or {do}"
    raise ProgramMissing(f"{tool.title} is not installed on this machine.", cause="; ".join(failures), do=do)


def installed(tool: Tool, server: Pin | None) -> str:
    """Return the path of a tool, or "" if it is not installed."""
    return next((str(file) for file in _candidates(tool, server) if _runs(tool, file)), "")


def _candidates(tool: Tool, server: Pin | None) -> Iterator[Path]:
    if server is not None:
        with contextlib.suppress(ProgramMissing):  # With an external server, this machine may have no server program.
            yield from map(Path(server.find().path).with_name, tool.commands)
    yield from map(Path, programs.all_on_path(tool.commands))
    for source in tool.sources():
        if source.installed_version():
            yield from (source.prefix / "bin" / command for command in tool.commands)


def _runs(tool: Tool, file: Path) -> bool:
    """Return whether `file` exists and has the libraries that it needs."""
    command = [str(file), tool.version_argument]
    try:
        subprocess.run(
            command,
            env=programs.environment_without_launchers(),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=VERSION_TIMEOUT_S,
            check=True,
        )
    except (OSError, subprocess.SubprocessError):
        return False
    return True


def _verify(tool: Tool, prefix: Path) -> str:
    if not any(_runs(tool, prefix / "bin" / command) for command in tool.commands):
        raise InstallError("the program does not run on this machine")
    return "any"  # The cache records a version, but the course accepts every version of a tool.
