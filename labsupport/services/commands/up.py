"""Run systems outside a notebook with ``python3 -m labsupport up nats etcd``, and stop them with ``down``.

If the variables that `up` prints are set, notebooks use these systems instead of starting their own.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import shlex
import signal
import sys
import tempfile
import time
from collections.abc import Iterator

from labsupport.errors import LearnerError
from labsupport.processes import cancellation, orphans, reaper
from labsupport.services import kinds
from labsupport.services.lifecycle.base import Service, start_all

ENDS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)


def systems() -> dict[str, type[Service]]:
    """Return the service classes that the `up` command can start, by command-line name.

    Each of these systems has a `LAB_*_URL` environment variable.
    """
    return {kind.pin.system: kind for kind in kinds() if kind.pin.image}


def up(arguments: argparse.Namespace) -> int:
    """Start the requested systems and print a shell `export` line for each. Run until Ctrl-C or the `down` command."""
    chosen = [_system(name) for name in arguments.systems]
    # The handler only records the signal. Python would discard an exception that it raised inside a finalizer, and an
    # exception from a second signal would interrupt the cleanup.
    received: list[int] = []
    for number in ENDS:
        signal.signal(number, lambda number, _frame: received.append(number))
    with contextlib.ExitStack() as to_end:
        # Create a temporary directory whose name contains this process's ID, so that `labsupport down` can find the
        # process. The directory is removed no matter how the process exits.
        to_end.callback(orphans.discard, orphans.private_directory("up"))
        services = [kind(**({"nodes": arguments.nodes} if arguments.nodes else {})) for kind in chosen]
        for service in services:
            to_end.callback(service.stop)
        with contextlib.suppress(cancellation.Canceled), cancellation.when(lambda: bool(received)):
            start_all(*services, external=False)
            for service in services:
                service.offer_to_tools()
                print(f"export {service.pin.variable}={shlex.quote(','.join(service.urls))}", flush=True)
            print("Running until Ctrl-C, or: python3 -m labsupport down", file=sys.stderr, flush=True)
            while not received:  # `signal.pause` would miss a signal that has just arrived, or reaches another thread.
                time.sleep(cancellation.POLL_INTERVAL_S)
    return 0


def down(arguments: argparse.Namespace) -> int:
    """Stop every `labsupport up` process of this user on this machine, and wait until all have exited."""
    found = dict(_running())
    for pid in found:
        # A process that was suspended with Ctrl-Z must resume before it can handle SIGTERM.
        os.kill(pid, signal.SIGCONT)
        os.kill(pid, signal.SIGTERM)
    while any(map(os.path.exists, found.values())):
        time.sleep(0.02)
    print(f"Stopped {len(found)}." if found else "Nothing was running.", file=sys.stderr)
    return 0


def _running() -> Iterator[tuple[int, str]]:
    """Yield the process ID and the private directory of each running `up` command."""
    for path, parts in reaper.directories_in(os.path.realpath(tempfile.gettempdir()), orphans.machine()):
        pid = int(parts["pid"])
        if os.path.basename(path)[parts.end() :].startswith("up-") and reaper.start_time(pid) == int(parts["start"]):
            yield pid, path


def _system(name: str) -> type[Service]:
    known = systems()
    if name.lower() not in known:
        raise LearnerError(f"There is no system {name!r}.", do=f"choose from {', '.join(known)}")
    return known[name.lower()]
