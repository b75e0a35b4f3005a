"""A minimal single-threaded Maelstrom runtime for the node programs of these tests, using only the standard library."""

from __future__ import annotations

import json
import os
import select
import sys
import time
from types import SimpleNamespace

FLAW = sys.argv[1] if len(sys.argv) > 1 else ""  # The argument selects the bug that the program should have.


class Wire:
    """A node that calls ``handler(body, sender)`` for each type of message, and replies with any result but None."""

    def __init__(self, **handlers):
        self.me = ""
        self.peers = []
        self.handlers = handlers
        self._callbacks = {}
        self._last_msg_id = 0
        self._timers = []

    def every(self, interval_s, action):
        """Call `action` periodically, once the node is initialized."""
        self._timers.append(SimpleNamespace(due=time.monotonic() + interval_s, interval_s=interval_s, action=action))

    def send(self, dest, body):
        os.write(1, json.dumps({"src": self.me, "dest": dest, "body": body}).encode() + b"\n")

    def request(self, dest, body, callback):
        """Send a request, and pass the body of its reply to `callback`."""
        self._last_msg_id += 1
        self._callbacks[self._last_msg_id] = callback
        self.send(dest, {**body, "msg_id": self._last_msg_id})

    def run(self):
        buffer = b""
        while True:
            wait = min((timer.due - time.monotonic() for timer in self._timers), default=None)
            if select.select([0], [], [], None if wait is None else max(wait, 0))[0]:
                data = os.read(0, 65536)
                if not data:
                    return
                *lines, buffer = (buffer + data).split(b"\n")
                for line in lines:
                    self._dispatch(json.loads(line))
            for timer in self._timers:
                if timer.due <= time.monotonic():
                    timer.due = time.monotonic() + timer.interval_s
                    if self.me:
                        timer.action()

    def _dispatch(self, message):
        body = message["body"]
        sender = message["src"]
        if body.get("in_reply_to") in self._callbacks:
            self._callbacks.pop(body["in_reply_to"])(body)
            return
        if body["type"] == "init":
            self.me = body["node_id"]
            self.peers = [name for name in body["node_ids"] if name != self.me]
            reply = {"type": "init_ok"}
        else:
            reply = self.handlers[body["type"]](body, sender)
        if reply is not None:
            self.reply(sender, body, reply)

    def reply(self, sender, body, reply):
        """Send the reply to the request `body`. A handler that returned None can call this later."""
        self.send(sender, {**reply, "in_reply_to": body["msg_id"]})
