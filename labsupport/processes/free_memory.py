"""Measure how much more memory this process and its children can use.

A container or a JupyterHub spawner limits a learner's memory with a control group (cgroup), and the kernel kills a
process when the group exceeds the limit, however much memory the machine has free. Every ancestor of the group can have
a limit too. See https://docs.kernel.org/admin-guide/cgroup-v2.html#memory.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from labsupport.processes import cgroups

MB = 2**20


class FreeMemory(NamedTuple):
    """The amount of memory that is still available, and the cgroup limit that restricts this amount.

    `limit_mb` is None if the machine has less free memory than any cgroup limit would allow.
    """

    available_mb: int
    limit_mb: int | None = None


class _Interface(NamedTuple):
    """The names of the memory controller's files and statistics in one version of cgroups."""

    limit: str
    usage: str
    page_cache: tuple[str, ...]  # These entries of memory.stat count as usage, but the kernel reclaims them.


V1 = _Interface("memory.limit_in_bytes", "memory.usage_in_bytes", ("total_active_file", "total_inactive_file"))
V2 = _Interface("memory.max", "memory.current", ("active_file", "inactive_file"))


def measure() -> FreeMemory:
    """Return how much more memory this process can use before it exhausts the machine or reaches a cgroup limit."""
    import psutil  # The import is deferred because this module must also load where psutil is not installed.

    machine = FreeMemory(psutil.virtual_memory().available // MB)
    return min([machine, *_under_limits()], key=lambda free: free.available_mb)


def _under_limits() -> Iterator[FreeMemory]:
    for directory, version in cgroups.enclosing("memory"):
        interface = V1 if version == 1 else V2
        try:
            limit = int((directory / interface.limit).read_text())
            usage = int((directory / interface.usage).read_text())
            statistics = dict(line.split() for line in (directory / "memory.stat").read_text().splitlines())
        except (OSError, ValueError):  # The cgroup is not visible, or it has no limit (the file contains "max").
            continue
        reclaimable = sum(int(statistics.get(name, 0)) for name in interface.page_cache)
        yield FreeMemory(max(0, limit - usage + reclaimable) // MB, limit // MB)
