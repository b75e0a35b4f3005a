"""Regenerate the sizes that `fetch` and `test` announce: ``.venv/bin/python -m tests.support.measure_sizes``.

Run it on Debian for x86-64, which has every source. It installs the extras into .venv, and each program into a
temporary folder.
"""

from __future__ import annotations

import json
import math
import os
import tempfile
from collections.abc import Iterable, Iterator
from importlib import metadata
from pathlib import Path

from labsupport import environment, services
from labsupport.environment import conda_forge, program_cache, requirements, sizes
from labsupport.services import thrift
from labsupport.services.commands import missing_parts
from labsupport.services.install import jars, java
from labsupport.services.lifecycle.jvm import MavenService
from tests.support.dependencies import brought_by

NEVER_ANNOUNCED = ("java", "etcd")  # These extras are a maintainer's tool and a last resort.


def size_mb(files: Iterable[Path]) -> int:
    by_inode = {status.st_ino: status.st_size for status in map(os.lstat, files)}
    return math.ceil(sum(by_inode.values()) / 1e6)


def files_of(packages: Iterable[str]) -> list[Path]:
    return [Path(file.locate()) for name in packages for file in metadata.files(name) or () if file.suffix != ".pyc"]


def sources() -> dict[str, program_cache.Source]:
    """Return each way to install a program into the cache, by its name in the record."""
    native = [*(kind.pin for kind in services.kinds()), thrift.PIN, *missing_parts.TOOLS]
    pairs = [(program, source) for program in native for source in program.sources()]
    pairs.append((java.SUGGESTED, conda_forge.source("java")))
    return {missing_parts.name_of(program, source): source for program, source in pairs if source}


def measurements() -> Iterator[tuple[str, int]]:
    base = brought_by([*requirements.dependencies(), "pip"])
    yield sizes.BASE, size_mb(files_of(base))
    for name, wanted in environment.extras().items():
        if name not in NEVER_ANNOUNCED:
            environment.add(name)
            yield name, size_mb(files_of(brought_by(wanted) - base))
    for kind in services.kinds():
        if issubclass(kind, MavenService):
            files = [*jars.class_path(kind.pin, *kind.maven), *kind._tool_jars()]
            yield f"{kind.pin.title} from Maven Central", size_mb(files)
    for name, source in sources().items():
        with tempfile.TemporaryDirectory() as folder:
            os.environ[program_cache.DIRECTORY_VARIABLE] = folder
            program_cache.install(source, name, verify=lambda prefix: "any")
            yield name, size_mb(source.prefix.rglob("*"))


if __name__ == "__main__":
    sizes.RECORD.write_text(json.dumps(dict(measurements()), indent=1) + "\n", "utf-8")
