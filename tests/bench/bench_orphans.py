"""Count the processes and directories that remain two seconds after the owner of some services gets SIGKILL.

The owner is the Python process that started the services. Half of the rounds kill only the owner. The other half kill
its whole process group, as Jupyter does when it restarts a kernel. The cases are four running clusters, the same
clusters at a random moment of their startup, and all systems of the course at once. A part selects the cases whose name
contains it, as in ``bench orphans/every``.
"""

from __future__ import annotations

import random
import statistics
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from tests.services.owners import CLUSTERS, EVERYTHING, Owner, leftovers

LIMIT_S = 2.0
START_TIMEOUT_S = 600.0  # A busy machine may need this long to start every system.
# Each case has the code that creates the services, the number of rounds, and the maximum delay in seconds from the
# start to the kill. A delay of None waits until all services are ready.
CASES = {
    "four clusters up": (CLUSTERS, 50, None),
    "four clusters at a random moment of their start": (CLUSTERS, 50, 3.0),
    "every system up": (EVERYTHING, 20, None),
}


def one_round(root: Path, services: str, *, group: bool, after_s: float | None) -> tuple[int, float]:
    """Kill one owner. Return the number of leftovers and the milliseconds until cleanup, waiting at most `LIMIT_S`."""
    with Owner(root, f"{services}; tell('starting'); start_all(*services); tell('up'); time.sleep(600)") as owner:
        owner.hear()
        if after_s is None:
            owner.hear(START_TIMEOUT_S)
        else:
            time.sleep(after_s)
        owner.kill(group=group)
        killed = time.monotonic()
        while (left := leftovers(root)) and time.monotonic() - killed < LIMIT_S:
            time.sleep(0.01)
        return len(left), (time.monotonic() - killed) * 1000


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield, for each case, the total number of leftovers and the median cleanup time."""
    rng = random.Random("orphans")
    for case, (services, rounds, max_delay_s) in CASES.items():
        if part not in case:
            continue
        rounds = 2 if quick else rounds
        left, cleanup_ms = [], []
        for turn in range(rounds):
            after_s = None if max_delay_s is None else rng.uniform(0, max_delay_s)
            with tempfile.TemporaryDirectory() as root:
                count, ms = one_round(Path(root).resolve(), services, group=bool(turn % 2), after_s=after_s)
            left.append(count)
            cleanup_ms.append(ms)
        yield {
            "case": f"owner killed {rounds} times, {case}: left after {LIMIT_S:g} s",
            "value": sum(left),
            "unit": "processes and directories",
            "goal": "0",
            "holds": sum(left) == 0,
        }
        yield {
            "case": f"owner killed, {case}: median cleanup time (worst {max(cleanup_ms):.0f} ms)",
            "value": round(statistics.median(cleanup_ms)),
            "unit": "ms",
        }
