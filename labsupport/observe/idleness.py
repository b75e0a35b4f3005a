"""Tell from outside when a program that never exits has finished its work.

A program is idle while it and the servers are asleep, or while it only repeats messages, as a poller does. Time spent
waiting for a CPU or a disk is not idle, so a busy machine only makes the wait longer.
"""

from __future__ import annotations

import re
import time
from collections.abc import Hashable, Iterable, Sequence

from labsupport.observe.wiretap import WireEvent
from labsupport.processes import platforms
from labsupport.services.lifecycle.base import running_services

POLL_INTERVAL_S = 0.025
BUSY = platforms.RUNNABLE | {"D", "U"}  # Linux and macOS use these letters for a wait for the disk.
TIMESTAMP = re.compile(r"\b1\d{9,18}(\.\d+)?\b")


def shape(event: WireEvent) -> Hashable:
    """Return what a message has in common with its repetitions. A poll often carries the current time."""
    return event.who, event.peer, event.sent, TIMESTAMP.sub("", " ".join([event.text, *event.words]))


class IdleTimer:
    """Follows the messages that are appended to a list from now on.

    Attributes:
        idle_s: The idle time since the last message that was neither routine nor a repetition.
        longest_gap_s: The longest idle time that such a message has ended.
        has_news: Whether there has been such a message.
        is_polling: Whether repetitions have followed the last one.
    """

    def __init__(self, messages: Sequence[WireEvent]) -> None:
        self.idle_s = 0.0
        self.longest_gap_s = 0.0
        self.has_news = False
        self.is_polling = False
        self._messages = messages
        self._read = len(messages)
        self._shapes: set[Hashable] = set()

    def wait(self, pids: Iterable[int]) -> None:
        """Sleep briefly, and update the attributes. `pids` are the program's processes."""
        time.sleep(POLL_INTERVAL_S)
        arrived = self._messages[self._read :]
        self._read += len(arrived)
        shapes = {shape(event) for event in arrived if not event.is_routine}
        if shapes - self._shapes:
            self._shapes |= shapes
            self.longest_gap_s = max(self.longest_gap_s, self.idle_s)
            self.idle_s = 0.0
            self.has_news = True
            self.is_polling = False
            return
        self.is_polling |= bool(shapes)
        servers = [pid for service in running_services() for node in service._nodes if (pid := node.pid)]
        if arrived or not platforms.thread_states(*pids, *servers) & BUSY:
            self.idle_s += POLL_INTERVAL_S
