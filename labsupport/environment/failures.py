"""Why an installation failed: what pip, uv and the operating system print, as a likely cause and what to do."""

from __future__ import annotations

import os
import re
import shlex
import sys
from collections.abc import Sequence
from pathlib import Path

from labsupport import locations
from labsupport.environment import installing, requirements
from labsupport.errors import SetupError
from labsupport.processes import private_network

# What is printed -> (cause, what to do). The first that matches is told.
_REASONS = (
    (
        r"No space left on device|Disk quota exceeded|os error 28",
        "the disk is full",
        "free about 1 GB on the disks that hold the course and your home directory, then run the command again",
    ),
    (
        r"Read-only file system|os error 30",
        "the course is on a read-only disk",
        "copy the course to a directory of your own and run the command there",
    ),
    (
        r"Hash mismatch|DO NOT MATCH THE HASHES",
        "a downloaded package differs from the one in the course's lock",
        "run the command again; if it still fails, ask who maintains your package mirror or proxy to check it",
    ),
    (
        r"CERTIFICATE_VERIFY_FAILED|invalid peer certificate|SSLError|No CA certificates",
        "the package index's TLS certificate is not trusted, often because of your organization's proxy",
        "set PIP_CERT to the proxy's CA certificate file, then run the command again",
    ),
    (
        r"ProxyError|Tunnel connection failed|tunnel error|SOCKS|socks connect",
        "the proxy configured on this machine refused the connection to the package index",
        (
            "set HTTPS_PROXY to the proxy's address, with credentials if it needs them "
            "(http://NAME:PASSWORD@HOST:PORT), then run the command again"
        ),
    ),
    (
        r"[Nn]etwork (connectivity is|was) disabled",
        "the installer may not use the network{settings}",
        "remove uv's setting `offline` or pip's `no-index`, then run the command again",
    ),
    (
        r"Failed to parse.*uv\.toml",
        "a setting for the installer uv is invalid{settings}",
        "correct the setting or rename the file, then run the command again",
    ),
    (
        r"connection broken by|Max retries|error sending request|Failed to fetch|[Tt]imed? ?out|[Cc]onnection reset",
        "the package index cannot be reached from this machine{settings}",
        (
            "check the network connection, then run the command again (behind a proxy, set HTTPS_PROXY; for a mirror, "
            "set PIP_INDEX_URL)"
        ),
    ),
    (
        r"No matching distribution found|no wheels with a matching|not found in the package registry",
        "a package is not available for this operating system or Python version",
        "use Linux (glibc 2.28 or newer) or macOS 13 or newer, with Python {pythons}",
    ),
    (
        r"File exists|Not a directory",
        "the path of the course's virtual environment is a file or a broken link",
        "rename or remove it (`mv {root}/.venv {root}/.venv-old`), then run the command again",
    ),
    (
        r"Permission denied|os error 13|Operation not permitted",
        "you do not have permission to write there; another user may have run an earlier command",
        "take ownership of the course (`sudo chown -R $USER {root}`), or copy it to a directory of your own",
    ),
)


_NOT_WRITABLE = r"Read-only file system|os error 30|Permission denied|os error 13|File exists|Not a directory"


class VersionConflict(SetupError):
    """The installer found no versions that satisfy all requirements. The cause is its explanation."""


