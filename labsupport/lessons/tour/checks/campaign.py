"""Check task T.5 with a free lease, a rival's lease, the candidate's own lease, and a race at each command."""

from __future__ import annotations

import time
from typing import Any, NamedTuple

from labsupport.checks.ledger import NO_EXPIRY, preload_client
from labsupport.checks.run import situation
from labsupport.lessons.tour.checks.store import StoreStage, connect
from labsupport.observe.child import Child
from labsupport.observe.child.clock import CLOCK
from labsupport.observe.child.returned import quote

LEASE_MS = 3000
REMAINING_MS = 2600  # An existing lease has this long left when the candidate campaigns.
TOLERANCE_MS = 50
HARMLESS_STALL_S = 0.5
READS = ("GET", "EXISTS", "TTL", "PTTL")


class Round(NamedTuple):
    """The result of one call of `campaign`, the state of the lease right after it, and the time that both took."""

    has_won: bool
    returned: str
    leader: str | None
    remaining_ms: int
    elapsed_ms: float

    def is_shorter_than(self, lease_ms: int) -> bool:
        return self.remaining_ms < lease_ms - self.elapsed_ms - TOLERANCE_MS


def preload() -> None:
    preload_client()


def campaign_once(
    given: Any, tell: Any, url: str, direct_url: str, candidate: str, leader: str, has_led: bool
) -> Round:
    """Set up and inspect the lease here, so that it does not run out while a process starts or exits."""
    store = connect(url)
    direct = connect(direct_url)
    if has_led:
        given.campaign(store, candidate)
        CLOCK.advance(LEASE_MS / 1000)
    direct.ping()
    began = time.monotonic()
    tell("began", at=began)
    if leader:
        direct.set("leader", leader, px=REMAINING_MS)
    result = given.campaign(store, candidate)
    holder, remaining_ms = direct.pipeline().get("leader").pttl("leader").execute()
    return Round(bool(result), quote(result), holder, remaining_ms, (time.monotonic() - began) * 1000)


