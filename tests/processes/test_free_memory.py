"""Test that the free memory is the minimum of what the machine and each enclosing cgroup have available."""

from __future__ import annotations

from types import SimpleNamespace

import psutil
import pytest

from labsupport.processes import cgroups, free_memory
from labsupport.processes.free_memory import MB, FreeMemory


def v2(limit, usage_mb, cache_mb=0):
    return {"memory.max": limit, "memory.current": usage_mb * MB, "memory.stat": f"inactive_file {cache_mb * MB}"}


def v1(limit, usage_mb, cache_mb=0):
    statistics = f"total_active_file {cache_mb * MB}"
    return {"memory.limit_in_bytes": limit, "memory.usage_in_bytes": usage_mb * MB, "memory.stat": statistics}


CASES = {
    "no cgroups": (None, {}, FreeMemory(8000)),
    "no limit": ("0::/user", {"user": v2("max", 100)}, FreeMemory(8000)),
    "the page cache is reclaimable": ("0::/user", {"user": v2(2000 * MB, 1900, 1200)}, FreeMemory(1300, 2000)),
    "a parent's limit": ("0::/a/b", {"a": v2(1000 * MB, 900), "a/b": v2(2000 * MB, 100)}, FreeMemory(100, 1000)),
    "the machine has less": ("0::/", {"": v2(64_000 * MB, 100)}, FreeMemory(8000)),
    "version 1": ("5:cpu:/x\n4:memory:/a\n0::/", {"memory/a": v1(500 * MB, 300, 100)}, FreeMemory(300, 500)),
    "version 1 in a container": ("4:memory:/docker/abc", {"memory": v1(500 * MB, 600)}, FreeMemory(0, 500)),
}


@pytest.mark.parametrize(("memberships", "groups", "expected"), CASES.values(), ids=CASES)
def test_the_tightest_limit_determines_the_free_memory(memberships, groups, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(psutil, "virtual_memory", lambda: SimpleNamespace(available=8000 * MB))
    monkeypatch.setattr(cgroups, "MEMBERSHIPS", tmp_path / "cgroup")
    monkeypatch.setattr(cgroups, "CGROUP_ROOT", tmp_path)
    if memberships is not None:
        (tmp_path / "cgroup").write_text(memberships + "\n")
    for group, files in groups.items():
        (tmp_path / group).mkdir(parents=True, exist_ok=True)
        for name, content in files.items():
            (tmp_path / group / name).write_text(f"{content}\n")
    assert free_memory.measure() == expected
