"""Run election candidates as separate processes that can be paused, and record a trace of what they do."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from typing import Any

from labsupport.node.trace import Trace
from labsupport.processes.owned import OwnedProcess

STORE = "etcd"


class Leaders:
    """Run the same program once for each candidate.

    Args:
        program: Python source code that receives etcd's address and the candidate's name as arguments. It must print
            its fencing token when it is elected, do its work after reading a line from standard input, and then exit.
        url: The address of etcd.

    In this example, each new candidate takes over at once. The program does not fence its write, so the former leader
    overwrites its successor's schedule when it resumes.

    >>> from labsupport import Etcd
    >>> from labsupport.lessons.l09_leader_election.frozen import Leaders
    >>> from labsupport.lessons.l09_leader_election.leases import get
    >>> program = '''
    ... import sys
    ... from labsupport.lessons.l09_leader_election.leases import put
    ... url, me = sys.argv[1:]
    ... print(put(url, "leader", me), flush=True)
    ... sys.stdin.readline()
    ... put(url, "schedule", f"by {me}")
    ... '''
    >>> server = Etcd().start(external=False)
    >>> candidates = Leaders(program, server.url)
    >>> candidates.start("ann")
    >>> candidates.pause("ann")
    >>> candidates.start("bob")
    >>> candidates.work("bob")
    >>> candidates.resume("ann")
    >>> candidates.work("ann")
    >>> get(server.url, "leader"), get(server.url, "schedule")
    ('bob', 'by ann')
    >>> server.stop()
    """

    def __init__(self, program: str, url: str) -> None:
        self._program, self._url, self._began = program, url, time.monotonic()
        self._processes: dict[str, OwnedProcess] = {}
        self._records: list[tuple] = []

    def start(self, name: str) -> None:
        """Start a candidate and wait until it has been elected.

        Args:
            name: The candidate's name, which the program receives as its second argument.

        Raises:
            ValueError: The program exited without printing a line, or its first line is not an integer.
        """
        command = [sys.executable, "-c", self._program, self._url, name]
        process = OwnedProcess(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self._processes[name] = process
        self._record("start", name)
        token = int(process.stdout.readline())
        self._record("note", name, (f"is elected with token {token}", {}))

    def pause(self, name: str) -> None:
        """Pause a candidate's process with SIGSTOP.

        Args:
            name: The name of a started candidate.

        Raises:
            KeyError: No candidate with this name has been started.
        """
        self._processes[name].pause()
        self._record("pause", name)

    def resume(self, name: str) -> None:
        """Resume a paused candidate with SIGCONT.

        Args:
            name: The name of a paused candidate.

        Raises:
            KeyError: No candidate with this name has been started.
        """
        self._record("resume", name)
        self._processes[name].resume()

    # Notebooks of earlier releases use these names.
    freeze = pause
    go_on = resume

    def work(self, name: str) -> None:
        """Tell a candidate to do its work, and wait until its process exits.

        Args:
            name: The name of a started candidate. If it is paused, this call blocks, so resume it first.

        Raises:
            KeyError: No candidate with this name has been started.
        """
        line = json.dumps({"body": {"type": "write", "by": name}})
        message = (len(self._records), name, STORE, None, line)
        self._record("send", name, message)
        self._processes[name].communicate(b"\n")
        self._record("deliver", STORE, message)

    @property
    def trace(self) -> Trace:
        """The events recorded so far, with their wall-clock times."""
        return Trace((*self._processes, STORE), self._records)

    def _record(self, kind: str, who: str, detail: Any = "") -> None:
        self._records.append((int((time.monotonic() - self._began) * 1e6), kind, who, detail))
