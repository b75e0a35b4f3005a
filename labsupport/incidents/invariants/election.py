"""Check that one scheduler leads and renews its lease while nothing fails, and that fencing tokens only rise.

The leader must keep its key for `TENURE_S`, during which a standby restarts. A standby that evicts a healthy leader
only after a longer time can still pass.
"""

from __future__ import annotations

import itertools
import time
from collections.abc import Sequence
from typing import NamedTuple

from labsupport.incidents.deployment import Deployment
from labsupport.incidents.invariants.base import Breach, Completions, Instability, Invariant, Round
from labsupport.incidents.scenario import FAILOVER_S
from labsupport.incidents.scenarios.election import LEADER_KEY
from labsupport.incidents.watch import POLL_INTERVAL_S
from labsupport.services.etcd_client import ask, coded, text

TENURE_S = 12.0  # This includes the recovery, and outlasts a standby that evicts the leader after ten seconds.
AFTER_RESTART_S = 2.0
TTL_PRECISION_S = 2.0  # etcd reports whole seconds, and its response takes time.


class LeaderKey(NamedTuple):
    """The leader key at the time `at`. `revision` is that of its creation, or 0 if it does not exist."""

    at: float
    raft_term: int
    value: str = ""
    revision: int = 0
    lease: int = 0
    ttl_s: int = 0

    def __str__(self) -> str:
        if not self.revision:
            return "did not exist"
        return f"named {self.value} (created at revision {self.revision}{'' if self.lease else ', lease 0'})"


class OneLeader(Invariant):
    """The invariant of lesson 09."""

    def __init__(self, system: Deployment) -> None:
        super().__init__(system)
        self._earlier_completions = len(system.traffic.completions())

    def sample(self) -> LeaderKey:
        response = ask(self.scenario.url, "kv/range", key=coded(LEADER_KEY))
        term = int(response["header"]["raft_term"])
        for key in response.get("kvs", ()):
            lease = int(key.get("lease", 0))
            ttl_s = int(ask(self.scenario.url, "lease/timetolive", ID=lease).get("TTL", 0)) if lease else 0
            value = text(key.get("value", ""))
            return LeaderKey(time.monotonic(), term, value, int(key["create_revision"]), lease, ttl_s)
        return LeaderKey(time.monotonic(), term)

    def check_healthy(self, seen: Round) -> str:
        def tenure(when: str) -> list[LeaderKey]:
            samples = [*seen.samples, self.sample()]
            # An election among etcd's own members makes requests fail, after which a right leader resigns.
            if samples[0].raft_term != samples[-1].raft_term:
                seen.is_disturbed = True
            return require_tenure(samples, when)

        held = tenure("While the orders were completed")
        leader = require_one_worker(seen.completions, held[0].value, list(self.system.programs))
        standby = next(program for name, program in self.system.programs.items() if name != leader)
        try:
            self.system.stop_programs([standby])
        finally:  # The stop button must not leave the standby stopped.
            self.system.restart_programs([standby])
        ends_at = max(held[0].at + TENURE_S, time.monotonic() + AFTER_RESTART_S)
        # A long lease may be renewed rarely, but one that outlasts this wait is too long for a failover.
        while held[-1].at < ends_at + (0 if is_renewed(held) else FAILOVER_S):
            time.sleep(POLL_INTERVAL_S)
            held = tenure(f"While {leader} kept running and the standby {standby.name} was restarted once")
        if not is_renewed(held):
            raise Breach(f"The leader, {leader}, did not renew its lease for {held[-1].at - held[0].at:.0f} s.")
        return (
            f"Only {leader} completed orders. It held `{LEADER_KEY}` for all {held[-1].at - held[0].at:.0f} s of the "
            f"observation, which included a restart of {standby.name}."
        )

    def check_after_faults(self) -> str:
        require_rising_tokens(self.system.traffic.completions()[self._earlier_completions :])
        return "The backend's highest token never fell from one write to the next."


def require_tenure(samples: Sequence[LeaderKey], when: str) -> list[LeaderKey]:
    """Return the samples since the first election, or raise `Instability` unless its winner has kept the key."""
    held = list(itertools.dropwhile(lambda key: not key.lease, samples))
    if not held:
        raise Instability(f"{when}, no scheduler held `{LEADER_KEY}` with a lease: the key {samples[-1]}.")
    first = held[0]
    for before, key in itertools.pairwise(held):
        if (key.value, key.revision) != (first.value, first.revision) or not key.lease:
            raise Instability(
                f"{when}, the leader lost `{LEADER_KEY}`. The key {first}, and {key.at - first.at:.0f} s later it "
                f"{key}. Just before that, its lease had {max(0, before.ttl_s)} s left."
            )
    return held


def is_renewed(held: Sequence[LeaderKey]) -> bool:
    """Return whether the lease's expiry has been postponed."""
    return held[-1].at + held[-1].ttl_s > held[0].at + held[0].ttl_s + TTL_PRECISION_S


def require_one_worker(completions: Completions, holder: str, programs: Sequence[str]) -> str:
    """Return the scheduler that completed the orders, or raise `Instability` unless that was only the key's holder."""
    workers: list[str] = sorted({entry["by"] for entry in completions})
    if len(workers) > 1 or (holder in programs and workers != [holder]):
        raise Instability(f"`{LEADER_KEY}` named {holder}, but orders were completed by {' and '.join(workers)}.")
    return workers[0]


def require_rising_tokens(completions: Completions) -> None:
    """Raise `Breach` if the backend forgot a token that it had accepted."""
    for before, entry in itertools.pairwise(completions):
        if entry["highest"] < (before["token"] or 0):
            raise Breach(
                f"The backend's highest token fell from {before['token']} to {entry['highest']} before {entry['id']} "
                "was completed. At that moment, it would have accepted an old leader's write."
            )
