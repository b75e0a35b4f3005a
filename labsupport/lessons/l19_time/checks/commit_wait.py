"""The check of exercise 19.5: commit timestamps must agree with the true time, and reads with the timestamps.

If each timestamp lies between its write's request and the first moment at which a client can know of the write, then
timestamp order is a strictly serializable order. The monitor tests this directly, which finds a short wait without
needing a second client to hit the gap. See J. Corbett et al., *Spanner*, OSDI 2012, section 4.1.
"""

from __future__ import annotations

import dataclasses
import itertools
import math

from labsupport.checks.run import situation
from labsupport.checks.weighted import opening, weight
from labsupport.lessons.l19_time.checks.monitored import (
    DELAYS_S,
    HISTORY_EFFORT,
    LONG_HISTORY,
    LONGEST_DELAY_S,
    STARTUP_S,
    STRINGS,
    MonitoredTrial,
    Request,
    RequestMonitor,
    describe,
    read_fields,
)
from labsupport.sim.scripted import BrokenInvariant, Observer, Packet, ScriptedWorld

SLACK_MS = 30
MAX_BURST = 6  # Each write of a burst can add a millisecond of waiting, which must fit into the slack.
# A clock's error is this fraction of its bound. The margin absorbs floating-point rounding.
FAST = 0.999
SLOW = -0.999


@dataclasses.dataclass
class Write:
    """A write, with the true times of its first arrival and its first acknowledgement."""

    shard: str
    fields: dict[str, str]
    arrived_ms: float
    timestamp: int | None = None
    acknowledged_ms: float = math.inf


@dataclasses.dataclass(frozen=True)
class Read:
    """An answered read. `sources` are the writes of the value that it returned, and `started_ms` its shard's start."""

    shard: str
    key: str
    timestamp: int
    sources: list[Write]
    answered_ms: float
    started_ms: float


