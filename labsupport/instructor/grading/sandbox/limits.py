"""The limits on the memory, files, processes and processor time of submitted code."""

from __future__ import annotations

import contextlib
import dataclasses
import resource

MB = 1024 * 1024


@dataclasses.dataclass(frozen=True)
class ResourceLimits:
    """The resources that submitted code may use.

    Attributes:
        memory_mb: The heap of one process.
        total_mb: The memory of all processes in a sandbox together. The `memory` module enforces this one.
        file_mb: The size of one file.
        open_files: The file descriptors of one process.
        processes: The processes and threads in a sandbox. Spark alone has more than a hundred threads.
        cpu_s: The processor time of one process.
        scratch_mb: The size of the sandbox's scratch directory.
        scratch_files: The number of files in it.
    """

    memory_mb: int = 768
    total_mb: int = 1536
    file_mb: int = 64
    open_files: int = 512
    processes: int = 192
    cpu_s: int = 300
    scratch_mb: int = 256
    scratch_files: int = 20_000

    def apply(self) -> None:
        """Apply the resource limits to this process and its future children. An existing lower limit is kept."""
        wanted = {
            resource.RLIMIT_DATA: self.memory_mb * MB,
            resource.RLIMIT_FSIZE: self.file_mb * MB,
            resource.RLIMIT_NOFILE: self.open_files,
            resource.RLIMIT_NPROC: self.processes,
            resource.RLIMIT_CPU: self.cpu_s,
            resource.RLIMIT_CORE: 0,
            # Forbid locked memory. A socket that uses MSG_ZEROCOPY pins memory pages, and no other limit counts those.
            resource.RLIMIT_MEMLOCK: 0,
        }
        for kind, value in wanted.items():
            _, hard_limit = resource.getrlimit(kind)
            if hard_limit != resource.RLIM_INFINITY:
                value = min(value, hard_limit)
            with contextlib.suppress(OSError, ValueError):  # macOS rejects some of these limits.
                resource.setrlimit(kind, (value, value))
