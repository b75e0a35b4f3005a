"""Measure a `Cluster` of real processes: the message rate between five Python nodes, and the startup time of 25.

The router and the five nodes share the machine, so each case has two rows. The first uses wall-clock time, which other
load on the machine distorts. The second estimates the rate on two idle cores from the CPU time of all six processes.
Each row is the best of several rounds. A message counts when the router hands it to the receiver's process.
"""

from __future__ import annotations

import pathlib
import sys
import time
from collections.abc import Iterator

import psutil

from labsupport.cluster.cluster import Cluster
from labsupport.node.contract import Node
from labsupport.node.faults import Faults, Link
from labsupport.node.messages import message

BOUNCE = pathlib.Path(__file__).resolve().parents[1] / "cluster" / "programs" / "bounce.py"
GOAL = 30_000  # This is the minimum number of messages per second.
TOKENS = 100  # Each node puts this many tokens into circulation.


@message
class Begin:
    tokens: int


@message
class Token:
    number: int


class Bounces(Node):
    """Forward every token to a peer."""

    def on_begin(self, message, sender, ctx):
        for number in range(message.tokens):
            ctx.send(ctx.peers[number % 4], Token(number))

    def on_token(self, message, sender, ctx):
        number = message.number + 1
        ctx.send(ctx.peers[number % 4], Token(number))


def _measure(program, rounds: int, **options) -> tuple[float, float]:
    """Return the best message rates per second of wall-clock time and per second of all six processes' CPU time."""
    with Cluster(program, nodes=5, **options) as cluster:
        client = cluster.client()
        for name in cluster.names:
            client.ask(name, {"type": "begin", "tokens": TOKENS})
        time.sleep(0.3)
        nodes = [psutil.Process(cluster.pid(name)) for name in cluster.names]
        by_wall, by_cpu, before = 0.0, 0.0, _counters(cluster, nodes)
        for _ in range(rounds):
            time.sleep(1.0)
            after = _counters(cluster, nodes)
            delivered, wall_s, cpu_s = (new - old for new, old in zip(after, before, strict=True))
            by_wall, by_cpu, before = max(by_wall, delivered / wall_s), max(by_cpu, delivered / cpu_s), after
        if cluster.problems:
            raise RuntimeError(cluster.problems)
    return by_wall, by_cpu


def _counters(cluster: Cluster, nodes: list[psutil.Process]) -> tuple[float, float, float]:
    """Return the messages delivered so far, the wall-clock time, and the CPU time of this process and the nodes."""
    cpu_s = time.process_time() + sum(sum(node.cpu_times()[:2]) for node in nodes)
    return cluster.counts["servers"]["received"], time.perf_counter(), cpu_s


def _start_ms(nodes: int, rounds: int) -> float:
    best = float("inf")
    for _ in range(rounds):
        with Cluster(Bounces, nodes=nodes) as cluster:
            best = min(best, cluster.ready_ms)
    return best


def rows(quick: bool = False) -> Iterator[dict]:
    """Yield the message rates of three workloads, and the time until 25 nodes are ready."""
    rounds = 2 if quick else 5
    plain = [sys.executable, str(BOUNCE)]
    delayed = Faults(link=Link(delay_ms=1, distribution="exponential"))
    for case, program, options in (
        ("five Python programs", plain, {}),
        ("five Python programs, delayed by 1 ms", plain, {"faults": delayed}),
        ("five processes of a Node class", Bounces, {}),
    ):
        by_wall, by_cpu = _measure(program, rounds, **options)
        for label, speed in ((case, by_wall), (f"{case}, estimated for two idle cores", 2 * by_cpu)):
            goal, holds = f">= {GOAL:,} messages/s", speed >= GOAL
            yield {"case": label, "value": round(speed), "unit": "messages/s", "goal": goal, "holds": holds}
    ready = _start_ms(25, 1 if quick else 3)
    yield {"case": "25 nodes ready", "value": round(ready), "unit": "ms", "goal": "<= 10 s", "holds": ready <= 10_000}
