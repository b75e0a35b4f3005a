"""Connect a command in a terminal or a ``!`` cell to a notebook's server.

A launcher calls `main`, which replaces its process with the real tool. Input, output, signals and the exit status are
therefore the tool's own.
"""

from __future__ import annotations

import os
import signal
import sys
from typing import NoReturn

from labsupport import services
from labsupport.environment import programs
from labsupport.errors import LabError, LearnerError
from labsupport.processes import orphans, tool_launchers
from labsupport.services.install import tools
from labsupport.services.lifecycle import choice, default_address, records
from labsupport.services.lifecycle.operator_tool import Invocation, ServiceWithTool


def server_url(system: str) -> str:
    """Return the URL of a server that one of your notebooks is running, for a program that you start in a terminal.

    The URL includes the password. If several servers are running, the choice follows the rules of the command-line
    tools.

    Args:
        system: The system's name, such as "rabbitmq", "redis" or "nats".

    Raises:
        LearnerError: There is no such system.
        ServiceError: No server of this system is running, or it is not clear which one to use.

    >>> from labsupport import Redis, server_url
    >>> with Redis() as server:
    ...     server.offer_to_tools()  # A server that a notebook's cell creates does not need this call.
    ...     print(server_url("redis") == server.url)
    True
    """
    names = {name.lower(): name for name in services.systems()}
    name = names.get(str(system).lower())
    if name is None:
        raise LearnerError(f"There is no system {system!r}.", do=f"choose from {', '.join(names)}")
    kind = getattr(services, name)
    return kind._node_for_clients(choice.choose(kind.pin, "python")).url


def main() -> NoReturn:
    """Run the tool that the first command-line argument names, with the remaining arguments."""
    tool, *arguments = sys.argv[1:]
    try:
        invocation = _invocation(tool, arguments)
    except LabError as error:
        sys.exit(f"{tool}: {error}")
    except KeyboardInterrupt:
        sys.exit(128 + signal.SIGINT)
    orphans.finish()
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores this signal, which ends a tool before `| head`.
    variables = programs.environment_without_launchers()
    inherited = {name: value for name, value in variables.items() if not name.startswith(invocation.ignored)}
    os.execve(invocation.argv[0], invocation.argv, inherited | invocation.variables)


def _invocation(tool: str, arguments: list[str]) -> Invocation:
    if tool == tool_launchers.GRPCURL:
        return Invocation([tools.find(tools.GRPCURL), *arguments], {})
    [name] = [name for name, names in tool_launchers.TOOLS.items() if tool in names]
    kind: type[ServiceWithTool] = getattr(services, name)
    target = kind._target(arguments, os.environ)
    servers = records.read(kind.pin.system)
    is_elsewhere = target and not any(server.only(target) for server in servers)
    advice = default_address.advice(kind._tool_address, arguments, servers)
    if is_elsewhere and not kind._target(arguments, {}):
        print(f"(Your environment variables name the server that {tool} uses.)", file=sys.stderr)
    # With a variable such as PGHOST, leaving out the address would lead to that variable's server.
    elif is_elsewhere and not kind._target([], os.environ) and advice:
        print(advice, file=sys.stderr, flush=True)
    if is_elsewhere or " ".join(arguments) in kind._help_arguments:
        return kind._invocation(tool, arguments, None, os.environ)
    return kind._invocation(tool, arguments, choice.choose(kind.pin, tool, target), os.environ)
