"""Check exercise 09.2: a leader must hold an etcd lease, and must never interfere with its successor.

There are two candidates: Ann runs the learner's code, and the check acts as Bob. When a case needs a lease to expire,
the check revokes it, which has the same effect.

The scenario with the paused leader is from M. Kleppmann, *How to do distributed locking*, 2016,
https://martin.kleppmann.com/2016/02/08/how-to-do-distributed-locking.html.
"""

from __future__ import annotations

import functools
import itertools
import time
from typing import Any

from labsupport.checks.run import production_case, situation
from labsupport.checks.stage import Stage, starts_lane
from labsupport.observe.child import Child, ChildEnded, Tell
from labsupport.observe.child.peer import Peer
from labsupport.observe.record.calls import shown_as
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.services import Etcd
from labsupport.services import etcd_client as etcd

TTL_S = 2
WORK_S = 0.1  # One call to work() takes this long.
MAX_STALL_S = 1.0  # If Ann's process stalls for longer, her lease may expire even though her code is correct.
POLL_INTERVAL_S = 0.05
CAMPAIGN_TIMEOUT_S = 15.0  # The check waits this long for Ann's next attempt to become the leader.
EXPIRY_POLLS = 70  # A lease of 2 s that is not renewed expires within this many polls.
TAKEOVER_POLLS = 110  # A crashed leader would have been replaced within this many polls.
SKIPPED_STANDBY_S = 3.0  # This much of that time may be skipped. The rest lets a standby's own lease really expire.
REQUEST_TIMEOUT_S = 60  # The client must not time out while the check holds back one of its requests.
BOB_TTL_S = 3600  # Bob sends no keep-alives, so his lease lasts until the check revokes it.
# A leader resigns when work() returns None, which it does after this many schedules.
FEW_SCHEDULES = 2
PLAIN_SCHEDULES = 3  # None of these is the empty string, which belongs to the last stage.
MANY_SCHEDULES = 10_000
EXAMPLE_SCHEDULE = "a1"
BOB_SCHEDULE = "bob's schedule"
CONNECTION_ERRORS = ("Connection", "BrokenPipe")  # The names of the exceptions start with these words.
MAX_REQUESTS = 4  # After this many requests, Ann must have noticed that Bob is the leader.
MAX_STANDBY_PAUSE_S = 5 - TTL_S  # After a longer pause, a standby can miss the five seconds for a takeover.
ENDING_REQUESTS = ("lease/revoke", "kv/deleterange", "kv/txn")  # Each of these can remove the key "leader".
# A candidate that has not taken over after this time, and after this many responses, is not just being slowed down.
LATE_TAKEOVER_S = 6.0
MAX_FRUITLESS_RESPONSES = 30


def schedule_text(number: int, schedules: int) -> str:
    """Return the result of the call to `work` with this number, out of `schedules` in all.

    The last of a few schedules is the empty string, which the answer must not mistake for None.
    """
    if schedules == 1:
        return EXAMPLE_SCHEDULE
    return "" if number == schedules == FEW_SCHEDULES else f"ann's schedule {number}"


def run_lead(given: Any, tell: Tell, check: Peer, url: str, schedules: int) -> None:
    """Run the learner's function in the child process, with a `work` function that returns `schedules` strings."""
    etcd.PATIENCE_S = REQUEST_TIMEOUT_S
    numbers = itertools.count(1)

    def work() -> str | None:
        number = next(numbers)
        tell("work", **shown_as("work()"))
        check.function("works")(time.monotonic())  # The check learns of the call before any write.
        time.sleep(WORK_S)
        return None if number > schedules else schedule_text(number, schedules)

    given.lead(url, "ann", work)
    tell("returned", at=time.monotonic())


