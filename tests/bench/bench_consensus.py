"""Benchmark lessons 10 and 11: how fast the checks find classic mistakes, and how Raft behaves on real processes.

To run one part: ``bench consensus/mistakes``, ``bench consensus/failovers``, ``bench consensus/histories``.
"""

from __future__ import annotations

import functools
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from labsupport.cluster.cluster import Cluster
from labsupport.lessons import catalogue
from labsupport.lessons.l10_raft.raft import Raft, WriteKey
from tests.support.exercise_folders import answer_path, folder_name
from tests.support.judging import TESTS, Judge, is_right, misconception, side_by_side, stored_answer
from tests.support.waiting import until

MISTAKES = {
    "10.1": "votes_twice counts_old_votes two_are_enough any_message_calms_it ignores_later_terms",
    "10.2": "longer_is_newer trusts_heartbeats commits_unseen cuts_always keeps_the_tail counts_old_entries "
    "counts_what_it_sent",
    "10.3": "forgets_its_vote forgets_its_term",
    "10.4": "forgets_the_last_term",
    "10.5": "answers_too_early believes_it_leads",
    "11.1": "ignores_what_was_accepted not_the_highest_ballot forgets_its_promise accepts_lower_ballots "
    "accepting_is_no_promise two_nodes_one_ballot ballot_used_again counts_messages-across_ballots duels_for_ever",
}
SEEDS = 20
MAX_CHECK_S = 20.0
MAX_EVIDENCE_EVENTS = 25
FAILOVERS = 50
HISTORY_S = 20
NEMESES = ("partition", "kill", "pause", "partition,kill,pause")


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the rows of all three parts, or of the part that is named."""
    if part in ("", "mistakes"):
        yield from _mistakes(1 if quick else SEEDS)
    if part in ("", "failovers"):
        yield _failovers(3 if quick else FAILOVERS)
    if part in ("", "histories"):
        yield from map(_history, NEMESES[-1:] if quick else NEMESES)


def _mistakes(seeds: int) -> Iterator[dict]:
    with side_by_side() as judge_all:
        for exercise, names in MISTAKES.items():
            for name in names.split():
                path = TESTS / "exercises" / exercise / "wrong" / f"{name}.py"
                found, times, events = zip(
                    *judge_all(functools.partial(_judge_mistake, path), range(1, seeds + 1)), strict=True
                )
                yield {
                    "case": f"{exercise} {name}: at most {max(times):.1f} s and {max(events)} events",
                    "value": sum(found),
                    "unit": "identified",
                    "goal": f"{seeds}, within {MAX_CHECK_S:g} s and {MAX_EVIDENCE_EVENTS} events",
                    "holds": all(found) and max(times) < MAX_CHECK_S and max(events) <= MAX_EVIDENCE_EVENTS,
                }


def _judge_mistake(path: Path, judge: Judge, seed: int) -> tuple[bool, float, int]:
    """Return whether the check identifies the mistake, how long it takes, and how many events its evidence has."""
    exercise, began = catalogue.find(folder_name(path)), time.monotonic()
    verdict = judge.verdict(exercise, stored_answer(exercise, path), seed)
    evidence = "\n".join(verdict.evidence)
    shown = re.findall(r"(?m)^ *\d+\.\d+ ", evidence)
    return is_right(verdict, misconception(path)), time.monotonic() - began, len(shown)


def _failovers(rounds: int) -> dict:
    """Kill the leader of three processes repeatedly, and measure the time until the next leader is elected."""
    times = []
    with Cluster(Raft, nodes=3) as cluster:
        client = cluster.client()
        for number in range(rounds):
            leader = until(lambda: cluster.trace().notes("leader"))[-1]
            client.rpc(leader["node"], WriteKey("x", number))
            killed_s = cluster.now_s
            cluster.kill(leader["node"])
            times.append(until(functools.partial(_next_election_s, cluster, killed_s)) - killed_s)
            cluster.restart(leader["node"])
            client.rpc(leader["node"], WriteKey("y", number))  # This succeeds when the node has rejoined.
    limit_s = 2 * max(Raft.ELECTION_TIMEOUT_S)
    return {
        "case": f"a new leader after SIGKILL: median {statistics.median(times):.2f} s, at most {max(times):.2f} s",
        "value": sum(time_s <= limit_s for time_s in times),
        "unit": "in time",
        "goal": f"{rounds}, within two election timeouts, {limit_s:g} s",
        "holds": max(times) <= limit_s,
    }


def _next_election_s(cluster: Cluster, killed_s: float) -> float | None:
    notes = cluster.trace().of_kind("note")
    return next((event.at_s for event in notes if event.label == "leader" and event.at_s > killed_s), None)


def _history(nemesis: str) -> dict:
    """Run the Maelstrom command from lesson 10 on five processes."""
    arguments = f"maelstrom run -w lin-kv --nemesis {nemesis} --nemesis-interval 2 --rate 30".split()
    arguments += ["--time-limit", str(HISTORY_S)]
    program = f"{answer_path('right', '10.5/ask_is_a_coroutine')}:Clients"
    run = subprocess.run(
        [sys.executable, "-m", "labsupport", *arguments, "--bin", program], stdout=sys.stderr, check=False
    )
    holds = run.returncode == 0
    return {"case": f"lin-kv, {nemesis}", "value": int(holds), "unit": "valid", "goal": "linearizable", "holds": holds}
