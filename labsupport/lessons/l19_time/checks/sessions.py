"""The check of exercise 19.3: gateways give each session the four session guarantees over lagging replicas.

The monitor judges the guarantees by the comments themselves, and treats a token as opaque. See D. Terry et al.,
*Session Guarantees for Weakly Consistent Replicated Data*, PDIS 1994.
"""

from __future__ import annotations

import dataclasses
import itertools
import json
import reprlib
from collections.abc import Sequence
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.weighted import opening, weight
from labsupport.lessons.l19_time.checks.monitored import (
    DELAYS_S,
    LONG_HISTORY,
    LONGEST_DELAY_S,
    NAMES,
    STRINGS,
    MonitoredTrial,
    Request,
    RequestMonitor,
    describe,
    read_fields,
)
from labsupport.lessons.l19_time.checks.replicas import FAULTS, Replicas, merged
from labsupport.node.faults import Link
from labsupport.sim.evidence import Deadline
from labsupport.sim.scripted import BrokenInvariant, Packet, ScriptedWorld, StandIn

GATEWAYS = ("g1", "g2")
TOPICS = ("lunch", "travel", "music")
USERS = ("ann", "bob", "cleo", "dan", "eve", "finn")
# With every link, a replica responds within 20 ms.
LINKS = (Link(delay_ms=2, least_ms=5), Link(delay_ms=4.4, least_ms=1), Link(delay_ms=0, least_ms=9.9))
EARLIER_WRITES = (0, 8, 9, 99, 255, 999, 65_535)  # The next writes need another digit or byte.
REPLY_S = 2.0
MAX_TOKEN_CHARS = 300


@dataclasses.dataclass
class Session:
    """One user's sequence of requests.

    Attributes:
        written, read: The topic of each comment that the session has written or read.
        served: The merged versions of all responses that may have served it. A replica with this version must suffice.
        operation: The topic of the open request and, for a write, its comment. It is empty between requests.
        responses: The replicas' responses that its gateway has received during the open request.
    """

    name: str
    token: Any = None
    written: dict[str, str] = dataclasses.field(default_factory=dict)
    read: dict[str, str] = dataclasses.field(default_factory=dict)
    served: dict[str, int] = dataclasses.field(default_factory=dict)
    operation: dict[str, str] = dataclasses.field(default_factory=dict)
    gateway: str = ""
    responses: list[Packet] = dataclasses.field(default_factory=list)