class LeaseLeaderCheck(Stage):
    """Run Ann as a candidate, and let Bob take over whenever she is paused."""

    passed = "a healthy leader kept its lease, and a former leader never interfered with its successor"

    def begin(self) -> None:
        self.url = self._open.enter_context(self.run.lend(Etcd)).nodes[0].url
        self.tapped_url = self.wire.relay(self.url, "ann")
        self.work_times: list[float] = []  # These are the times at which Ann called work().
        self.pauses_without_resignation: list[str] = []  # Each is the name of the request before which Ann paused.
        for key in ("leader", "schedule"):
            etcd.delete(self.url, key)
        self.keep_open(self.excusing_stalls(MAX_STALL_S, ping=self.revision))

    def before_each(self) -> None:
        self.story("")

    def facts(self) -> list[str]:
        return [f"etcd: leader is {etcd.get(self.url, 'leader')!r}, schedule is {self.schedule()!r}"]

    def elect_ann(self) -> None:
        """Start Ann, and wait until she has written several schedules as the leader."""
        self.ann = self.start_ann(MANY_SCHEDULES)
        # Polling may miss the third schedule itself, so wait for any value that is not an earlier one.
        earlier_schedules = (None, EXAMPLE_SCHEDULE, "ann's schedule 1", "ann's schedule 2")
        self.until(
            lambda: self.schedule() not in earlier_schedules,
            what="ann to write a third schedule",
            by=self.ann,
            requirement=2,
        )

    def count_requests(self) -> None:
        """Let Ann lead without faults until `work` returns None, so that `each_held` knows her requests."""
        self.must_return(self.start_ann(), "lead", requirement="returns")
        self.went_well()

    # Test cases

    @situation("ann is elected and writes the schedule a1", requirement=2)
    def example(self) -> None:
        def is_write(event: WireEvent) -> bool:
            return bool(self.work_times) and event.kind == "command" and "key=schedule" in event.words

        write = self.wire.stop_at(is_write)
        ann = self.start_ann(schedules=1)
        self.until(lambda: self.work_times or ann.returned, what="ann to call work()", by=ann, requirement=1)
        self.until(lambda: self.is_held(write, ann), what="ann to write the schedule", by=ann)
        if write.reached:
            self.must_hold_leader_key()
        token = self.fencing_token()
        write.release()
        self.must_return(ann, "lead", requirement="returns")
        schedule = self.schedule()
        sentence = "lead() returned, but the key 'schedule' does not hold the result of work()"
        is_refused = write.reached and self.has_refused(write.event)
        if is_refused:
            sentence = (
                "etcd refused ann's write of the schedule because its condition was false, "
                f"although ann was the leader, with the fencing token {token}"
            )
        self.must(
            schedule == EXAMPLE_SCHEDULE,
            misconception="",
            sentence=sentence,
            expected=repr(EXAMPLE_SCHEDULE),
            got=repr(schedule),
            at=write.event if is_refused else " from lead()",
        )

    @situation("a healthy leader runs for longer than the TTL", requirement=3)
    def healthy_leader_outlasts_ttl(self) -> None:
        self.elect_ann()
        if not self.leader_is_stable(EXPIRY_POLLS):
            sent_keep_alive = any(event.name == "lease/keepalive" for event in self.events)
            self.must(
                False,
                misconception="" if sent_keep_alive else "no_sign_of_life",
                sentence="ann lost her leadership although she was healthy and working",
                expected="ann keeps her lease",
                got=self.leader_name() or "no leader",
                at=": lease/grant",
            )

    @starts_lane(setup=count_requests)
    @situation("the leader is paused until its lease expires", requirement=5)
    def paused_until_lease_expires(self) -> None:
        """Pause Ann before each of her requests in turn."""
        for ann, held in self.each_held("command", self.start_ann):
            *earlier_request_times, _ = [event.at for event in self.said(ann, "command")]
            # A request between work() and the delayed request means that Ann checks her leadership before she writes.
            checked_first = (
                earlier_request_times and self.work_times and earlier_request_times[-1] > self.work_times[-1]
            )
            earlier_work_calls = len(self.work_times)
            self.let_bob_take_over(ann)
            held.release()
            self.happens(functools.partial(self.has_sent, ann, len(earlier_request_times) + MAX_REQUESTS), by=ann)
            leader = self.leader_name()
            schedule = self.schedule()
            context = "bob became the leader while ann was paused, but after resuming she"
            expected = "bob remains the leader"
            self.must(
                leader,
                misconception="gives_up_a_foreign_place",
                sentence=f"{context} deleted his leader key",
                expected=expected,
                got="no leader",
                at=("ann -> etcd", "delete", "leader"),
            )
            self.must(
                leader == "bob",
                misconception="",
                sentence=f"{context} replaced his leader key",
                expected=expected,
                got=leader,
                at=("ann -> etcd", "put", "leader"),
            )
            self.must(
                earlier_work_calls or not self.work_times,
                misconception="",
                sentence=f"{context} called work()",
                expected="ann waits",
                got="ann calls work()",
                at=": work()",
                requirement=2,
            )
            is_unfenced = any(event.name == "kv/put" and "key=schedule" in event.words for event in self.events)
            self.must(
                schedule == BOB_SCHEDULE,
                misconception={"asks_then_writes": is_unfenced and checked_first, "no_fencing": is_unfenced},
                sentence=f"{context} overwrote his schedule",
                expected=repr(BOB_SCHEDULE),
                got=repr(schedule),
                at=self.last_sent("command", about="key=schedule"),
            )
            self.kill(ann, None, why="ann is restarted for the next scenario")

    @starts_lane(setup=elect_ann)
    @situation("another candidate takes over and later crashes", requirement=6)
    def successor_crashes(self) -> None:
        """Crash Bob immediately after one of Ann's attempts to campaign, if she polls."""
        held = self.wire.stop_at(lambda event: event.kind == "command" and "key=schedule" in event.words)
        self.until(lambda: held.reached, what="ann to write the schedule", by=self.ann)
        self.let_bob_take_over(self.ann)
        self.wire.show(f"check: skips the next {SKIPPED_STANDBY_S:g} s of ann's sleep")
        self.ann.skip_sleeps(SKIPPED_STANDBY_S)
        held.release()
        self.must(
            self.leader_is_stable(TAKEOVER_POLLS),
            misconception="",
            sentence="ann removed or replaced the leader key while bob's lease was valid",
            at=("ann -> etcd", "leader"),
            requirement=5,
        )
        self.ann.skip_sleeps(0)
        self.ann.sync()
        idle_s = time.monotonic() - self.work_times[-1] + self.ann.skipped_s(since=self.work_times[-1])
        self.must(
            idle_s > TTL_S,
            misconception="",
            sentence="ann was still calling work() several seconds after bob had become the leader",
            expected="ann waits",
            got="ann calls work()",
            at=": work()",
            requirement=2,
        )
        for sleep in self.ann.sleeps:
            self.must(
                sleep.seconds <= MAX_STANDBY_PAUSE_S or not sleep.is_main_thread,
                misconception="",
                sentence=f"ann slept for {sleep.seconds:.2g} s on standby, so she can take over too late",
                expected=f"at most {MAX_STANDBY_PAUSE_S} s, because the leader's lease lasts {TTL_S} s",
                at=self.ann,
                requirement=4,
            )
        campaign_reply = self.wire.stop_at(lambda event: event.kind == "reply" and event.name in ("kv/range", "kv/txn"))
        # The held response tells Ann that Bob is the leader, but it reaches her only after his crash.
        self.within(CAMPAIGN_TIMEOUT_S, lambda: campaign_reply.reached or self.ann.returned)
        self.must_succeed_bob(self.ann, campaign_reply)
        # Ann loses her second term too, this time without a successor.
        held = self.wire.stop_at(lambda event: event.kind == "command" and "key=schedule" in event.words)
        self.until(lambda: held.reached, what="ann to write the schedule", by=self.ann, requirement=2)
        self.must_write_new_schedule(self.ann, held, cause="the expiry of her lease")

    @situation("a candidate is elected and later resigns", requirement=7)
    def elected_and_resigns(self) -> None:
        ann = self.start_ann()
        self.until(lambda: self.work_times or ann.returned, what="ann to call work()", by=ann, requirement=1)
        self.must_return(ann, "lead")
        leader = self.leader_name()
        schedule = self.schedule()
        worked_at = max(self.work_times, default=0)
        has_revoked = any(event.name == "lease/revoke" and event.at > worked_at for event in self.events)
        self.must(
            not leader,
            misconception={"keeps_the_place": not has_revoked},
            sentence="lead() returned, but the key 'leader' still exists",
            expected="no leader",
            got=leader,
            at=" from lead()",
        )
        self.must(
            schedule == "",
            misconception="",
            sentence=(
                "the last schedule that work() returned was the empty string, but "
                f"the key 'schedule' holds {schedule!r}"
            ),
            expected=repr(""),
            got=repr(schedule),
            at=" from lead()",
            requirement=2,
        )
        self.must_have_resigned(ann)

    @situation("a candidate is paused, succeeds another leader and resigns", requirement=7)
    def resigns_after_pause(self) -> None:
        """Repeat the pauses after which Ann kept her key, which the earlier stage has allowed."""
        for name in self.pauses_without_resignation:
            ann = self.succeed_after_pause(name)
            self.must(
                self.leader_name() != "ann",
                misconception="",
                sentence="ann was re-elected after a pause, and lead() returned while her key 'leader' still existed",
                expected="no leader",
                got="ann",
                at=" from lead()",
                requirement="resigns",
            )
            self.kill(ann, None, why="ann is restarted for the next scenario")

    @starts_lane()
    @situation("a candidate is paused before each kind of request, and succeeds another leader", requirement=6)
    def campaigns_after_any_pause(self) -> None:
        ann = self.start_ann(PLAIN_SCHEDULES)
        self.must_return(ann, "lead", requirement="returns")
        for name in dict.fromkeys(event.name for event in self.said(ann, "command")):
            ann = self.succeed_after_pause(name)
            if self.leader_name() == "ann":
                self.pauses_without_resignation.append(name)
            self.kill(ann, None, why="ann is restarted for the next scenario")

    @production_case("a request fails, as during a failover of etcd")
    def request_fails(self) -> None:
        """Break the connection during each of Ann's requests in turn."""
        self.count_requests()
        for ann, held in self.each_held("command", self.start_ann):
            self.wire.note("check: breaks that connection, and all leases expire")
            self.revoke_all_leases()
            held.cut()
            try:
                self.must_return(ann, "lead")
            except ChildEnded:
                if not ann.failure:
                    raise
                self.must(
                    False,
                    misconception={"stops_at_a_failed_request": ann.failure.kind.startswith(CONNECTION_ERRORS)},
                    sentence=f"lead() raised {ann.failure.kind} after its {held.event.name} request failed",
                    expected="ann keeps running",
                    at=ann,
                )
            self.must(
                len(self.work_times) == FEW_SCHEDULES + 1,
                misconception={"stops_at_a_failed_request": len(self.work_times) <= FEW_SCHEDULES},
                sentence="after a failed request, lead() did not return exactly when work() first returned None",
                expected=f"{FEW_SCHEDULES + 1} calls to work()",
                got=len(self.work_times),
                at=" from lead()",
            )

    # Helpers

    def must_hold_leader_key(self) -> None:
        """Require that the key "leader" has Ann's name, and a lease with the right TTL."""
        leader, lease = self.leader_and_lease()
        self.must(
            leader == "ann",
            misconception="",
            sentence="the key 'leader' does not hold the leader's name",
            expected="'ann'",
            got=repr(leader),
            at=("ann -> etcd", "put", "leader"),
            requirement=1,
        )
        lease_info = etcd.ask(self.url, "lease/timetolive", ID=lease) if lease else {"grantedTTL": 0}
        ttl_s = int(lease_info.get("grantedTTL", TTL_S))  # The lease may have expired by now.
        self.must(
            ttl_s == TTL_S,
            misconception="",
            sentence=f"the key 'leader' must be attached to a lease with a TTL of {TTL_S} s",
            expected=f"{TTL_S} s",
            got=f"{ttl_s} s" if lease else "no lease",
            at=": lease/grant",
            requirement=1,
        )

    def succeed_after_pause(self, request_name: str) -> Child:
        """Let Bob take over before Ann's first request of this kind, and require her to succeed him and return."""
        held = self.wire.stop_at(lambda event: event.kind == "command" and event.name == request_name)
        ann = self.start_ann(PLAIN_SCHEDULES)
        self.until(lambda: self.is_held(held, ann), what="the call to return", by=ann)
        earlier_requests = len(self.said(ann, "command")) - 1
        if held.reached:
            self.let_bob_take_over(ann)
        held.release()
        self.happens(lambda: self.has_sent(ann, earlier_requests + MAX_REQUESTS), by=ann)
        self.must_campaign_again(ann)
        return ann

    def must_have_resigned(self, ann: Child) -> None:
        """Require that Ann, who has returned, stopped at the first None, and did not wait for her lease to expire."""
        self.must(
            len(self.work_times) == self.schedules + 1,
            misconception="",
            sentence="lead() did not return exactly when work() first returned None",
            expected=f"{self.schedules + 1} calls to work()",
            got=len(self.work_times),
            at=" from lead()",
            requirement=7,
        )
        self.must(
            any(event.name in ENDING_REQUESTS and event.at > self.work_times[-1] for event in self.events),
            # On a busy machine, the lease can expire between her return and the check's look at the key.
            misconception={"keeps_the_place": ann.returned[-1]["at"] < self.work_times[-1] + TTL_S / 2},
            sentence="work() returned None, but ann waited for her lease to expire instead of giving it up",
            at=" from lead()",
            requirement="resigns",
        )

    def must_campaign_again(self, ann: Child) -> None:
        """Crash Bob, who has replaced Ann during a pause, and require her to finish her schedules as the leader."""
        if len(self.work_times) <= self.schedules:
            self.must_succeed_bob(ann)
        self.must_return(ann, "lead", requirement="returns")
        self.must(
            len(self.work_times) == self.schedules + 1,
            misconception="",
            sentence="ann had been paused, and did not return exactly when work() first returned None",
            expected=f"{self.schedules + 1} calls to work()",
            got=f"{len(self.work_times)} calls",
            at=" from lead()",
            requirement="returns",
        )

    def must_succeed_bob(self, ann: Child, held: Stop | None = None) -> None:
        self.wire.note("check: bob crashes")
        self.must_write_new_schedule(ann, held, cause="bob's crash")

    def must_write_new_schedule(self, ann: Child, held: Stop | None, *, cause: str) -> None:
        """Expire all leases and release `held`. Require Ann to win the election, and to write only new schedules.

        She may resign instead of writing if `work` returns None.
        """
        stale = [schedule_text(number + 1, self.schedules) for number in range(len(self.work_times))]
        revision = self.revision()
        self.revoke_all_leases()
        if held:
            held.release()
        began = time.monotonic()

        def has_continued() -> bool:
            if time.monotonic() > began + LATE_TAKEOVER_S:
                responses = sum(event.kind == "reply" and event.at > began for event in self.events)
                if responses > MAX_FRUITLESS_RESPONSES:
                    return True
            # She has written her first new schedule by the time of her second call to `work`.
            has_worked_twice = len(self.work_times) > len(stale) + 1
            return bool(ann.returned or (has_worked_twice and self.schedules_since(revision)))

        self.happens(has_continued, by=ann)
        written = self.schedules_since(revision)
        lease_errors = [event for event in self.events[-4:] if event.name == "kv/txn" and event.concerns([etcd.GONE])]
        campaigned = any(
            event.name in ("kv/range", "watch") or "create_revision=0" in event.words
            for event in self.events[self.deposed_at :]
        )
        self.must(
            written or (ann.returned and len(self.work_times) > self.schedules),
            misconception={"waits_with_an_old_lease": bool(lease_errors), "never_runs_again": not campaigned},
            sentence=f"ann did not write a schedule within five seconds of {cause}",
            at=lease_errors[-1] if lease_errors else ann,
            requirement=2 if len(self.work_times) > len(stale) else 4,
        )
        outdated = [schedule for schedule in written if schedule in stale]
        self.must(
            not outdated,
            misconception="",
            sentence="ann was re-elected and wrote a schedule that she had computed before that election",
            expected="only schedules from new calls to work()",
            got=outdated,
            at=("ann -> etcd", "schedule", *outdated[:1]),
            requirement=6,
        )

    def revision(self) -> int:
        return etcd.read(self.url, "schedule")[1]

    def schedules_since(self, revision: int) -> list[str]:
        """Return the values that etcd has accepted for the key "schedule" after `revision`, in order."""
        values: list[str] = []
        read_at = 0  # This stands for the current revision.
        while found := etcd.ask(self.url, "kv/range", key=etcd.coded("schedule"), revision=read_at).get("kvs"):
            read_at = int(found[0]["mod_revision"]) - 1
            if read_at < revision:
                break
            values.insert(0, etcd.text(found[0].get("value", "")))
        return values

    def has_refused(self, request: WireEvent) -> bool:
        """Return whether `request` is a transaction whose condition etcd has found to be false."""
        replies = (event for event in self.events if (event.kind, event.name) == ("reply", "kv/txn"))
        reply = next((event for event in replies if event.at > request.at), None)
        return request.name == "kv/txn" and reply is not None and "succeeded=false" in reply.text

    def fencing_token(self) -> int:
        """Return the revision at which the key "leader" was created, or 0 if it does not exist."""
        found = etcd.ask(self.url, "kv/range", key=etcd.coded("leader")).get("kvs")
        return int(found[0]["create_revision"]) if found else 0

    def leader_and_lease(self) -> tuple[str, int]:
        """Return the value of the key "leader" and the ID of its lease."""
        return etcd.holder(self.url, "leader")

    def leader_name(self) -> str:
        leader, _ = self.leader_and_lease()
        return leader

    def start_ann(self, schedules: int = FEW_SCHEDULES) -> Child:
        """Start a new process for Ann while there is no leader."""
        self.revoke_all_leases()
        self.before_each()
        ann, peer = self.launch_peer("ann", run_lead, url=self.tapped_url, schedules=schedules)
        self.schedules = schedules
        self.work_times = []
        peer.offer({"works": self.work_times.append})
        return ann

    def has_sent(self, ann: Child, commands: int) -> bool:
        """Return whether Ann has sent this many requests in the current scenario, or has returned."""
        return len(self.said(ann, "command")) >= commands or bool(ann.returned)

    def let_bob_take_over(self, ann: Child) -> None:
        """Pause Ann, make Bob the leader and let him write the schedule, then resume Ann."""
        ann.pause()
        self.deposed_at = len(self.events)  # This is the index of the first event after Ann lost her leadership.
        if self.leader_name():
            self.revoke_all_leases()
        etcd.create(self.url, "leader", "bob", etcd.grant(self.url, BOB_TTL_S))
        etcd.put(self.url, "schedule", BOB_SCHEDULE)
        self.wire.show("check: bob has become the leader, and has written the schedule")
        ann.resume()

    def revoke_all_leases(self) -> None:
        """Revoke every lease, which deletes the attached keys just as expiry would."""
        for lease in etcd.ask(self.url, "lease/leases").get("leases", ()):
            self.wire.show(f"check: lets the lease {lease['ID']} expire, which deletes its keys")
            etcd.revoke(self.url, int(lease["ID"]))

    def leader_is_stable(self, polls: int) -> bool:
        """Return whether the leader stays the same for this many polls, which take longer on a busy machine.

        The sleeps that Ann has skipped count as the polls that would have fitted into them. They replace the polls
        that were made meanwhile, because a busy machine would otherwise leave her fewer attempts.
        """
        initial = self.leader_and_lease()
        skipped_s: list[float] = []  # This has Ann's total at each poll.

        def changed_or_done() -> bool:
            skipped_s.append(self.ann.skipped_s())
            credited_polls = skipped_s[-1] / POLL_INTERVAL_S + skipped_s.count(skipped_s[-1])
            return self.leader_and_lease() != initial or max(len(skipped_s), credited_polls) > polls

        self.run.wait_until(
            changed_or_done, what="etcd's replies", timeout_s=REQUEST_TIMEOUT_S, every_s=POLL_INTERVAL_S
        )
        return self.leader_and_lease() == initial

    def schedule(self) -> str | None:
        """Return the current schedule. Sleep first to limit the polling rate, as each request opens a connection."""
        time.sleep(POLL_INTERVAL_S)
        return etcd.get(self.url, "schedule")
