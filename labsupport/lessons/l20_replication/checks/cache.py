"""The check of exercise 20.4: caches answer most gets themselves, and never with a stale value.

No case depends on the length of the learner's leases. Each waits for an append's result, and then reads from a cache.
"""

from __future__ import annotations

import functools
import itertools
from collections.abc import Sequence

from labsupport.checks.run import Named, situation
from labsupport.checks.weighted import opening, weight
from labsupport.lessons.l20_replication.checks.clients import CROWD, NAMES, Request
from labsupport.lessons.l20_replication.checks.store_trial import (
    CLIENT_HOP_S,
    DEADLINE_S,
    HOP_S,
    LATE_RETRY_CASE,
    RANDOM_CASE,
    StoreFaults,
    StoreTrial,
    constant_link,
)
from labsupport.node.faults import Skew
from labsupport.sim.evidence import Deadline, Last
from labsupport.sim.scripted import Packet
from labsupport.sim.scripted_faults import CRASHES

ORIGIN = "origin"
HOLDER = "cache1"
OTHER = "cache2"
RESTARTS = ((), (ORIGIN,), (HOLDER,), (ORIGIN, HOLDER))  # Either node may number the leases, or remember old numbers.
MAX_DRIFT = 0.05
FAST_HOP_S = 0.0001
PROMPT_S = 0.25
MIN_HIT_RATE = 0.8
READ_INTERVAL_S = 0.05
MISS_S = 2 * CLIENT_HOP_S + HOP_S  # A result that arrives sooner cannot have waited for the origin.