class TrueTimeMonitor(RequestMonitor):
    """Judges timestamps by the simulator's clock, and judges the reads again whenever a timestamp becomes known.

    Attributes:
        writes: The writes that have reached a shard, by their IDs.
        limit_ms: The time within which a write must be acknowledged.
    """

    def __init__(self, world: ScriptedWorld, largest_bound_ms: int) -> None:
        super().__init__(world)
        self.writes: dict[str, Write] = {}
        self.limit_ms = 4 * largest_bound_ms + SLACK_MS
        self._reads: list[Read] = []

    @property
    def now_ms(self) -> float:
        return self.world.now_us / 1000

    def reply_requirement(self, packet: Packet) -> int:
        return 4 if packet.type in ("read_at", "value_at") else 1

    def requested(self, request: Request) -> None:
        packet = request.packet
        if packet.type == "commit_write":
            self.writes.setdefault(packet.fields["write_id"], Write(packet.receiver, packet.fields, self.now_ms))

    def replied(self, request: Request, reply: Packet) -> None:
        fields = request.packet.fields
        arrived_ms = request.packet.at_s * 1000
        is_write = request.packet.type == "commit_write"
        if is_write:
            self._judge_commit(self.writes[fields["write_id"]], request, reply)
            deadline_ms = arrived_ms + self.limit_ms
        else:
            self._record_read(fields["key"], fields["timestamp"], reply)
            deadline_ms = max(arrived_ms + SLACK_MS, fields["timestamp"] + self.limit_ms)
        for read in self._reads if is_write else self._reads[-1:]:
            if read.key == fields["key"]:
                self._judge_read(read)
        if self.now_ms > deadline_ms and not request.during_startup:
            raise BrokenInvariant(
                f"{reply.sender} answered {describe(request.packet)} after {self.now_ms - arrived_ms:.0f} ms; the "
                f"limit was {deadline_ms - arrived_ms:.0f} ms",
                misconception="waits_too_long",
                nodes=[reply.sender],
            )

    def _judge_commit(self, write: Write, request: Request, reply: Packet) -> None:
        (timestamp,) = read_fields(reply, "write_committed", timestamp=int, requirement=1)
        stamped = f"{write.shard} gave {write.fields['write_id']!r} the timestamp {timestamp}"
        nodes = [write.shard]
        if write.timestamp not in (None, timestamp):
            has_restarted = self.started_s(write.shard) * 1000 > write.acknowledged_ms
            raise BrokenInvariant(
                f"{stamped}, but had already acknowledged it with {write.timestamp}",
                misconception="forgets_write" if has_restarted else "retry_commits_again",
                nodes=nodes,
            )
        for other in self.writes.values():
            if other is not write and (other.fields["key"], other.timestamp) == (write.fields["key"], timestamp):
                raise BrokenInvariant(
                    f"{stamped}, which {other.fields['write_id']!r} already has for the same key",
                    misconception="timestamp_reused",
                    nodes=nodes,
                )
        if timestamp < write.arrived_ms:
            raise BrokenInvariant(
                f"{stamped}, but the true time was already {write.arrived_ms:.1f} ms when the write arrived",
                misconception="timestamp_in_the_past",
                nodes=nodes,
            )
        if timestamp > self.now_ms:
            raise BrokenInvariant(
                f"{stamped}, and acknowledged it when the true time was only {self.now_ms:.1f} ms",
                misconception="no_commit_wait" if reply.at_s == request.packet.at_s else "wait_too_short",
                nodes=nodes,
            )
        write.timestamp = timestamp
        write.acknowledged_ms = min(write.acknowledged_ms, self.now_ms)

    def _record_read(self, key: str, timestamp: int, reply: Packet) -> None:
        (value,) = read_fields(reply, "value_at", value=object, requirement="read reply")
        shard = reply.sender
        sources = [one for one in self.writes.values() if (one.fields["key"], one.fields["value"]) == (key, value)]
        if value is not None and not sources:
            raise BrokenInvariant(
                f"{shard} returned {value!r}, which no client wrote to {key!r}", nodes=[shard], requirement="read reply"
            )
        self._reads.append(Read(shard, key, timestamp, sources, self.now_ms, self.started_s(shard) * 1000))

    def _judge_read(self, read: Read) -> None:
        timestamps = [write.timestamp for write in read.sources if write.timestamp is not None]
        if len(timestamps) < len(read.sources):
            return  # The liveness phase retries that write, which reveals its timestamp.
        eligible = [timestamp for timestamp in timestamps if timestamp <= read.timestamp]
        returned = max(eligible, default=min(timestamps, default=-1))
        value = f"{read.sources[0].fields['value']!r} (timestamp {returned})" if read.sources else "None"
        result = f"a read of {read.key!r} at timestamp {read.timestamp} returned {value}"
        if returned > min(read.timestamp, read.answered_ms):
            # After a crash, the read may have seen the same write under an earlier timestamp that was never saved.
            is_certain = self.started_s(read.shard) * 1000 == read.started_ms
            restart = "" if is_certain else f". {read.shard} reported that write's timestamp after a restart"
            raise BrokenInvariant(
                f"{result} when the true time was {read.answered_ms:.1f} ms{restart}",
                misconception={
                    "reads_newer_version": is_certain and returned > read.timestamp,
                    "visible_during_wait": is_certain,
                },
                nodes=[read.shard],
                requirement=7,
            )
        for write in self.writes.values():
            if write.fields["key"] == read.key and write.timestamp and returned < write.timestamp <= read.timestamp:
                raise BrokenInvariant(
                    f"{result}, but {write.fields['value']!r} has the timestamp {write.timestamp}",
                    misconception={
                        "read_before_safe_time": write.arrived_ms > read.answered_ms,
                        "reads_past_waiting_write": read.started_ms < write.arrived_ms
                        and read.answered_ms < write.acknowledged_ms,
                        "forgets_write": write.acknowledged_ms < read.started_ms
                        and write.fields["value"] not in str(self.world.hosts[read.shard].disk),
                    },
                    nodes=[read.shard],
                    requirement=4,
                )


class CrashAfterReply(Observer):
    """Reboots a shard once, as soon as it has sent a reply in which the named field is not None."""

    def __init__(self, world: ScriptedWorld, field: str) -> None:
        self.world = world
        self.field = field
        self.is_armed = True
        world.observers.append(self)

    def sent(self, packet: Packet) -> None:
        if self.is_armed and packet.fields.get(self.field) is not None:
            self.is_armed = False
            self.world.later(0.0, lambda: self.world.reboot(packet.sender, 0.001))


