"""Check task T.5 with a free lease, a rival's lease, the candidate's own lease, and a race."""

from __future__ import annotations

from typing import Any, NamedTuple

from labsupport.checks.run import situation
from labsupport.lessons.tour.checks.store import StoreStage, connect
from labsupport.observe.child import Child

LEASE_MS = 3000
REMAINING_MS = 2000  # An existing lease has this long left when the candidate campaigns.
NO_EXPIRY = -1
HARMLESS_STALL_S = 0.5


class Round(NamedTuple):
    """The result of one call of `campaign`, and the state of the lease right after it."""

    has_won: bool
    returned: str
    leader: str | None
    remaining_ms: int


def campaign_once(given: Any, tell: Any, url: str, direct_url: str, candidate: str, leader: str) -> Round:
    """Set up and inspect the lease here, so that it does not run out while a process starts or exits."""
    store = connect(url)
    store.ping()
    direct = connect(direct_url)
    if leader:
        direct.set("leader", leader, px=REMAINING_MS)
    result = given.campaign(store, candidate)
    holder, remaining_ms, _ = direct.pipeline().get("leader").pttl("leader").persist("leader").execute()
    return Round(bool(result), repr(result), holder, remaining_ms)


class Campaigning(StoreStage):
    """The test cases of task T.5."""

    passed = "one candidate won the lease and renewed it, and its rival had to wait"

    @situation("there is no leader", requirement=1)
    def vacancy(self) -> None:
        self.require_fresh_lease("Ann", leader="")

    @situation("another candidate leads", requirement=2)
    def rival(self) -> None:
        with self.excusing_stalls(HARMLESS_STALL_S, self.store.ping):
            after = Round(*self.campaign("Bob", leader="Ann").result())
            self.must(after.leader == "Ann", misconception="", sentence="Bob's campaign took the lease away from Ann")
            self.must(
                not after.has_won, misconception="", sentence=f"Ann leads, but Bob's campaign returned {after.returned}"
            )
            self.must(
                0 <= after.remaining_ms <= REMAINING_MS,
                misconception="renews_a_rival",
                sentence="Bob's campaign extended Ann's lease",
            )

    @situation("the leader campaigns again", requirement=3)
    def renewal(self) -> None:
        self.require_fresh_lease("Cy", leader="Cy")

    @situation("two candidates campaign at the same moment", requirement=4)
    def race(self) -> None:
        held = self.wire.stop_at(lambda event: event.sent and event.who == "Ann" and "SET" in event.name)
        ann = self.campaign("Ann")
        self.reach("Ann's write is delayed", lambda: held.reached or ann.has_ended, by=ann)
        bobs = Round(*self.campaign("Bob").result())
        held.release()
        if bobs.has_won and bobs.leader is None:
            self.run.unknown("Bob's lease ran out during the test; the machine may be too busy, so run the check again")
        anns = Round(*ann.result())
        self.must(
            not (anns.has_won and bobs.has_won),
            misconception={"looks_before_it_writes": (bobs.leader, anns.leader) == ("Bob", "Ann")},
            sentence="Ann and Bob both won the election",
        )

    def campaign(self, name: str, leader: str = "") -> Child:
        if leader:
            self.wire.show(f"check: gives {leader} a lease with {REMAINING_MS / 1000:g} s left")
        url = self.wire.relay(self.url, name)
        return self.launch(name, campaign_once, url=url, direct_url=self.url, candidate=name, leader=leader)

    def require_fresh_lease(self, name: str, leader: str) -> None:
        with self.excusing_stalls(HARMLESS_STALL_S, self.store.ping):
            after = Round(*self.campaign(name, leader).result())
            self.must(
                after.leader == name,
                misconception="",
                sentence=f"after {name}'s campaign, the key 'leader' holds {after.leader!r} instead of {name!r}",
            )
            self.must(
                after.has_won,
                misconception="",
                sentence=f"{name} holds the lease, but the campaign returned {after.returned}",
            )
            self.must(
                after.remaining_ms != NO_EXPIRY, misconception="never_expires", sentence=f"{name}'s lease never expires"
            )
            self.must(
                REMAINING_MS < after.remaining_ms <= LEASE_MS,
                misconception="",
                sentence=f"after the campaign, {name}'s lease has {after.remaining_ms / 1000:.1f} s left, not 3 s",
            )