class CacheCheck(StoreTrial):
    """Run the learner's origin with one to three of the learner's caches."""

    passed = "the caches answered most gets themselves and none with a stale value, despite partitions and restarts"
    caches: list[str]
    context_s = 0.1  # This usually includes the fill.

    @situation("an append to a key that no cache holds", requirement=1)
    @opening
    def first_append(self) -> None:
        self.start()
        self.complete("append")

    @situation("gets and appends without faults", requirement=1)
    def no_faults(self) -> None:
        self.start()
        self.require_prompt_commands()

    @situation("one key is read often while another is written", requirement=1)
    def hit_rate(self) -> None:
        self.start()
        self.require_hits()

    @situation("a client retries, also after the origin has restarted", requirement=4)
    def retries(self) -> None:
        self.start()
        self.complete("append")
        self.append_without_result()
        self.restart(ORIGIN)
        with self.blaming("applies_twice", "surplus"):
            self.finish()
            self.duplicate(self.messages(NAMES, [ORIGIN]))
            self.complete("append")
        for point in range(4):
            self.start()
            self.world.crash_at_save(ORIGIN, point)
            self.attempt("append")
            self.world.cancel_crashes_at_saves()
            with self.blaming("applies_twice", "surplus"):
                self.finish()

    @situation("a cache stays partitioned for a long time", requirement=1)
    def long_partition(self) -> None:
        self.start()
        self.fill_and_isolate()
        self.complete("append")
        self.wait(2 * DEADLINE_S)
        self.probe(misconception="never_expires")

    @situation("a partitioned cache is read directly after an append", requirement=1)
    def unreachable_holder(self) -> None:
        self.start()
        self.fill_and_isolate()
        self.complete("append")
        self.wait(2 * HOP_S)  # A lease that is timed from its receipt ends a little late, which is another mistake.
        self.probe(misconception="writes_during_lease")

    @situation("an invalidation overtakes a fill", requirement=2)
    def overtaken_fill(self) -> None:
        for second_fetch in ("none", "answered", "lost"):
            self.start()
            fill = self.intercept_fill()
            append = self.attempt("append")
            if second_fetch == "lost":
                self.world.partition([ORIGIN, OTHER])
            if second_fetch != "none":
                self.attempt("get", to=HOLDER, wait_s=0.01)
            self.world.redeliver(what="", packets=fill)
            self.wait(0.01)
            self.probe(misconception={"stale_fill": append.result})

    @situation("a lease reaches its cache late", requirement=2)
    def late_lease(self) -> None:
        for delay_s in (0.4, 0.8, None):
            self.start()
            fill = self.intercept_fill()
            self.world.partition([ORIGIN, OTHER])
            if delay_s is None:
                self.world.pause(HOLDER)
            self.wait(delay_s or 0.0)
            self.world.redeliver(what="", packets=fill)
            self.complete("append")
            self.world.resume(HOLDER)
            self.probe(misconception="times_lease_from_receipt")

    @situation("the origin restarts while a cache holds a lease", requirement=4)
    def origin_restarts(self) -> None:
        for restarts in (1, 2):
            self.start()
            self.fill_and_isolate()
            for _ in range(restarts):
                self.restart(ORIGIN)
            self.complete("append")
            self.probe(misconception="forgets_leases")

    @situation("the clocks show different times", requirement=3)
    def clock_offsets(self) -> None:
        for node in (ORIGIN, HOLDER):
            self.start(Skew(node, offset_s=100.0))
            self.fill_and_isolate()
            self.complete("append")
            self.probe(misconception="compares_clocks")
        self.require_hits()

    @situation("the origin's clock is fast, and a cache's clock is slow", requirement=3)
    def clock_drift(self) -> None:
        # An origin that polls can hide a short margin, depending on when the append arrives.
        for restarts, delay_s in itertools.product((False, True), (0.0, 0.03, 0.06)):
            self.start(Skew(ORIGIN, rate=1 + MAX_DRIFT), Skew(HOLDER, rate=1 - MAX_DRIFT))
            # Any delay in the network or in this script would add to the margin.
            self.world.interfere(
                description="", selects=lambda packet: True, link=constant_link(FAST_HOP_S), affects_clients=True
            )
            get = self.clients.submit("get", to=HOLDER)
            self.wait(5 * FAST_HOP_S)
            self.is_answered(get)
            self.world.partition([ORIGIN, OTHER])
            if restarts:
                self.restart(ORIGIN)
            self.wait(delay_s)
            append = self.clients.submit("append")
            append.on_result = functools.partial(self.clients.submit, "get", to=HOLDER, retries=False)
            with self.blaming("ignores_drift", "stale", node=HOLDER):
                self.is_answered(append)
            self.require_result(append)
            self.probe(misconception="ignores_drift")

    @situation("a cache that receives nothing keeps requesting a key", requirement=1)
    def deaf_cache(self) -> None:
        self.start()
        self.block([ORIGIN], [HOLDER])
        self.clients.submit("get", to=HOLDER)
        self.wait(0.02)
        request = self.clients.submit("append")
        self.is_answered(request)
        self.require_result(request, misconception="starves_writes")

    @situation("old acknowledgements reach the origin during a later append", requirement=2)
    def old_acknowledgements(self) -> None:
        for restarted in RESTARTS:
            self.repeat_acknowledgements(restarted)
        self.lease_again()

    @situation("old fills reach a cache, also after it has restarted", requirement=2)
    def old_fills(self) -> None:
        for restarted in RESTARTS:
            self.repeat_fills(restarted)

    @situation("a lease is renewed, or two caches hold leases of different ages", requirement=1)
    def several_leases(self) -> None:
        for first, age_s, is_reachable in itertools.product((HOLDER, OTHER), (0.5, 1.02, 2.5), (True, False)):
            self.start()
            self.complete("get", to=first)
            self.wait(age_s)
            self.fill_and_isolate()
            if not is_reachable:
                self.world.partition([ORIGIN])
            self.complete("append")
            self.probe(misconception="")
            if first == HOLDER and is_reachable:
                self.lease_again(pause_s=age_s)

    @situation("a cache gives up its lease on one key, and keeps its lease on another", requirement=1)
    def two_keys(self) -> None:
        self.start()
        for key in ("x", "y"):
            self.complete("get", key, to=HOLDER)
        self.complete("append", "y")
        self.world.partition([ORIGIN, OTHER])
        self.complete("append")
        self.probe(misconception="")
        self.lease_again(other_key="y")

    @situation("the origin or a cache crashes at each save of a get and an append", requirement=4)
    def crashes_at_saves(self) -> None:
        for node, point, is_reachable in itertools.product((ORIGIN, HOLDER), range(4), (True, False)):
            self.start()
            self.world.crash_at_save(node, point, downtime_s=0.001)
            self.complete("get", to=HOLDER)
            if not is_reachable:
                self.world.partition([ORIGIN, OTHER])
            append = self.clients.submit("append")
            self.is_answered(append, 2 * DEADLINE_S)  # The deadline begins again if the origin restarts.
            self.world.cancel_crashes_at_saves()
            self.probe(misconception="")

    @situation("more commands and a restart occur while an append waits", requirement=1)
    @weight(16)
    def waiting_append(self) -> None:
        self.start()
        for _ in range(self.random.randrange(3)):
            self.complete("get", to=self.random.choice(self.caches))
            self.wait(self.random.uniform(0.1, 1.2))
        self.fill_and_isolate()
        append = self.clients.submit("append")
        self.wait(self.random.uniform(0.01, 0.4))
        for _ in range(self.random.choice((0, 0, 0, 0, 1, 2))):
            self.restart(ORIGIN)
        if self.random.random() < 0.5:
            self.attempt("append", wait_s=0.02)
        self.attempt("get", to=OTHER, wait_s=0.02)
        self.attempt("get", to=HOLDER, wait_s=0.02)
        if self.random.random() < 0.5:
            self.world.partition([ORIGIN])
        self.is_answered(append)
        self.require_result(append)
        self.attempt("get", to=OTHER, wait_s=0.0)
        self.probe(misconception="")

    @situation("a cache holds leases on many keys", requirement=1)
    def many_keys(self) -> None:
        self.client_names = NAMES + CROWD
        self.start()
        self.complete("get", to=HOLDER)
        for number, client in enumerate(CROWD):
            self.clients.submit("get", f"k{number}", to=HOLDER, client=client, retries=False)
        self.wait(0.02)
        self.complete("get", "y", to=HOLDER)
        for key in ("x", "y"):  # A full table may drop its oldest or its newest lease.
            self.complete("append", key)
            self.complete("get", key, to=HOLDER)

    @situation("a cache cannot reach the origin for minutes", requirement=1)
    def long_absence(self) -> None:
        self.start()
        self.fill_and_isolate()
        self.complete("append")
        self.attempt("get", to=HOLDER)
        self.long_outage(running=HOLDER)
        self.probe(misconception="")
        self.lease_again()
        self.require_recovery()

    @situation(LATE_RETRY_CASE, requirement=5)
    def late_retry(self) -> None:
        self.play_late_retry()

    @situation(RANDOM_CASE, requirement=1)
    @weight(10)
    def random_faults(self) -> None:
        count = self.random.randint(1, 3)
        rates = (1 - MAX_DRIFT, 1.0, 1 + MAX_DRIFT)
        nodes = (ORIGIN, *cache_names(count))
        self.start(*(Skew(node, self.random.uniform(0, 50), self.random.choice(rates)) for node in nodes), count=count)
        injector = StoreFaults(self.world, lambda: ORIGIN)
        self.run_chaos(injector, dict.fromkeys((*CRASHES, "replay"), 1), duration_s=5.0)
        self.caches = self.random.sample(self.caches, self.random.randint(1, count))
        injector.heal_majority(self.random, majority=[ORIGIN, *self.caches])
        self.finish()
        self.complete("append")
        for cache in self.caches:
            self.complete("get", to=cache)

    @situation("the caches are effective again after faults", requirement=1)
    def recovers(self) -> None:
        self.start()
        self.fill_and_isolate()
        self.restart(ORIGIN)
        self.complete("append")
        self.world.heal()
        self.require_recovery()

    @situation("a busy cache's next request, or the response to it, is delayed past an append", requirement=2)
    def delayed_renewal(self) -> None:
        for sender, receiver in itertools.permutations((HOLDER, ORIGIN)):
            self.start()
            self.complete("get", to=HOLDER)
            fault = self.block([sender], [receiver], hold=True)
            # Only steady gets reveal when a design renews its lease.
            deadline_s = self.world.now_s + DEADLINE_S
            while not fault.held and not self.clients.pending and self.world.now_s < deadline_s:
                self.attempt("get", to=HOLDER, wait_s=0.0)
                self.wait(2 * READ_INTERVAL_S)
            self.await_held(fault)
            delayed = list(fault.held)
            fault.held.clear()
            self.world.lift(fault)
            self.world.partition([ORIGIN, OTHER])
            self.complete("append")
            self.world.heal()
            self.world.redeliver(what="", packets=delayed)
            self.wait(3 * HOP_S)
            self.probe(misconception="")
            self.lease_again()

    @situation("the origin restarts after it has granted a cache a second lease", requirement=4)
    def origin_restarts_after_second_lease(self) -> None:
        self.start()
        self.complete("get", to=HOLDER)
        self.wait(DEADLINE_S)  # No lease can be longer, because an append may have to wait for it.
        self.fill_and_isolate()
        self.restart(ORIGIN)
        self.complete("append")
        self.probe(misconception="forgets_leases")
        for restarted in RESTARTS[1:]:
            self.lease_again(restarted=restarted)

    @situation("a partitioned cache holds a renewed lease, or a lease on one of two keys", requirement=1)
    def later_leases(self) -> None:
        self.start()
        for age_s in (0.5, 1.02):
            self.complete("get", to=HOLDER)
            self.wait(age_s)
            self.complete("get", to=HOLDER)
            self.append_behind_partition()
        for key in ("x", "y"):
            self.complete("get", key, to=HOLDER)
        self.complete("append", "y")
        self.append_behind_partition()

    @situation("old acknowledgements and fills arrive again, while the origin keeps running", requirement=2)
    def old_messages(self) -> None:
        for restarted in ((), (HOLDER,)):
            self.repeat_acknowledgements(restarted)
            self.lease_again(restarted=restarted)
            self.repeat_fills(restarted)

    @situation("both caches are read while an append waits for one of them", requirement=1)
    def reads_during_append(self) -> None:
        self.start()
        self.fill_and_isolate()
        append = self.clients.submit("append")
        self.wait(0.05)
        self.attempt("get", to=OTHER, wait_s=0.02)
        self.attempt("get", to=HOLDER, wait_s=0.02)
        self.is_answered(append)
        self.require_result(append)
        self.attempt("get", to=OTHER, wait_s=0.0)
        self.probe(misconception="")

    def start(self, *skews: Skew, count: int = 2) -> None:
        self.caches = cache_names(count)
        self.create({ORIGIN: self.kinds["Origin"], **dict.fromkeys(self.caches, self.kinds["Cache"])}, *skews)
        self.wait(DEADLINE_S)  # An origin may treat its first start like a restart.

    def route(self, request: Request) -> str:
        return ORIGIN if request.letter else self.random.choice(self.caches)

    def restart(self, node: str) -> None:
        self.world.reboot(node, downtime_s=0.001)
        self.wait(0.002)

    def fill_and_isolate(self) -> None:
        self.complete("get", to=HOLDER)
        self.world.partition([ORIGIN, OTHER])

    def intercept_fill(self) -> list[Packet]:
        """Cause a cache miss, and return the origin's response instead of delivering it."""
        fault = self.block([ORIGIN], [HOLDER], hold=True)
        self.attempt("get", to=HOLDER, wait_s=0.01)
        self.await_held(fault)
        fill = fault.held
        fault.held = []
        self.world.lift(fault)
        return fill

    def probe(self, *, misconception: Named) -> None:
        """Read from the cache that may have a stale value. Then heal the network, and finish all commands."""
        with self.blaming(misconception, "stale", node=HOLDER):
            self.attempt("get", to=HOLDER, wait_s=0.01)
        self.wait(1.2)  # A cache might fall back on its expired entry when its request times out.
        self.world.heal()
        self.finish()

    def append_behind_partition(self) -> None:
        """Partition the cache that holds a lease, complete an append, and read from that cache."""
        self.world.partition([ORIGIN, OTHER])
        self.complete("append")
        self.wait(2 * HOP_S)  # A lease that is timed from its receipt ends a little late, which is another mistake.
        self.probe(misconception="")

    def repeat_acknowledgements(self, restarted: Sequence[str]) -> None:
        """Revoke a lease, restart these nodes, and repeat the cache's responses while the next append waits."""
        self.start()
        self.complete("get", to=HOLDER)
        fetches = len(self.messages([HOLDER], [ORIGIN]))
        self.complete("append")
        earlier = self.messages([HOLDER], [ORIGIN])[fetches:]
        for node in restarted:
            self.restart(node)
            self.wait(DEADLINE_S)
        self.fill_and_isolate()
        append = self.attempt("append", wait_s=0.02)
        self.await_message(ORIGIN, HOLDER, append.called_s)
        was_waiting = append.result is None
        self.duplicate(earlier)
        self.is_answered(append, PROMPT_S)
        self.probe(misconception={"accepts_old_acknowledgement": was_waiting})

    def repeat_fills(self, restarted: Sequence[str]) -> None:
        """Revoke a lease, restart these nodes, and repeat the origin's responses while the cache waits for a fill."""
        self.start()
        self.complete("get", to=HOLDER)
        earlier = self.messages([ORIGIN], [HOLDER])
        self.complete("append")
        for node in restarted:
            self.restart(node)
        self.world.partition([ORIGIN, OTHER])
        get = self.attempt("get", to=HOLDER, wait_s=0.02)
        self.await_message(HOLDER, ORIGIN, get.called_s)
        self.duplicate(earlier)
        self.probe(misconception="")
        self.overtake_fill_again(restarted)
        if not restarted:
            self.require_recovery()

    def lease_again(self, pause_s: float = 0.3, restarted: Sequence[str] = (), other_key: str = "") -> None:
        """Revoke a lease, grant the next one, and append while its holder is partitioned and old messages arrive.

        Args:
            pause_s: The time between the two leases. A timer of the first may then fire during the second.
            restarted: The nodes that restart: the cache before the second lease, and the origin during it.
            other_key: A key whose append begins and ends while the other append waits.
        """
        self.complete("get", to=HOLDER)
        self.complete("append")
        self.wait(pause_s)
        if HOLDER in restarted:
            self.restart(HOLDER)
        self.fill_and_isolate()
        if ORIGIN in restarted:
            self.restart(ORIGIN)
        to_origin = self.distinct_messages(self.caches, [ORIGIN])
        to_holder = self.distinct_messages([ORIGIN], [HOLDER])
        commands = self.distinct_messages(NAMES, [ORIGIN])
        first = self.clients.submit("append")
        first.on_result = self.read_each_cache
        self.wait(0.02)
        self.repeat(to_origin)
        if other_key:
            self.attempt("append", other_key, wait_s=0.02)
        # The end of one append, or of a finished one's late retry, must not let the origin grant a lease too early.
        self.repeat(commands)
        self.wait(0.02)
        second = self.clients.submit("append")
        second.on_result = self.read_each_cache
        for append in (first, second):
            self.is_answered(append)
            self.require_result(append)
        self.wait(4 * HOP_S)
        self.repeat(to_holder)
        self.probe(misconception="")

    def read_each_cache(self) -> None:
        """Send a get to each cache at this very moment, but leave one client idle for `probe`."""
        for cache in (OTHER, HOLDER):
            if len(self.clients.pending) < len(NAMES) - 1:
                self.clients.submit("get", to=cache, retries=False)

    def overtake_fill_again(self, restarted: Sequence[str]) -> None:
        """Let an invalidation overtake a fill, and deliver the messages of the earlier leases between the two."""
        self.complete("append")
        earlier = self.distinct_messages([ORIGIN], [HOLDER])
        fill = self.intercept_fill()
        self.attempt("append")
        # A later lease and its invalidation replace whatever the cache has noted about the delayed one.
        self.attempt("get", to=HOLDER, wait_s=0.01)
        self.attempt("append")
        if HOLDER in restarted:
            self.restart(HOLDER)
        self.repeat([*earlier, *fill])
        self.probe(misconception="")

    def require_recovery(self) -> None:
        """Wait until the system is calm, and require that nothing left over from the faults slows it down."""
        self.wait(DEADLINE_S)
        self.require_prompt_commands()
        self.require_hits()

    def require_prompt_commands(self) -> None:
        for server in (HOLDER, OTHER, ORIGIN, HOLDER, OTHER, ORIGIN, ORIGIN, OTHER, HOLDER):
            request = self.complete("append" if server == ORIGIN else "get", to=server)
            self.must(
                request.latency_s <= PROMPT_S,
                misconception="",
                sentence=f"{request} took {request.latency_s:.2f} s at {server}, although nothing had failed",
                expected=f"at most {PROMPT_S:g} s",
                show=self.since(request.called_s),
                about=[server, Deadline(request.called_s + PROMPT_S)],
                requirement=7,
            )

    def require_hits(self) -> None:
        self.wait(DEADLINE_S)
        gets = []
        for number in range(50):
            next_s = self.world.now_s + READ_INTERVAL_S
            gets.append(self.complete("get", to=HOLDER))
            if number % 3 == 0 and not self.clients.pending:
                self.clients.submit("append", "y")
            self.go_on(next_s)
        hits = sum(get.latency_s < MISS_S for get in gets)
        self.must(
            hits >= MIN_HIT_RATE * len(gets),
            misconception="",
            sentence=f"{HOLDER} answered only {hits} of {len(gets)} gets of an unchanged key immediately",
            expected=f"at least {MIN_HIT_RATE:.0%}",
            show=self.since(gets[0].called_s),
            requirement=6,
            about=[
                Last("deliver", HOLDER, peer=get.client, until_s=get.called_s + get.latency_s)
                for get in gets
                if get.latency_s >= MISS_S
            ],
        )


def cache_names(count: int) -> list[str]:
    return [f"cache{number}" for number in range(1, count + 1)]