class SessionMonitor(RequestMonitor):
    """Checks the read guarantees at each reply, and the write guarantees whenever a replica receives a write.

    Attributes:
        sender: The session whose request the script is about to send.
    """

    sender: Session

    def __init__(self, world: ScriptedWorld, replicas: Replicas) -> None:
        super().__init__(world)
        self.replicas = replicas
        self._sessions: dict[int | None, Session] = {}
        self._authors: dict[str, Session] = {}  # This holds each comment's session, as it was before that write.

    def requested(self, request: Request) -> None:
        session = self._sessions[request.packet.request_id] = self.sender
        if (comment := session.operation.get("comment")) is not None:
            self._authors[comment] = dataclasses.replace(session, written={**session.written}, read={**session.read})

    def delivered(self, packet: Packet) -> None:
        super().delivered(packet)
        if packet.sender in self.replicas.names:
            for request_id in self.pending:
                if (session := self._sessions[request_id]).gateway == packet.receiver:
                    session.responses.append(packet)
        elif packet.receiver in self.replicas.names and packet.type == "insert":
            self._judge_insert(packet)

    def _judge_insert(self, packet: Packet) -> None:
        comment = packet.fields["comment"]
        author = self._authors.get(comment)
        if author is None or author.operation["topic"] != packet.fields["topic"]:
            raise BrokenInvariant(
                f"{packet.sender} sent {describe(packet)}, which no client has requested", requirement=1
            )
        for earlier in author.written | author.read:
            if earlier not in self.replicas.topics[packet.receiver]:
                is_own = earlier in author.written
                raise BrokenInvariant(
                    f"{packet.sender} inserted {comment!r} at {packet.receiver}, which lacks {earlier!r}, although "
                    f"{author.name} had {'written' if is_own else 'read'} that comment before",
                    misconception="write_overtakes_write" if is_own else "write_overtakes_read",
                    nodes=GATEWAYS,
                )

    def replied(self, request: Request, reply: Packet) -> None:
        session = self._sessions[request.packet.request_id]
        if "comment" in session.operation:
            sources = self._judge_write(session, reply)
        else:
            sources = self._judge_read(session, reply)
        session.token = reply.fields["token"]
        if (size := len(json.dumps(session.token))) > MAX_TOKEN_CHARS:
            raise BrokenInvariant(
                f"{session.name}'s token has {size} characters as JSON; the limit is {MAX_TOKEN_CHARS}",
                misconception="token_too_large",
                nodes=GATEWAYS,
            )
        session.served = merged([session.served, *(source.fields["version"] for source in sources)])
        session.operation = {}
        session.responses = []

    def _judge_write(self, session: Session, reply: Packet) -> list[Packet]:
        """Check an acknowledgement, and return the responses on which it may rest."""
        read_fields(reply, "comment_added", token=object, requirement=1)
        comment = session.operation["comment"]
        sources = [
            response
            for response in session.responses
            if comment == response.fields.get("comment") or comment in response.fields.get("comments", ())
        ]
        if not sources:
            raise BrokenInvariant(
                f"{reply.sender} acknowledged {comment!r} before any replica had confirmed it",
                nodes=GATEWAYS,
                requirement=1,
            )
        session.written[comment] = session.operation["topic"]
        return sources

    def _judge_read(self, session: Session, reply: Packet) -> list[Packet]:
        """Check the result of a read, and return the responses from which it may have come."""
        comments, _ = read_fields(reply, "comment_list", comments=list, token=object, requirement=1)
        topic = session.operation["topic"]
        sources = [
            response
            for response in session.responses
            if response.fields.get("topic") == topic
            and sorted(response.fields["comments"]) == sorted(comments, key=str)
        ]
        result = f"{session.name}'s read of {topic!r} returned {reprlib.repr(comments)}"
        if not sources:
            raise BrokenInvariant(
                f"{result}, which no replica had returned during that request", nodes=GATEWAYS, requirement=1
            )
        for earlier, its_topic in (session.written | session.read).items():
            if its_topic == topic and earlier not in comments:
                is_own = earlier in session.written
                raise BrokenInvariant(
                    f"{result}, without {earlier!r}, which that session had {'written' if is_own else 'read'} before",
                    misconception="misses_own_write" if is_own else "read_goes_backward",
                    nodes=GATEWAYS,
                )
        session.read.update(dict.fromkeys(comments, topic))
        return sources

    def servable(self) -> list[tuple[Session, str]]:
        """Return each waiting session with each reachable replica that is recent enough for it."""
        waiting = [self._sessions[request_id] for request_id in self.pending]
        replicas = self.replicas
        return [(one, name) for one in waiting for name in replicas.reachable if replicas.covers(name, one.served)]

    def allows_pause(self) -> bool:
        return not self.servable()

    def require_progress(self) -> None:
        for session, replica in self.servable():
            since_s = self.world.now_s - REPLY_S
            has_tried = any(
                (one.sender, one.receiver) == (session.gateway, replica) and one.at_s > since_s
                for one in self.world.packets.values()
            )
            raise BrokenInvariant(
                f"{session.gateway} did not answer {session.name} within {REPLY_S:g} s, although {replica} was "
                "reachable and recent enough for that session",
                misconception={"replica_not_tried": not has_tried},
                nodes=[session.gateway],
                about=[replica, Deadline()],
                requirement=6,
            )


