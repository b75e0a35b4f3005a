"""The number of workers follows the tightest of the affinity, the cgroups' quotas and the free memory."""

import os
from types import SimpleNamespace

import psutil
import pytest

from labsupport.processes import capacity, cgroups

V1_PERIOD = {"cpu/cpu.cfs_period_us": 100000}
CASES = {
    "no quota": ("0::/", {"cpu.max": "max 100000"}, 16),
    "a container's quota": ("0::/", {"cpu.max": "150000 100000"}, 3),
    "a parent's quota": ("0::/a/b", {"a/cpu.max": "50000 50000", "a/b/cpu.max": "400000 100000"}, 2),
    "a quota above the affinity": ("0::/", {"cpu.max": "3200000 100000"}, 16),
    "a tenth of a core": ("0::/", {"cpu.max": "10000 100000"}, 1),
    "version 1": ("3:cpuset:/x\n2:cpu,cpuacct:/docker/a", {"cpu/cpu.cfs_quota_us": 200000, **V1_PERIOD}, 4),
    "version 1 without a quota": ("2:cpu:/", {"cpu/cpu.cfs_quota_us": -1, **V1_PERIOD}, 16),
    "little memory": ("0::/", {"memory.max": 8 << 30, "memory.current": 4 << 30, "memory.stat": "anon 0"}, 3),
    "no memory": ("0::/", {"memory.max": 1 << 30, "memory.current": 1 << 30, "memory.stat": "anon 0"}, 1),
}


@pytest.mark.parametrize(("memberships", "files", "expected"), CASES.values(), ids=CASES)
def test_workers_on_eight_allowed_cores_of_a_large_host(memberships, files, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(os, "cpu_count", lambda: 64)
    monkeypatch.setattr(os, "sched_getaffinity", lambda pid: set(range(8)), raising=False)
    monkeypatch.setattr(psutil, "virtual_memory", lambda: SimpleNamespace(available=256 << 30))
    monkeypatch.setattr(cgroups, "MEMBERSHIPS", tmp_path / "cgroup")
    monkeypatch.setattr(cgroups, "CGROUP_ROOT", tmp_path)
    for name, content in {"cgroup": memberships, **files}.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(f"{content}\n")
    assert capacity.workers(memory_mb=1024, per_core=2) == expected