class CommitWaitCheck(MonitoredTrial):
    """Write and read at shards whose clocks are anywhere within their error bounds."""

    passed = "timestamp order agreed with real time, and every read was a stable snapshot, despite clock errors"
    monitor: TrueTimeMonitor
    unusual_ids: list[str]

    @situation("a shard commits one write", requirement=1)
    @opening
    def first_write(self) -> None:
        self.start(7)
        self.set_clock("n1", FAST)
        self.write("n1", value="a")
        self.settle()

    @situation("shards with fast and slow clocks commit in turn", requirement=2)
    def fast_and_slow(self) -> None:
        for bound_ms in (7, 200, 1):
            self.start(bound_ms, bound_ms)
            for shard, error in (("n1", FAST), ("n2", SLOW)):
                self.set_clock(shard, error)
                self.write(shard, key=f"key of {shard}")
                self.settle()
            self.finish()

    @situation("a client reads old versions while a write waits", requirement=4)
    def old_versions(self) -> None:
        self.start(50)
        for value in ("open", "", "closed"):
            self.write("n1", value=value)
            self.settle()
        self.wait(0.3)
        self.write("n1")
        self.read_versions()
        self.finish()

    @situation("a read arrives during a commit wait", requirement=5)
    def read_during_wait(self) -> None:
        for error in (FAST, SLOW):
            self.start(50)
            self.set_clock("n1", error)
            self.write("n1")
            for _ in range(4):
                self.wait(0.02)
                self.read("n1", ahead_ms=99)
                self.read("n1", ahead_ms=0)
            self.finish()

    @situation("a write arrives after a read from a client with a fast clock", requirement=4)
    def write_after_read(self) -> None:
        for error, restarts in ((SLOW, False), (FAST, False), (SLOW, True)):
            self.write_after_future_read(error, restarts=restarts)

    @situation("several writes to one key arrive together, and the clock steps backward", requirement=3)
    def burst(self) -> None:
        self.start(50)
        for error in (FAST, SLOW):
            self.set_clock("n1", error)
            for _ in range(4):
                self.write("n1")
        self.finish()

    @situation("a write is retried during and after its wait", requirement=3)
    def retried(self) -> None:
        self.start(50)
        self.set_clock("n1", FAST)
        self.write("n1")
        for _ in range(2):
            self.wait(0.01)
            self.retry(self.monitor.writes["w1"])
            self.settle()
        self.finish()

    @situation("a shard restarts during a commit wait", requirement=7)
    def restart(self) -> None:
        self.start(50)
        self.set_clock("n1", FAST)
        self.write("n1")
        self.settle()
        self.write("n1")
        self.world.reboot("n1", 0.001)
        self.wait(0.01)
        self.read("n1", ahead_ms=99)
        for write in list(self.monitor.writes.values()):
            self.retry(write)
        self.finish()

    @situation("a shard crashes at each of its saves", requirement=7)
    def crash_at_saves(self) -> None:
        for point in range(6):
            self.start(7)
            self.world.crash_at_save("n1", point, 0.001)
            self.write("n1")
            self.read("n1", ahead_ms=14)
            self.settle()
            self.finish()

    @situation("a shard crashes as soon as a client has learned of a write", requirement=7)
    def crash_after_reply(self) -> None:
        for field in ("timestamp", "value"):
            self.start(50)
            crash = CrashAfterReply(self.world, field)
            self.write("n1")
            # All reads are at the write's `latest`. They are staggered, so that one may wake before the write does.
            for ahead_ms in range(51, 41, -1):
                self.read("n1", ahead_ms=ahead_ms)
                self.wait(0.001)
            self.settle()
            crash.is_armed = False
            self.finish()

    @situation("writes keep arriving after a read, a backward clock step and a restart", requirement=4)
    def writes_below_read(self) -> None:
        # The read is below the shard's reading, below its `latest`, or as far ahead as another shard's can be.
        for restarts, ahead_ms in itertools.product((False, True), (35, 75, 399)):
            self.start(40, 200)
            self.set_clock("n1", FAST)
            self.read("n1", ahead_ms=ahead_ms)
            self.read("n1", ahead_ms=-500)
            self.wait(0.01)
            self.set_clock("n1", SLOW)
            if restarts:
                self.world.reboot("n1", 0.001)
            for _ in range(8):
                self.wait(ahead_ms / 9000)
                self.write("n1")
            self.finish()

    @situation("clients read and retry old writes after many others, and after weeks", requirement=4)
    def long_history(self) -> None:
        for keys, effort in ((1, HISTORY_EFFORT), (LONG_HISTORY, HISTORY_EFFORT // 8)):
            self.start(20)
            for number in self.affordable_steps(LONG_HISTORY, effort):
                self.write("n1", key=f"k{number % keys}")
                self.wait(0.0011)
            self.settle()
            self.world.reached("weeks pass", self.wait_long(LONGEST_DELAY_S, effort=1000))
            self.write("n1", key="k0")
            self.finish()
            self.retry_acknowledged()
            self.world.reboot("n1", 0.001)
            self.finish()
            self.retry_acknowledged()

    @situation("many reads wait at once", requirement=6)
    def many_readers(self) -> None:
        self.start(2)
        self.write("n1")
        for _ in range(130):
            self.read("n1", ahead_ms=4)
        self.finish()

    @situation(
        "a forward clock step lets a read or a retry overtake a waiting write, and the shard crashes", requirement=7
    )
    def overtaken_wait(self) -> None:
        for field in ("timestamp", "value"):
            self.start(50)
            crash = CrashAfterReply(self.world, field)
            self.set_clock("n1", SLOW)
            self.write("n1")
            self.set_clock("n1", FAST)
            self.wait(0.02)
            if field == "value":
                self.read("n1", ahead_ms=-5)
            else:
                self.retry(self.monitor.writes["w1"])
            self.settle()
            crash.is_armed = False
            self.finish()

    @situation("random requests, error bounds, clock steps and crashes", requirement=4)
    @weight(18)
    def search(self) -> None:
        random = self.random
        largest_ms = random.choice((1, 2, 7, 20, 50, 50, 200))
        bounds_ms = [largest_ms, *(random.randint(1, largest_ms) for _ in range(random.randrange(3)))]
        self.start(*random.sample(bounds_ms, len(bounds_ms)))
        shards = self.world.servers
        unused_keys = self.random_strings()
        keys = {shard: [unused_keys.pop() for _ in range(random.choice((1, 1, 2, 3)))] for shard in shards}
        self.unusual_ids = random.choice(([], self.random_strings()))
        values = random.choice(((None,), (None,), STRINGS, ("", "a")))
        gap_s = largest_ms / 1000 * random.choice((0.05, 0.3, 1, 3))
        for shard in shards:
            self.set_clock(shard, random.choice((FAST, SLOW)))
        faults = {"step": 3, "collide": 2, "retry": 2, "next reply": 2, "restart": 2, "crash at save": 1, "idle": 1}
        shard = shards[0]
        for action in self.random_actions(30, {"write": 5, "read": 5}, faults):
            # Most mistakes need several consecutive events at one shard.
            if random.random() < 0.15:
                shard = random.choice(shards)
            self.perform(action, shard, random.choice(keys[shard]), random.choice(values))
            if action in ("write", "read", "retry"):
                self.wait(random.choice((0.0, random.uniform(0.0, gap_s))))
        self.finish()
        self.retry_acknowledged()

    @situation("a write follows a read whose timestamp is still in the future", requirement=4)
    def write_after_read_without_restart(self) -> None:
        for error in (SLOW, FAST):
            self.write_after_future_read(error, restarts=False)

    def write_after_future_read(self, error: float, *, restarts: bool) -> None:
        """Send a read with a future timestamp, and then a write while the shard's `latest` is still below it."""
        self.start(40, 100)
        self.set_clock("n1", error)
        self.read("n1", ahead_ms=199)
        self.wait(0.17)
        self.set_clock("n1", SLOW)
        if restarts:
            self.world.reboot("n1", 0.001)
        self.wait(0.002)
        self.write("n1")
        self.finish()

    def perform(self, action: str, shard: str, key: str, value: str | None) -> None:
        """Perform one action of the search."""
        random = self.random
        bound_ms = self.bounds_ms[shard]
        # Comparisons go wrong at the timestamps of recent reads and writes, so other requests aim at those.
        recent_ms = random.choice(self.used_timestamps[-3:] or [0])
        if action == "step":
            opposite = SLOW if self.world.hosts[shard].offset > 0 else FAST
            self.set_clock(shard, random.choice((opposite, opposite, random.uniform(SLOW, FAST))))
        elif action == "next reply":
            waiting = len(self.monitor.pending)
            self.step_until(lambda: len(self.monitor.pending) < max(waiting, 1), self.monitor.limit_ms / 1000)
        elif action == "restart":
            self.world.reboot(shard, 0.0001)
            self.wait(random.choice((0.0002, 0.0002, 0.0002, STARTUP_S + 0.001)))
        elif action == "crash at save":
            self.world.crash_at_save(shard, random.randrange(4), random.choice((0.0, 0.001)))
        elif action == "idle":
            self.wait_long(random.choice(DELAYS_S))
        elif action == "retry" and self.monitor.writes:
            self.retry(random.choice(list(self.monitor.writes.values())[-random.choice((1, 30)) :]))
        elif action == "read":
            now_ms = int(self.monitor.now_ms)
            reach_ms = 2 * max(self.bounds_ms.values())
            nearby = (0, reach_ms, random.randint(0, reach_ms), -random.randint(0, 3 * reach_ms))
            aimed = (recent_ms, recent_ms, recent_ms + random.choice((-1, 1)), self.latest_ms(shard), 0)
            ahead_ms = random.choice((*nearby, *(timestamp - now_ms for timestamp in aimed)))
            self.read(shard, key, ahead_ms=max(min(ahead_ms, reach_ms), -now_ms))
        else:
            if action == "collide":
                error = (recent_ms - 0.5 - bound_ms - self.monitor.now_ms) / bound_ms
                self.set_clock(shard, min(max(error, SLOW), FAST))
            self.write(shard, key, value=value)

    def start(self, *bounds_ms: int) -> None:
        """Start one shard for each error bound."""
        self.create_world(len(bounds_ms))
        self.bounds_ms = dict(zip(self.world.servers, bounds_ms, strict=True))
        for shard, bound_ms in self.bounds_ms.items():
            self.world.hosts[shard].disk["clock_bound_ms"] = bound_ms
        self.monitor = TrueTimeMonitor(self.world, max(bounds_ms))
        self.write_count = 0
        self.unusual_ids = []
        self.used_timestamps: list[int] = []
        self.burst_end_ms = 0.0
        self.wait(STARTUP_S + 0.1003)
        for shard, bound_ms in self.bounds_ms.items():
            self.world.remark(f"keeps the clock of {shard} within {bound_ms} ms of the true time")

    def set_clock(self, shard: str, error: float) -> None:
        self.world.set_clock(shard, error * self.bounds_ms[shard] / 1000)

    def latest_ms(self, shard: str) -> int:
        return math.ceil(self.monitor.now_ms + self.world.hosts[shard].offset * 1000) + self.bounds_ms[shard]

    def write(self, shard: str, key: str = "x", *, value: str | None = None) -> None:
        self.write_count += 1
        write_id = self.unusual_ids.pop() if self.unusual_ids else f"w{self.write_count}"
        if value is None:
            value = f"v{self.write_count}"
        self.limit_burst()
        self.used_timestamps.append(self.latest_ms(shard))
        self.request(shard, "commit_write", write_id=write_id, key=key, value=value)

    def retry(self, write: Write) -> None:
        self.limit_burst()
        self.request(write.shard, "commit_write", **write.fields)

    def limit_burst(self) -> None:
        """Delay the next write if it would be over `MAX_BURST` writes ahead of a rate of one per millisecond."""
        now_ms = self.monitor.now_ms
        self.burst_end_ms = max(self.burst_end_ms, now_ms) + 1
        if (excess_ms := self.burst_end_ms - now_ms - MAX_BURST) > 0:
            self.wait(excess_ms / 1000)

    def read(self, shard: str, key: str = "x", *, ahead_ms: int) -> None:
        timestamp = int(self.monitor.now_ms) + ahead_ms
        if ahead_ms >= 0:
            self.used_timestamps.append(timestamp)
        self.request(shard, "read_at", key=key, timestamp=timestamp)

    def some_acknowledged(self, count: int) -> list[Write]:
        """Return at most `count` acknowledged writes, including the first and the last."""
        writes = [write for write in self.monitor.writes.values() if write.timestamp is not None]
        if len(writes) <= count:
            return writes
        return [writes[0], *self.random.sample(writes[1:-1], count - 2), writes[-1]]

    def read_versions(self) -> None:
        """Read at the timestamps of acknowledged writes, and immediately before them."""
        for write in self.some_acknowledged(8):
            assert write.timestamp is not None
            for timestamp in (write.timestamp, write.timestamp - 1):
                self.request(write.shard, "read_at", key=write.fields["key"], timestamp=timestamp)

    def retry_acknowledged(self) -> None:
        """Repeat some finished writes, which must not change their keys' current values."""
        writes = self.some_acknowledged(3)
        for write in writes:
            self.retry(write)
        self.settle()
        self.wait(2 * self.monitor.limit_ms / 1000)
        for write in writes:
            self.read(write.shard, write.fields["key"], ahead_ms=-self.monitor.limit_ms)
        self.settle()

    def settle(self) -> None:
        """Require all replies. The wait exceeds every limit, to tell a late reply from a missing one."""
        self.wait_until(lambda: not self.monitor.unanswered(), 20.0)
        self.monitor.require_progress()

    def finish(self) -> None:
        """Let the shards start, retry the writes whose outcome is unknown, and read the versions."""
        self.wait_for_startup()
        for write in self.monitor.writes.values():
            if write.timestamp is None:
                # An interrupted write must not block a reader until its client retries.
                self.read(write.shard, write.fields["key"], ahead_ms=-self.monitor.limit_ms)
        self.settle()
        for write in self.monitor.writes.values():
            if write.timestamp is None:
                self.retry(write)
        self.settle()
        self.read_versions()
        self.settle()