class SessionsCheck(MonitoredTrial):
    """Move sessions between gateways and replicas, while the script controls replication."""

    passed = "every session had all four guarantees, and was served whenever a reachable replica was recent enough"
    monitor: SessionMonitor
    unusual_comments: list[str]

    @situation("a new session reads a comment", requirement=1)
    @opening
    def first_read(self) -> None:
        self.start(3)
        self.replicas.insert("r1", TOPICS[0], "guest-1")
        self.operate("ann", "read", at="r1")

    @situation("a session writes, and then reads near a lagging replica", requirement=2)
    def reads_own_write(self) -> None:
        self.start(3)
        self.operate("ann", "write", at="r1")
        self.operate("ann", "read", at="r2")
        self.finish()

    @situation("a session reads, and then reads near a lagging replica", requirement=3)
    def reads_twice(self) -> None:
        self.start(3)
        self.operate("bob", "write", at="r2")
        self.operate("ann", "read", at="r2")
        self.operate("ann", "read", at="r1")
        self.finish()

    @situation("a session writes, and then writes near a lagging replica", requirement=4)
    def writes_twice(self) -> None:
        self.start(3)
        self.operate("ann", "write", at="r3")
        self.operate("ann", "write", at="r1", topic="travel")
        self.finish()

    @situation("a session reads, and then writes near a lagging replica", requirement=5)
    def writes_after_read(self) -> None:
        self.start(3)
        self.operate("bob", "write", at="r1")
        self.operate("ann", "read", at="r1")
        self.operate("ann", "write", at="r2", topic="travel")
        self.finish()

    @situation("a replica has more writes, but not those of the session", requirement=2)
    def concurrent_versions(self) -> None:
        for own, other in (("r1", "r2"), ("r2", "r1")):
            self.start(2)
            self.operate("ann", "write", at=own)
            for _ in range(3):
                self.operate("bob", "write", at=other)
            self.operate("ann", "read", at=other)
            self.replicas.reach_only(own)
            self.must_serve()
            self.operate("ann", "read", at=own)
            self.finish()

    @situation("the only reachable replica catches up after a long time", requirement=6)
    def long_lag(self) -> None:
        short_lags = (("read", 5, 3.0), ("write", 5, 8.0))
        for action, replicas, lag_s in (*short_lags, ("read", 2, LONGEST_DELAY_S), ("write", 2, LONGEST_DELAY_S)):
            self.start(replicas)
            self.operate("ann", "write", at="r1")
            self.operate("ann", action, at="r2")
            self.wait_long(lag_s, effort=2000)
            self.catch_up("r2")

    @situation("several sessions write at once, and only the first write is replicated", requirement=2)
    def racing_writes(self) -> None:
        self.start(2)
        self.replicas.reach_only("r1")
        for session in self.sessions.values():
            self.begin(session, "write", TOPICS[0], self.replicas.names)
        has_write = self.wait_until(lambda: self.replicas.topics["r1"], REPLY_S, interval_s=0.0002)
        self.world.reached("r1 receives a write", has_write)
        self.replicas.sync("r1", "r2")
        self.must_serve()
        for user in self.sessions:
            self.operate(user, "read", at="r2")
        self.finish()

    @situation("a replica becomes unreachable in the middle of a write", requirement=6)
    def interrupted_write(self) -> None:
        for fault in FAULTS:
            self.start(2)
            self.operate("ann", "write", at="r1")
            self.begin(self.sessions["ann"], "write", TOPICS[0], self.replicas.names)
            self.wait(0.0095)
            self.replicas.reach_only("r2", fault=fault)
            self.wait(0.6)
            self.replicas.sync("r1", "r2")
            self.must_serve()
            self.finish()

    @situation("a session uses many topics, and then reads one with many comments", requirement=7)
    def long_session(self) -> None:
        self.start(2)
        for number in range(80):
            self.operate("ann", "read" if number % 2 else "write", at="r1", topic=f"topic-{number}")
        for number in range(LONG_HISTORY):
            self.replicas.insert("r1", TOPICS[0], f"guest-{number}")
        self.operate("ann", "read", at="r1")

    @situation("a session reads an empty topic, and then only its farthest replica is recent enough", requirement=6)
    def farthest_replica(self) -> None:
        self.start(5)
        self.operate("ann", "write", at="r5")
        self.operate("ann", "read", at="r5", topic="travel")
        self.replicas.reach_only(*self.replicas.names)
        self.begin(self.sessions["ann"], "read", TOPICS[0], self.replicas.names)
        self.must_serve()

    @situation("a write is replicated to another replica just before its retry arrives there", requirement=2)
    def replicated_before_retry(self) -> None:
        self.start(3)
        session = self.sessions["ann"]
        self.replicas.reach_only("r1")
        self.begin(session, "write", TOPICS[0], self.replicas.names)
        has_write = self.wait_until(lambda: self.replicas.topics["r1"], REPLY_S, interval_s=0.002)
        self.world.reached("r1 receives a write", has_write)
        self.replicas.reach_only("r2")
        self.replicas.sync_before_insert["r2"] = "r1"
        self.crash(session.gateway)
        self.must_serve()
        self.operate("ann", "read", at="r3")
        self.finish()

    @situation("a request fails at the same step again and again", requirement=6)
    def repeated_failure(self) -> None:
        steps = (("read", "fetch"), ("write", "fetched"), ("write", "insert"), ("write", "inserted"))
        for (action, wire_type), effort in zip(steps, (4500, 500, 1000, 300), strict=True):
            self.start(2)
            self.operate("ann", "write", at="r1")
            self.replicas.fail_at_each(wire_type)
            self.begin(self.sessions["ann"], action, TOPICS[0], self.replicas.names)
            self.wait_long(LONGEST_DELAY_S, effort)
            self.catch_up("r1")

    @situation("a session can be served while the others wait", requirement=6)
    def others_wait(self) -> None:
        for action in ("read", "write"):
            self.start(2, users=len(USERS))
            self.switch_probability = 0.0
            for user in USERS[1:]:
                self.operate(user, "write", at="r1")
            for user in reversed(USERS):
                self.operate(user, action, at="r2")

    @situation("a replica fails during a write, and the other one has only what the session needs", requirement=6)
    def older_survivor(self) -> None:
        for wire_type in ("insert", "inserted"):
            self.start(2)
            self.operate("ann", "write", at="r1")
            self.replicas.sync("r1", "r2")
            self.operate("bob", "write", at="r1")
            self.replicas.fail_at_each(wire_type)
            self.begin(self.sessions["ann"], "write", TOPICS[0], self.replicas.names)
            self.wait(0.5)
            self.replicas.reach_only("r2")
            self.must_serve()

    @situation("random sessions, lag, unreachable replicas and gateway crashes", requirement=6)
    @weight(12)
    def search(self) -> None:
        random = self.random
        count = random.randint(2, 5)
        self.start(random.choice((count, random.sample(NAMES, count))), random.choice(LINKS), random.choice((2, 3, 6)))
        names = self.replicas.names
        if random.random() < 0.5:
            self.replicas.assume_earlier_writes({name: random.choice(EARLIER_WRITES) for name in names})
        strings = random.choice(((), (*STRINGS, "long" * 80)))
        self.unusual_comments = random.sample(strings, len(strings))
        topics = random.sample(strings or TOPICS, random.randint(1, 3))
        self.switch_probability = random.choice((0.0, 0.5, 1.0))
        always = {"read": random.randint(3, 8), "write": random.randint(3, 8), "sync": random.randint(1, 3)}
        faults = {"outage": 2, "interrupt": 2, "one suitable": 2, "none suitable": 1, "crash": 1, "idle": 1}
        for action in self.random_actions(24, always, faults):
            session = random.choice(list(self.sessions.values()))
            if action == "sync":
                self.replicas.sync(*random.sample(names, 2))
            elif action == "outage":
                self.limit_reach(random.sample(names, random.randint(0, count)))
            elif action == "crash":
                self.crash(random.choice(GATEWAYS))
            elif action == "idle":
                self.must_serve()
                self.wait_long(random.choice(DELAYS_S))
            else:
                self.random_request(session, action, random.choice(topics))
            self.wait(random.choice((0.0, 0.01, 0.04, 0.08)))
        if random.random() < 0.3:
            self.crash(random.choice(GATEWAYS), restarts=False)
        self.finish(topics[0])

    def random_request(self, session: Session, action: str, topic: str) -> None:
        """Start a request unless the session has an open one, and apply the action's fault to that request."""
        random = self.random
        names = random.sample(self.replicas.names, len(self.replicas.names))
        lagging = [name for name in names if not self.replicas.covers(name, session.served)]
        if action == "one suitable":
            self.limit_reach([name for name in names if name not in lagging][-1:])
        elif action == "none suitable":
            self.limit_reach(lagging)
        if not session.operation:
            kind = action if action in ("read", "write") else random.choice(("read", "write", "write"))
            self.begin(session, kind, topic, names)
        if action == "interrupt":
            self.interrupt()
        elif action == "none suitable":
            self.wait_long(random.choice((0.3, *DELAYS_S)))
            self.catch_up(random.choice(lagging or names))
        if action not in ("read", "write"):
            self.must_serve()
            self.limit_reach(names)

    def interrupt(self) -> None:
        """Make a replica unreachable at one of the next steps of a request, and perhaps crash the gateway too."""
        random = self.random
        handled = self.replicas.handled
        target = len(handled) + random.randint(1, 3)
        known = len(handled)
        self.step_until(lambda: len(handled) >= target or any(one.type == "insert" for one in handled[known:]), 0.3)
        if len(handled) == known:
            return
        packet = handled[-1]
        others = [name for name in self.replicas.names if name != packet.receiver]
        self.wait(random.choice((0.0, 0.0001)))  # This decides whether the response still gets through.
        self.limit_reach(others)
        if random.random() < 0.5:
            self.replicas.sync(packet.receiver, random.choice(others))
        if random.random() < 0.3:
            self.crash(packet.sender)
        self.wait(0.25)

    def limit_reach(self, names: Sequence[str]) -> None:
        self.replicas.reach_only(*names, fault=self.random.choice(FAULTS))

    def start(self, replicas: int | Sequence[str], link: Link = LINKS[0], users: int = 3) -> None:
        names = [f"r{number}" for number in range(1, replicas + 1)] if isinstance(replicas, int) else replicas
        self.create_world({**dict.fromkeys(GATEWAYS, self.kind), **dict.fromkeys(names, StandIn)}, link=link)
        self.replicas = Replicas(self.world, names)
        self.monitor = SessionMonitor(self.world, self.replicas)
        self.sessions = {name: Session(name) for name in USERS[:users]}
        self.comments = 0
        self.unusual_comments = []
        self.switch_probability = 1.0
        self.wait(0.01)

    def operate(self, user: str, action: str, *, at: str, topic: str = TOPICS[0]) -> None:
        """Send a request while only the replica `at` is reachable. It may stay open if that replica lags."""
        session = self.sessions[user]
        self.replicas.reach_only(at)
        self.begin(session, action, topic, sorted(self.replicas.names, key=lambda name: name != at))
        self.must_serve()
        self.wait_until(lambda: not session.operation, 0.7)

    def begin(self, session: Session, action: str, topic: str, replicas: list[str]) -> None:
        session.operation = {"topic": topic}
        if action == "write":
            self.comments += 1
            unusual = self.unusual_comments
            session.operation["comment"] = unusual.pop() if unusual else f"{session.name}-{self.comments}"
        self.submit(session, replicas)

    def submit(self, session: Session, replicas: list[str], *, is_retry: bool = False) -> None:
        """Send a session's open request to a gateway that is running. A retry goes to the other gateway."""
        running = [name for name in GATEWAYS if self.world.hosts[name].up]
        if is_retry or session.gateway not in running or self.random.random() < self.switch_probability:
            session.gateway = next((name for name in running if name != session.gateway), session.gateway)
        self.monitor.sender = session
        wire_type = "add_comment" if "comment" in session.operation else "list_comments"
        self.request(session.gateway, wire_type, **session.operation, token=session.token, replicas=replicas)

    def crash(self, gateway: str, *, restarts: bool = True) -> None:
        """Crash a gateway, and retry the requests that it was serving."""
        if restarts:
            self.world.reboot(gateway, 0.001)
        else:
            self.world.crash(gateway)
        self.wait(0.002)
        for session in self.sessions.values():
            if session.operation and session.gateway == gateway:
                self.submit(session, self.random.sample(self.replicas.names, len(self.replicas.names)), is_retry=True)

    def catch_up(self, replica: str) -> None:
        """Make a replica suitable just after a gateway has tried it, so that the gateway's whole pause counts."""
        packets = self.world.packets
        known = len(packets)

        def was_tried() -> bool:
            new = itertools.islice(reversed(packets.values()), len(packets) - known)
            return any(packet.receiver == replica for packet in new)

        self.step_until(was_tried, timeout_s=60.0)
        self.wait(0.01)
        for name in self.replicas.names:
            self.replicas.sync(name, replica)
        self.replicas.reach_only(replica)
        self.must_serve()

    def must_serve(self) -> None:
        """Require a reply to each open request for which a reachable replica is recent enough."""
        self.wait_until(lambda: not self.monitor.servable(), REPLY_S)
        self.monitor.require_progress()

    def finish(self, topic: str = TOPICS[0]) -> None:
        """Bring one replica up to date and make all others permanently unreachable. Every session must continue."""
        survivor = self.random.choice(self.replicas.names)
        self.replicas.reach_only(survivor)
        self.wait(0.02)  # The messages that are in flight arrive.
        for name in self.replicas.names:
            self.replicas.sync(name, survivor)
        self.must_serve()
        for session in self.sessions.values():
            self.begin(session, "read", topic, self.replicas.names)
        self.must_serve()
