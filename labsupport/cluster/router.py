"""Route a cluster's messages in one thread, injecting faults and recording a trace.

Each node writes messages to its standard output and reads them from its standard input. The router connects them:

    n1's output -> take -> loss, duplication, delay -> arrive -> partition, crash, pause -> n2's input

Loss, duplication and delay are decided when a message is sent, using the link's random number generator. Partitions,
crashes and pauses also affect messages in flight, so they are checked on arrival.

A node is **up** once its process runs, and **ready** once it has responded to ``init``. Until it is ready, it receives
only responses to its own requests. Other messages are held and delivered in order later. When a node exits, the router
reads its remaining output before it reports the exit.

Only the router's thread may modify its state, and it never blocks on a full pipe. Other threads use `post` and `call`.
Messages are forwarded byte for byte. Faults depend on the process that wrote a message and not on its ``src``, because
a node may forward a request under a client's name.

Source: https://github.com/jepsen-io/maelstrom, doc/protocol.md and src/maelstrom/net.clj.
"""

from __future__ import annotations

import dataclasses
import threading
import time
from collections.abc import Callable, Sequence
from typing import Any

from labsupport.cluster import SERVICES, TRACE
from labsupport.cluster.ends import End, NodeEnd, ServiceEnd, Way, read, write
from labsupport.cluster.local_events import LocalEvent
from labsupport.cluster.report import NodeCrashed, Problems
from labsupport.errors import LearnerError, ServiceError
from labsupport.node.faults import Faults, Link
from labsupport.node.nemesis import Nemesis, Parted
from labsupport.node.runner import SECOND
from labsupport.node.trace import DISK_LOST
from labsupport.processes.loop import LoopThread

STARTER = "c0"  # `init` messages are sent under this client name.
# When the trace exceeds either of these limits, the routine events in its older half are discarded to save memory.
MOST_RECORDS, MOST_RECORDED_BYTES = 400_000, 200_000_000
MOST_HELD = 200_000  # The router queues at most this many messages for a node that is paused or starting.
LOOK_S = 0.05  # The router polls for exited processes at this interval.
# These are the routine kinds of event. When a trace grows too long, only these may be discarded.
_MANY = frozenset({"send", "deliver", "lose", "save", "timer", "timeout", "wake"})


def _answers(line: bytes) -> bool:
    """Return whether the JSON message in `line` is a response. The router delivers responses even to a node that is
    still starting.
    """
    return read(line.decode())["body"].get("in_reply_to") is not None


def stopped() -> ServiceError:
    """Return the error for an attempt to use a cluster after it has stopped."""
    return ServiceError("The cluster was stopped.", do="use it inside `with Cluster(...) as cluster:`")


def _calmed(rule: Link) -> Link:
    return dataclasses.replace(rule, loss=0.0, duplicate=0.0, straggle=0.0)