class Campaigning(StoreStage):
    """The test cases of task T.5."""

    passed = "one candidate won the lease and renewed it, and its rival had to wait"

    @situation("there is no leader", requirement=1)
    def vacancy(self) -> None:
        self.require_fresh_lease("Ann", leader="")

    @situation("another candidate leads", requirement=2)
    def rival(self) -> None:
        self.require_defeat("Bob", leader="Ann")

    @situation("the leader campaigns again", requirement=3)
    def renewal(self) -> None:
        self.require_fresh_lease("Cy", leader="Cy")

    @situation("a former leader campaigns after another has taken over", requirement=2)
    def former_leader(self) -> None:
        self.require_defeat("Ann", leader="Annie", has_led=True)

    @situation("two candidates campaign at the same moment", requirement=4)
    def race(self) -> None:
        self.require_one_winner(leader="")

    @situation("a rival campaigns while the leader renews its lease", requirement=4)
    def race_with_renewal(self) -> None:
        self.require_one_winner(leader="Ann")

    def campaign(self, name: str, leader: str = "", has_led: bool = False) -> Child:
        if leader:
            when = f" between {name}'s two campaigns" * has_led
            self.wire.show(f"check: gives {leader} a lease with {REMAINING_MS / 1000:g} s left{when}")
        url = self.wire.relay(self.url, name)
        return self.launch(
            name, campaign_once, url=url, direct_url=self.url, candidate=name, leader=leader, has_led=has_led
        )

    def writes(self) -> list[set[str]]:
        """Return the words of each command with which a candidate has set a key."""
        return [set(event.words) for event in self.events if event.sent and event.name in ("SET", "SETNX", "GETSET")]

    def round_of(self, candidate: Child) -> Round:
        after = Round(*candidate.result())
        if after.returned not in ("True", "False") and not self.run.remark:
            self.run.remark = f"Your function returned `{after.returned}`, though, in place of `{after.has_won}`."
        return after

    def require_defeat(self, name: str, leader: str, has_led: bool = False) -> None:
        with self.excusing_stalls(HARMLESS_STALL_S, self.store.ping):
            after = self.round_of(self.campaign(name, leader, has_led))
            self.must(
                after.leader == leader or after.elapsed_ms < REMAINING_MS,
                misconception="",
                sentence=f"{name}'s campaign did not return until {leader}'s lease had run out",
            )
            self.must(
                after.leader == leader,
                misconception="",
                sentence=f"{name}'s campaign took the lease away from {leader}",
            )
            self.must(
                not after.has_won,
                misconception="",
                sentence=f"{leader} leads, but {name}'s campaign returned {after.returned}",
            )
            self.must(
                NO_EXPIRY < after.remaining_ms <= REMAINING_MS,
                misconception="renews_a_rival",
                sentence=f"{name}'s campaign extended {leader}'s lease",
            )
            self.must(
                not after.is_shorter_than(REMAINING_MS),
                misconception="",
                sentence=f"{name}'s campaign shortened {leader}'s lease",
            )

    def require_fresh_lease(self, name: str, leader: str) -> None:
        with self.excusing_stalls(HARMLESS_STALL_S, self.store.ping):
            after = self.round_of(self.campaign(name, leader))
            state = "does not exist" if after.leader is None else f"holds {after.leader!r} instead of {name!r}"
            self.must(
                after.leader == name,
                misconception="",
                sentence=f"after {name}'s campaign, the key 'leader' {state}",
            )
            self.must(
                after.has_won,
                misconception="",
                sentence=f"{name} holds the lease, but the campaign returned {after.returned}",
            )
            self.must(
                after.remaining_ms != NO_EXPIRY,
                misconception={"never_expires": any(not words & {"EX", "PX"} for words in self.writes())},
                sentence=f"{name}'s lease never expires",
            )
            self.must(
                after.remaining_ms <= LEASE_MS and not after.is_shorter_than(LEASE_MS),
                misconception="",
                sentence=f"after the campaign, {name}'s lease has {after.remaining_ms / 1000:.1f} s left, not 3 s",
            )

    def require_one_winner(self, leader: str) -> None:
        """Let Bob campaign before each of Ann's commands in turn."""
        for ann, held in self.each_command("Ann", lambda: self.campaign("Ann", leader)):
            if self.store.pttl("leader") == NO_EXPIRY:
                self.run.remark = (
                    "But your lease has no expiry time at first, so a crash at that moment would leave it in place "
                    "forever. Pass `ex` to `set`."
                )
            has_looked = any(event.name in READS for event in self.said(ann, "command") if event is not held.event)
            bob = self.campaign("Bob")
            self.let_run(bob)
            held.release()
            anns = self.round_of(ann)
            bobs = self.round_of(bob)
            winners = [name for name, after in (("Ann", anns), ("Bob", bobs)) if after.has_won]
            holder = self.store.get("leader")
            if winners == [holder] and leader in ("", holder):
                continue
            if (time.monotonic() - ann.heard("began")[0]["at"]) * 1000 > REMAINING_MS:
                self.run.unknown("a lease ran out during the test; the machine may be too busy, so run the check again")
            has_nx = any(words & {"NX", "SETNX"} for words in self.writes())
            has_overwritten = (bobs.leader, anns.leader) == ("Bob", "Ann") and not has_nx
            self.must(
                len(winners) == 1,
                misconception={"looks_before_it_writes": winners and has_looked and has_overwritten and not leader},
                sentence="Ann and Bob both won the election" if winners else "neither Ann nor Bob won the election",
            )
            self.must(
                winners == [holder],
                misconception="",
                sentence=f"{winners[0]} won the election, but the key 'leader' holds {holder!r}",
            )
            self.must(False, misconception="", sentence="Ann lost her lease to Bob while she renewed it", requirement=3)
