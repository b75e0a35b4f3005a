"""Provide a per-user directory for installing client libraries when the Python environment must not be changed.

Later lessons need additional client libraries. They go into this directory if an installed course runs in a shared
read-only environment, in a system's own Python, or in one of the disposable environments that uvx keeps in its cache.
"""

from __future__ import annotations

import functools
import os
import site
import sys
import sysconfig
import zlib
from pathlib import Path

from labsupport import locations


def are_needed() -> bool:
    """Return whether additional packages must go into the per-user directory, not into this Python environment."""
    if not locations.INSTALLED:
        # A checkout runs in a read-only system Python after `pip install --user -r requirements.txt`.
        return sys.prefix == sys.base_prefix and not os.access(sysconfig.get_path("purelib"), os.W_OK)
    prefix = Path(sys.prefix).resolve()
    is_environment = sys.prefix != sys.base_prefix or (prefix / "conda-meta").is_dir()
    is_in_uv_cache = prefix.parent.name.startswith(("archive-v", "builds-v"))
    return not is_environment or is_in_uv_cache or not os.access(sysconfig.get_path("purelib"), os.W_OK)


@functools.cache
def directory() -> Path:
    """Return the per-user directory for additional packages.

    Each combination of Python version, platform and lock file has its own directory, so an installed package never has
    to be replaced.
    """
    lock = zlib.crc32((locations.PACKAGE / "environment" / "everything.txt").read_bytes())
    name = f"{sys.implementation.cache_tag}-{sysconfig.get_platform()}-{lock:08x}"
    # A child process may have a different home directory, so it takes the package directory from the PYTHONPATH that it
    # has inherited.
    inherited = [entry for entry in sys.path if os.path.basename(entry) == name]
    cache = Path(os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache")).absolute()
    return Path(inherited[0]) if inherited else cache / "labsupport" / "packages" / name


def variables() -> dict[str, str]:
    """Return the environment variables with which a new Python process finds the per-user package directory."""
    return {"PYTHONPATH": str(directory())} if are_needed() else {}


def activate() -> None:
    """Add the per-user package directory, if it exists, to the import path of this process and its children."""
    if not are_needed() or not os.path.isdir(directory()) or str(directory()) in sys.path:
        return
    # Insert the directory before site-packages, as PYTHONPATH does in child processes, so that this process and its
    # children import the same versions.
    installed = {*site.getsitepackages(), site.getusersitepackages()}
    position = next((index for index, entry in enumerate(sys.path) if entry in installed), len(sys.path))
    sys.path.insert(position, str(directory()))
    os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [os.environ.get("PYTHONPATH"), str(directory())]))
