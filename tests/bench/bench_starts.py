"""Start every system repeatedly, as one node and as a cluster, and measure the failures and the startup time.

Systems that start quickly (`FAST_SYSTEMS`) are started 200 times, and the others 20 times. To run one part: ``bench
starts/kafka3``.
"""

from __future__ import annotations

import statistics
import sys
import time
from collections.abc import Iterator

from labsupport.services import DynamoDB, Etcd, Gearman, Nats, Redis
from tests.bench.bench_services import CASES

FAST_SYSTEMS = {Nats, Redis, Etcd, Gearman, DynamoDB}
STARTS, QUICK_STARTS = {True: 200, False: 20}, {True: 10, False: 2}


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the failed starts and the median startup time of each system whose name plus node count contains `part`."""
    for kind, nodes in CASES:
        if part.lower() not in f"{kind.__name__}{nodes}".lower():
            continue
        count = (QUICK_STARTS if quick else STARTS)[kind in FAST_SYSTEMS]
        times_ms, failed = [], 0
        for _ in range(count):
            service, began = kind(nodes=nodes), time.perf_counter()
            try:
                service.start()
                times_ms.append((time.perf_counter() - began) * 1000)
            except Exception as error:  # Count any kind of failure, and continue with the next start.
                failed += 1
                print(error, file=sys.stderr)
            finally:
                service.stop()
        name = f"{kind.__name__} × {nodes}"
        yield {
            "case": f"{name}: failures in {count} starts",
            "value": failed,
            "unit": "starts",
            "goal": "0",
            "holds": not failed,
        }
        if times_ms:
            case = f"{name}: median startup time (worst {max(times_ms):.0f} ms)"
            yield {"case": case, "value": round(statistics.median(times_ms), 1), "unit": "ms"}