class Router(Parted, LoopThread):
    """The thread that carries a `Cluster`'s messages and manages its processes.

    Args:
        names, seed, faults, trace, together: See `Cluster`.
        spawn: A function that starts a node's process, given its name, its number of earlier starts, and its log.
        erase_disk: A function that deletes the files of the node with the given name.
    """

    def __init__(
        self,
        names: Sequence[str],
        spawn: Callable,
        erase_disk: Callable[[str], None],
        *,
        seed: int,
        faults: Faults,
        trace: bool,
        together: bool,
    ) -> None:
        super().__init__("cluster-router")
        # Event times are measured from `origin_s`. The method `begin` resets `origin_s` once all nodes have started.
        self.boot_s = self.origin_s = time.monotonic()
        self.faults, self.seed = faults, seed
        self._spawn, self._recording, self.together = spawn, trace, together
        self._erase_disk = erase_disk
        self.hosts: dict[str, NodeEnd] = {name: NodeEnd(name, self.write) for name in names}
        self.ends: dict[str, End] = {**self.hosts, **{name: ServiceEnd(name, seed, self.take) for name in SERVICES}}
        self.records: list[tuple] = []
        self.problems = Problems()
        self.crashed: dict[str, NodeCrashed] = {}  # These nodes have exited unexpectedly.
        self.changed = threading.Condition()  # This condition is notified when a node becomes ready or exits.
        self.to_flush: dict[NodeEnd, None] = {}
        self.nemesis = Nemesis(self, self.faults)
        self._number = self._recorded_bytes = 0
        self.loop.call_soon(self._look_around)

    # Lifecycle

    def begin(self) -> None:
        """Reset the cluster's clock to zero and start injecting faults. Call this once all nodes are ready. The events
        that were recorded during startup get negative times.
        """
        before = self.now_us
        self.origin_s += before / SECOND
        self.records[:] = [(when - before, *rest) for when, *rest in self.records]
        self.nemesis.begin()

    def let_go(self) -> None:
        for host in self.hosts.values():
            if host.up and host.process.poll() is not None:
                self._ended(host)
            elif host.up:
                host.up = False
                host.process.end()
                host.process.drain(lambda line: None)
                host.process.close()
        self._tell("", stopped())

    def post(self, act: Callable, *args: Any) -> None:
        try:
            super().post(act, *args)
        except RuntimeError:
            raise stopped() from None

    @property
    def now_us(self) -> int:
        """The microseconds since all nodes became ready."""
        return int(self.now_s * SECOND)

    @property
    def now_s(self) -> float:
        """The seconds since all nodes became ready."""
        return time.monotonic() - self.origin_s

    def host(self, name: str) -> NodeEnd:
        """Return the endpoint of the node `name`, or raise a `LearnerError` if there is no such node."""
        if name not in self.hosts:
            raise LearnerError(f"There is no node {name!r}.", do=f"choose from {', '.join(self.hosts)}")
        return self.hosts[name]

    def _at(self, when_us: int, act: Callable, host: Any, thing: Any) -> None:
        """Schedule ``act(host, thing)`` for the time `when_us`."""
        self.loop.call_at(self.origin_s + when_us / SECOND, act, host, thing)

    def write(self, host: NodeEnd, line: bytes) -> None:
        """Write a line to a node's standard input. If `self.together` is set, all the lines for that node from one
        iteration of the event loop are written at once.
        """
        if not host.process.write(line):
            self.problems.add(
                host.name, "full", f"{host.name} is not reading its standard input, so messages to it are dropped."
            )
        elif not self.together:
            self._flush(host)
        else:
            if not self.to_flush:
                self.loop.call_soon(self._flush_all)
            self.to_flush[host] = None

    def _flush_all(self) -> None:
        while self.to_flush:
            self._flush(self.to_flush.popitem()[0])

    def _forget(self) -> None:
        """Save memory by discarding routine events, such as messages and timers, from the older half of the trace.
        Client operations, faults and `ctx.note` events are kept.
        """
        half = len(self.records) // 2
        self.records[:half] = [record for record in self.records[:half] if record[1] not in _MANY]
        self._recorded_bytes //= 2

    # Messages

    def take(self, source: End, line: bytes) -> None:
        """Parse and route one line that the endpoint `source` has sent."""
        try:
            message = read(line.decode())
            way = source.ways.get(message["dest"])
            odd = way is None or message["body"].__class__ is not dict or message.get("src").__class__ is not str
        except (ValueError, TypeError, KeyError, RecursionError):
            self._stray(source, line)
            return
        if odd:
            line, way = self._look_closer(source, line, message)
        if way is None:
            return
        self._number = number = self._number + 1
        envelope = (number, source.name, way.target.name, None, line, None, None)
        way.sent += 1
        source.sent += 1
        if self._recording:
            self.records.append((self.now_us, "send", source.name, envelope))
            self._recorded_bytes += len(line)
        if way.direct:
            self._arrive(way, envelope)
        else:
            self._travel(way, envelope)

    def _travel(self, way: Way, envelope: tuple) -> None:
        rule, stream = way.rule, way.random
        if rule.loss and stream.random() < rule.loss:
            self._lose(way, envelope, "lost on the way")
            return
        for _ in range(2 if rule.duplicate and stream.random() < rule.duplicate else 1):
            self._at(self.now_us + rule.draw_delay_us(stream), self._arrive, way, envelope)

    def _arrive(self, way: Way, envelope: tuple) -> None:
        target = way.target
        if self.cuts and (way.source.name, target.name) in self.cuts:
            self._lose(way, envelope, "partition")
        elif not target.up:
            self._lose(way, envelope, "receiver is down")
        elif target.paused or not (target.ready or _answers(envelope[4])):
            if len(target.backlog) < MOST_HELD:
                target.backlog.append((way, envelope))
            else:
                self._lose(way, envelope, "too much is waiting")
        else:
            way.received += 1
            if self._recording:
                self.records.append((self.now_us, "deliver", target.name, envelope))
            target.receive(envelope[4])

    def _lose(self, way: Way, envelope: tuple, why: str) -> None:
        if self._recording:
            self.records.append((self.now_us, "lose", way.target.name, (envelope, why)))

    def _release(self, host: NodeEnd) -> None:
        """Deliver the messages that were queued while a node was paused or starting. If the node is down, drop them."""
        backlog, host.backlog = host.backlog, []
        for way, envelope in backlog:
            self._arrive(way, envelope)

    def _look_closer(self, source: End, line: bytes, message: dict) -> tuple[bytes, Way | None]:
        """Handle the special cases of routing: a malformed message, a message addressed to the router itself, and the
        first message from a sender to a receiver, whose link does not exist yet.

        Return the line to forward and its link. The link is None if the message must not be forwarded.
        """
        dest, body = message["dest"], message["body"]
        if not isinstance(body, dict):
            self._stray(source, line)
            return line, None
        if dest == TRACE:
            self._record_local_event(source, line, body)
            return line, None
        if dest == STARTER:
            self._started(source, body)
            return line, None
        if not isinstance(message.get("src"), str):
            self.problems.nameless(source.name, line)
            line = write({**message, "src": source.name})
        if dest in source.ways:
            return line, source.ways[dest]
        target = self.ends.get(dest) if isinstance(dest, str) else None
        if target is None:
            self.problems.nowhere(source.name, dest, line, self.ends)
            return line, None
        way = source.ways[dest] = Way(source, target, self.faults.rule(source.name, dest, True), self.seed)
        return line, way

    def _stray(self, source: End, line: bytes) -> None:
        text = line.decode(errors="replace").rstrip("\r")
        if text.strip():
            self.problems.stray(source.name, text)

    def _record_local_event(self, source: End, line: bytes, body: dict) -> None:
        """Add an event that a node's process has reported, such as a timer or a save, to the trace. `body` is the JSON
        body of the report.
        """
        event = LocalEvent.from_body(body)
        if event is None:
            self._stray(source, line)
            return
        self._recorded_bytes += len(line)
        self.records.append((self.now_us, event.kind, source.name, event.detail))

    def _started(self, source: End, body: dict) -> None:
        if body.get("type") == "init_ok" and isinstance(source, NodeEnd) and not source.ready:
            source.ready = True
            self._release(source)
            with self.changed:
                self.changed.notify_all()
        elif body.get("type") == "error":
            self.problems.add(source.name, "init", f"{source.name} responded to init with an error: {body.get('text')}")

    # Processes

    def restart(self, name: str) -> None:
        """Start a node's process and send it ``init``. Do nothing if the node is already up."""
        host = self.hosts[name]
        if host.up:
            return
        process = host.process = self._spawn(name, host.lives, host.log)
        self.records.append((self.now_us, "restart" if host.lives else "start", name, None))
        host.up, host.lives = True, host.lives + 1
        self.crashed.pop(name, None)
        self.loop.add_reader(process.output, self._readable, host)
        self.loop.add_reader(process.errors, self._errors_readable, host)
        body = {"type": "init", "msg_id": 1, "node_id": name, "node_ids": list(self.hosts)}
        self.write(host, write({"src": STARTER, "dest": name, "body": body}))

    def _readable(self, host: NodeEnd) -> None:
        lines = host.process.read()
        if lines is None:
            # The node has closed its standard output, but may still be running. `_look_around` polls for its exit.
            self.loop.remove_reader(host.process.output)
            return
        for line in lines:
            self.take(host, line)
        if len(self.records) > MOST_RECORDS or self._recorded_bytes > MOST_RECORDED_BYTES:
            self._forget()

    def _errors_readable(self, host: NodeEnd) -> None:
        if not host.process.read_errors():
            self.loop.remove_reader(host.process.errors)

    def _flush(self, host: NodeEnd) -> None:
        if not host.up:
            return
        if host.process.flush():
            self.loop.remove_writer(host.process.input)
        else:
            self.loop.add_writer(host.process.input, self._flush, host)

    def _look_around(self) -> None:
        for host in self.hosts.values():
            if host.up and host.process.poll() is not None:
                self._ended(host)
        self.loop.call_later(LOOK_S, self._look_around)

    def _ended(self, host: NodeEnd) -> None:
        """Record that a node exited unexpectedly, and fail the requests that are waiting for a response
        from that node.
        """
        self._bury(host)
        error = self.problems.death(host.name, host.process.poll() or 0, host.process.last_words, host.ready)
        self.records.append((self.now_us, "error", host.name, error.what))
        self.records.append((self.now_us, "crash", host.name, "by itself"))
        host.ready = False
        self.crashed[host.name] = error
        self._tell(host.name, error)

    def _bury(self, host: NodeEnd) -> None:
        """Clean up after a node's process has ended. Route its remaining output, close its pipes, and drop the messages
        that were queued for it.
        """
        process = host.process
        self.loop.remove_writer(process.input)
        for fd in (process.output, process.errors):
            self.loop.remove_reader(fd)
        process.drain(lambda line: self.take(host, line))
        process.close()
        host.up = host.paused = False
        self._release(host)

    def _tell(self, name: str, error: BaseException) -> None:
        for end in self.ends.values():
            end.lose(name, error)
        with self.changed:
            self.changed.notify_all()

    # Faults

    def crash(self, name: str, at_save: str = "", lose_disk: bool = False) -> None:
        """Kill a node now, and delete its files if `lose_disk` is set. Nothing happens if the node is down."""
        host = self.hosts[name]
        if host.up and host.process.poll() is not None:
            self._ended(host)
        elif host.up:
            host.process.end()
            self.records.append((self.now_us, "crash", name, DISK_LOST if lose_disk else None))
            self._bury(host)
            host.ready = False
            if lose_disk:
                self._erase_disk(name)

    def pause(self, name: str) -> None:
        if self.hosts[name].up:
            self.hosts[name].process.pause()
        super().pause(name)

    def resume(self, name: str) -> None:
        if self.hosts[name].paused:
            self.hosts[name].process.resume()
        super().resume(name)

    def calm(self) -> None:
        """End all faults: heal partitions, resume and restart nodes, and stop losing and duplicating messages."""
        self.nemesis.stopped = True
        self.heal()
        links = {pair: _calmed(rule) for pair, rule in self.faults.links.items()}
        self.faults = dataclasses.replace(self.faults, link=_calmed(self.faults.link), links=links)
        for end in self.ends.values():
            for way in end.ways.values():
                way.follow(_calmed(way.rule))
        for name in self.hosts:
            self.resume(name)
            if name not in self.crashed:
                self.restart(name)