def failure(
    said: str,
    root: Path,
    what: str = "The course's packages",
    *,
    installed: bool = False,
    settings: Sequence[Path] = (),
) -> SetupError:
    """Return the error that explains an installer's output.

    Args:
        said: The installer's output.
        root: The checkout, or for an installed course the directory that was written to.
        what: The subject of the error's first sentence.
        installed: Whether the course is an installed package, which has no .venv of its own.
        settings: The user's configuration files that the installer followed.
    """
    what = f"{what} could not be installed."
    if advice := installing.advice_if_killed(said):
        return SetupError(what, cause=said, do=advice)
    if private_network.is_active() and not re.search(f"{_NOT_WRITABLE}|No space left|Disk quota", said):
        return SetupError(
            what,
            cause="this kernel or command is isolated in a private network, from which nothing can be downloaded",
            do=(
                f"run `{'labsupport' if locations.INSTALLED else 'python3 -m labsupport'} fetch` in a terminal, or ask "
                "the administrator of a shared installation to run it, and then try again"
            ),
        )
    if installed and re.search(_NOT_WRITABLE, said):
        return SetupError(
            what,
            cause=f"you cannot write to {root} or to uv's cache",
            do="set XDG_CACHE_HOME to a directory of your own, or have the environment's owner run `labsupport fetch`",
        )
    for pattern, cause, do in _REASONS:
        if re.search(pattern, said):
            files = ", ".join(map(str, settings))
            cause = cause.format(settings=f" (the course follows the network settings in {files})" if files else "")
            pythons = requirements.python_range() if "{pythons}" in do else ""
            return SetupError(what, cause=cause, do=do.format(root=shlex.quote(str(root)), pythons=pythons))
    conflict = re.search(r"No solution found.*?(Because .*)", " ".join(said.split()))
    if conflict and not re.search("no versions? of|not found in|network", conflict[1]):
        return VersionConflict(what, cause=conflict[1], do="install the course in a new environment")
    lines = [line.strip() for line in said.splitlines() if line.strip()] or ["it gave no reason"]
    sys.stderr.write("\n".join(lines[-15:]) + "\n")
    cause = next((line for line in lines if line.lower().startswith("error")), lines[-1])
    return SetupError(what, cause=cause, do="read the lines above, then run the command again")


def summary(said: str) -> str:
    """Return an installer's error and its innermost cause in one line, without the credentials of a URL."""
    lines = [line.strip() for line in said.splitlines() if line.strip()] or ["it gave no reason"]
    reasons = [line for line in lines if re.match(r"(?i)\W*(error|cause|caused by): ", line)] or lines[-1:]
    parts = [
        re.sub(r"(?i)^\W*(error|cause|caused by): ", "", line) for line in dict.fromkeys([reasons[0], reasons[-1]])
    ]
    return re.sub(r"//[^/\s]*@", "//", ": ".join(parts))


def without_links(root: Path) -> SetupError | None:
    """Return the error for a course whose folder refuses symbolic links, or None if that is not known to be so."""
    link = root / f".link-{os.getpid()}"
    try:
        link.touch()
        link.unlink()
    except OSError:
        return None
    try:
        link.symlink_to("pyproject.toml")
        link.unlink()
    except OSError:
        return SetupError(
            "The course's environment could not be created.",
            cause=(
                f"the file system of {root} has no symbolic links, as on a USB stick, a shared folder or a Windows "
                "drive such as /mnt/c in WSL"
            ),
            do=f"copy the course to your home directory (`cp -R {shlex.quote(str(root))} ~/`), and work there",
        )
    return None


def download_failure(error: OSError, cache: Path, what: str, mirror_variable: str) -> SetupError:
    """Return the error that explains why files could not be downloaded into `cache`."""
    from labsupport.environment.downloads import RateLimited  # Its imports are slow, and most starts download nothing.

    said = str(error)
    if isinstance(error, RateLimited):
        do = f"try again after that pause or from another network, or set {mirror_variable} to a mirror"
    elif error.errno and re.search(_NOT_WRITABLE, said):
        do = f"have the owner of {cache} run `{locations.PROGRAM} fetch`, or set LAB_CACHE_DIR to a folder of your own"
    elif error.errno or private_network.is_active() or re.search("CERTIFICATE_VERIFY|Tunnel connection|SOCKS", said):
        return failure(said, cache, what)
    else:
        do = f"check the network connection and try again; if it still fails, set {mirror_variable} to a working mirror"
    return SetupError(f"{what} could not be installed.", cause=said, do=do)
