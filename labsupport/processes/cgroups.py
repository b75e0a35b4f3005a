"""Find the control groups (cgroups) with which a container or a JupyterHub spawner limits this process."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

MEMBERSHIPS = Path("/proc/self/cgroup")
CGROUP_ROOT = Path("/sys/fs/cgroup")


def enclosing(controller: str) -> Iterator[tuple[Path, int]]:
    """Yield the directory and the version (1 or 2) of this process's cgroup, and then those of each ancestor.

    Inside a container, only the root cgroup may be visible.

    Args:
        controller: The resource, "cpu" or "memory". Version 1 has a separate hierarchy for each.
    """
    try:
        memberships = MEMBERSHIPS.read_text().splitlines()
    except OSError:
        return
    for membership in memberships:
        _, controllers, path = membership.split(":", 2)
        if controllers and controller not in controllers.split(","):
            continue
        group = Path(path.lstrip("/"))
        for ancestor in (group, *group.parents):
            yield (CGROUP_ROOT / controller / ancestor, 1) if controllers else (CGROUP_ROOT / ancestor, 2)
