"""Decide how many worker processes fit into the share of the machine that this process may use.

`os.cpu_count` counts the host's cores. A process can be restricted to some of them (its affinity), and a container to
a quota of processor time. See https://docs.kernel.org/admin-guide/cgroup-v2.html#cpu.
"""

from __future__ import annotations

import os
from collections.abc import Iterator

from labsupport.processes import cgroups, free_memory

MEMORY_SHARE = 0.75  # Workers may take this share of the free memory. The rest is for peaks and for other programs.


def workers(*, memory_mb: int, per_core: float = 1) -> int:
    """Return how many workers fit the usable cores and the free memory, which is at least one.

    Args:
        memory_mb: The memory that one worker needs, with the processes that it starts.
        per_core: The number of workers that can share a core, because they often wait.
    """
    by_memory = MEMORY_SHARE * free_memory.measure().available_mb / memory_mb
    return max(1, int(min(per_core * cores(), by_memory)))


def cores() -> float:
    """Return how many cores this process can keep busy. A quota can make this a fraction."""
    allowed = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    return min([allowed, *_quotas()])


def _quotas() -> Iterator[float]:
    for directory, version in cgroups.enclosing("cpu"):
        names = ("cpu.cfs_quota_us", "cpu.cfs_period_us") if version == 1 else ("cpu.max",)
        try:
            quota, period = (int(word) for name in names for word in (directory / name).read_text().split())
        except (OSError, ValueError):  # The cgroup is not visible, or it has no quota (the file contains "max").
            continue
        if quota > 0:  # Version 1 writes -1 for no quota.
            yield quota / period
