"""Run a system's own command-line tools, such as `etcdctl`, against a running service."""

from __future__ import annotations

import itertools
import re
import shlex
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from labsupport.environment import programs
from labsupport.errors import LearnerError, ServiceError, SetupError
from labsupport.processes import orphans
from labsupport.processes.owned import OwnedProcess
from labsupport.services.lifecycle import default_address
from labsupport.services.lifecycle.base import Service
from labsupport.services.lifecycle.node import environment
from labsupport.services.lifecycle.records import ServerRecord

ELSEWHERE = "elsewhere"  # This target matches no node, so the tool runs without the course's address and password.
SHELL_OPERATOR = re.compile(r"(?<=\s)(?:[|<;&]+|2?>+)")
QUOTED = re.compile(r"""'[^']*'|"(?:\\.|[^"\\])*"|\\.""")


class Invocation(NamedTuple):
    """The command line and the environment variables with which a tool reaches a service."""

    argv: list[str]
    variables: dict[str, str]
    ignored: tuple[str, ...] = ()  # The tool does not inherit variables whose names start with one of these.
    prints_table: bool = False  # Tabs separate the columns of its output, so `cli` aligns them.


class ServiceWithTool(Service):
    """A service whose system has command-line tools for operators."""

    tools: tuple[str, ...]  # These are the tools' names, as the system's documentation spells them.
    tool: str  # This is the main one, which messages use as their example.
    _tool_address: default_address.Default  # This is how the system's manual tells a tool where the server is.
    _help_arguments: tuple[str, ...] = ("--help", "--version")  # Each of these alone needs no server.

    @classmethod
    def fetch_tool(cls) -> None:
        """Download the tools unless they come with the server. The service starts without them."""

    @classmethod
    def _target(cls, arguments: list[str], variables: Mapping[str, str]) -> str:
        """Return the node's name or port that the user has given a tool, `ELSEWHERE`, or "" if they gave none."""
        raise NotImplementedError

    @classmethod
    def _invocation(
        cls, tool: str, arguments: list[str], server: ServerRecord | None, variables: Mapping[str, str]
    ) -> Invocation:
        """Return how to run a tool, or raise `SetupError` if it is unavailable.

        `server` is None if the user has named a server of their own. `variables` is the user's environment.
        """
        raise NotImplementedError

    def cli(self, command: str, timeout_s: float = 120.0) -> None:
        """Run one of the system's command-line tools against this server, and print its output.

        The course supplies the server's address. If the tool is unavailable, this prints the reason instead, so that
        the rest of a notebook still runs.

        Args:
            command: The command line, such as "etcdctl get stock". Quotes work as in a shell, but nothing is expanded.
            timeout_s: How long the tool may run.

        Raises:
            LearnerError: The command is not a call of one of this system's tools, or contains a pipe.
            ServiceError: No node is running, or the tool did not finish in time.
        """
        tool, *arguments = _words(command, self.tools)
        self._running()
        home = orphans.private_directory("tool")
        try:
            record = self._record(home)
            target = self._target(arguments, {})
            server = record.only(target) if target else record
            if server is None and (advice := default_address.advice(self._tool_address, arguments, [record])):
                print(advice, flush=True)
            _run(command, self._invocation(tool, arguments, server, {}), home, timeout_s)
        except SetupError as error:
            print(error)
        finally:
            orphans.discard(home)


def option(arguments: Sequence[str], *flags: str) -> str:
    """Return the last value of an option in any of the forms "-p 1", "-p1" and "--port=1", or "" if it is absent."""
    value = ""
    for argument, following in zip(arguments, [*arguments[1:], ""], strict=False):
        for flag in flags:
            if argument == flag:
                value = following
            elif argument.startswith(f"{flag}=" if len(flag) > 2 else flag):
                value = argument.removeprefix(flag).removeprefix("=")
    return value


def target_at(host: str, port: str) -> str:
    """Return the target for a host and a port that the user has given. Either can be ""."""
    is_local_port = port and host in ("127.0.0.1", "localhost")
    return port if is_local_port or not host else ELSEWHERE


def _words(command: str, tools: Sequence[str]) -> list[str]:
    do = f'pass the command line as one string, such as "{tools[0]} --help"'
    if not isinstance(command, str):
        raise LearnerError(f"{command!r} is not a string.", do=do)
    try:
        words = shlex.split(command)
    except ValueError as error:
        raise LearnerError(f"{command!r} is incomplete.", cause=str(error).lower(), do=do) from None
    if not words or words[0] not in tools:
        raise LearnerError(
            f"{command!r} does not start with one of this system's tools: {', '.join(tools)}.",
            do=f'start with the name of the tool, as in "{tools[0]} --help"',
        )
    if found := SHELL_OPERATOR.search(QUOTED.sub("_", command)):
        raise LearnerError(
            f"cli() does not use a shell, so it cannot apply the {found[0]} in this command.",
            do=f"quote it if it is an argument, or run this in a cell: !{command}",
        )
    return words


def _aligned(text: str) -> str:
    """Pad each column to its own width. With tabs, a number can appear under the previous column's heading."""
    rows = [line.split("\t") for line in text.split("\n")]
    columns = itertools.zip_longest(*(row[:-1] for row in rows), fillvalue="")
    widths = [max(map(len, column)) + 2 for column in columns]
    return "\n".join("".join(map(str.ljust, row[:-1], widths)) + row[-1] for row in rows)


def _run(command: str, invocation: Invocation, home: Path, timeout_s: float) -> None:
    output = home / "output"
    with output.open("wb") as file:
        process = OwnedProcess(
            invocation.argv,
            env=environment(home, PATH=programs.environment_without_launchers()["PATH"], **invocation.variables),
            stdin=subprocess.DEVNULL,
            stdout=file,
            stderr=subprocess.STDOUT,
        )
    try:
        status = process.wait(timeout_s)
    except subprocess.TimeoutExpired:
        raise ServiceError(
            f"{command!r} did not finish within {timeout_s:g} s.",
            cause="the server is not responding, or the command runs until it is interrupted",
            do="resume or restart the server's nodes, or pass a larger timeout_s",
        ) from None
    finally:
        process.end()
        text = output.read_text("utf-8", errors="replace").strip("\n")
        print(_aligned(text) if invocation.prints_table else text)
    if status != 0:
        print(f"(exit status {status})")
