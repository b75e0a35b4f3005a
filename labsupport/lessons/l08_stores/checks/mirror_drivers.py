"""Run the learner's `mirror` in a child process, and report its table and its attempts to connect."""

from __future__ import annotations

import itertools
import sys
import threading
import time
from typing import Any

from labsupport.observe.child import Tell
from labsupport.observe.child.clock import CLOCK
from labsupport.observe.child.peer import Peer
from labsupport.observe.child.returned import capture

PREFIX = "stock/"
REPORT_INTERVAL_S = 0.01
MAX_PAUSE_S = 3.0  # A mirror that sleeps for longer between two attempts cannot catch up in time.


def run_mirror(given: Any, tell: Tell, check: Peer, url: str) -> None:
    """Run the learner's function, while another thread reports each change of its dictionary."""
    table: dict[str, str] = {}
    requests = 0

    def report() -> None:
        reported = None
        while True:
            if (now := dict(table)) != reported:
                tell("table", now=capture(now))
                reported = now
            time.sleep(REPORT_INTERVAL_S)

    def notice_request(event: str, arguments: object) -> None:
        nonlocal requests
        if event == "socket.connect":
            requests += threading.current_thread() is threading.main_thread()

    def wait_for_retry() -> None:
        """Return once the main thread has begun two more requests, so that the first of them must have ended."""
        earlier = requests
        while requests < earlier + 2:
            time.sleep(REPORT_INTERVAL_S)

    threading.Thread(target=report, daemon=True).start()
    check.offer({"wait_for_retry": wait_for_retry})
    sys.addaudithook(notice_request)
    given.mirror(url, PREFIX, table)


def run_without_etcd(given: Any, tell: Tell, url: str, attempts: int) -> None:
    """Let this many connection attempts fail, and skip the sleeps between them.

    Report the longest pause if a single thread makes all attempts. Otherwise, a sleep need not delay the next attempt.
    """
    connecting: set[int] = set()
    numbers = itertools.count(1)
    paused_s = 0.0

    def notice_sleep(seconds: float) -> None:
        nonlocal paused_s
        if threading.get_ident() in connecting:
            paused_s += seconds

    def notice_attempt(event: str, arguments: object) -> None:
        nonlocal paused_s
        if event != "socket.connect":
            return
        connecting.add(threading.get_ident())
        number = next(numbers)
        longest_s = paused_s if len(connecting) == 1 else 0.0
        paused_s = 0.0
        if number > attempts or longest_s > MAX_PAUSE_S:
            tell("outage", attempts=number - 1, paused_s=longest_s)
            threading.Event().wait()

    CLOCK.on_sleep = notice_sleep
    CLOCK.skip_sleeps()
    sys.addaudithook(notice_attempt)
    given.mirror(url, PREFIX, {})
