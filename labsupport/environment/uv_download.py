"""Download uv with the standard library, which is several times faster than installing pip and asking it for uv.

Sometimes it is also the only way. Debian and Ubuntu ship pip's bootstrap module in the package python3-venv, which only
root can install. pip cannot use a SOCKS proxy, and does not know the mirrors and proxies that are set only for uv.
"""

from __future__ import annotations

import contextlib
import hashlib
import html
import importlib.util
import io
import os
import platform
import re
import subprocess
import sys
import urllib.parse
import zipfile
from collections.abc import Iterator, Mapping
from pathlib import Path

from labsupport.environment import downloads, pip_settings, socks, uv_settings
from labsupport.environment.downloads import Downloader

DEFAULT_INDEX = "https://pypi.org/simple/"
MAX_SILENCE_S = 15.0  # This is also pip's default timeout.


def is_needed() -> bool:
    """Return whether pip is missing, or may be unable to reach a package index."""
    if not importlib.util.find_spec("ensurepip"):
        return True
    proxies = downloads.proxies()
    if any(map(socks.is_socks, proxies.values())) or (uv_settings.proxies() and not proxies):
        return True
    # Only pip can use its own mirror in every case, for example with `trusted-host` or a password in .netrc.
    return "index-url" not in pip_settings.read() and bool(uv_settings.mirrors())


def try_before_pip(requirement: str, folder: Path) -> Path | None:
    """Call `download`, but return None if it fails and pip might succeed."""
    if is_needed():
        return download(requirement, folder)
    if "--hash=" in requirement:
        with contextlib.suppress(OSError, subprocess.CalledProcessError), downloads.without_retries(MAX_SILENCE_S):
            program = download(requirement, folder)
            # The temporary directory may forbid execution, or the system may have another C library.
            subprocess.run([program, "--version"], capture_output=True, check=True)
            return program
    return None


def download(requirement: str, folder: Path) -> Path:
    """Save uv's wheel and its program in `folder`, and return the program's path.

    Args:
        requirement: uv's entry in the lock, with its version and its hashes.
        folder: An existing directory.

    Raises:
        OSError: The download failed, or no wheel with one of the hashes was found.
    """
    version = re.split(r"==|\s", requirement)[1]
    settings = pip_settings.read()
    problem = OSError(f"No matching distribution found for uv=={version}")
    for source in _sources(settings):
        downloader = Downloader(uv_settings.proxies(source))
        try:
            for url in _wheel_urls(source, version, downloader):
                wheel = downloader.read(url)
                if f"--hash=sha256:{hashlib.sha256(wheel).hexdigest()}" not in requirement.split():
                    raise OSError(f"Hash mismatch for uv=={version}")
                (folder / url.partition("?")[0].rpartition("/")[2]).write_bytes(wheel)
                return _extract_program(wheel, folder)
        except (OSError, ValueError) as error:
            problem = OSError(f"Failed to fetch uv: {error}")
    raise problem


def _sources(settings: Mapping[str, str]) -> Iterator[str]:
    """Yield the folders and pages in which pip or uv would look for uv."""
    yield from (link for link in settings.get("find-links", "").split() if "://" in link or os.path.isdir(link))
    if settings.get("no-index", "no").lower() in ("0", "no", "false", "off"):
        of_pip = [settings.get("index-url", DEFAULT_INDEX), *settings.get("extra-index-url", "").split()]
        # uv's mirrors come before the default index, but may need credentials that only uv has.
        for index in of_pip + uv_settings.mirrors() if "index-url" in settings else uv_settings.mirrors() + of_pip:
            yield f"{index.rstrip('/')}/uv/"


def _wheel_urls(source: str, version: str, downloader: Downloader) -> list[str]:
    """Return the URLs of the wheels in a folder or on an index page that suit this machine."""
    folder = urllib.parse.unquote(source.removeprefix("file://"))
    if os.path.isdir(folder):
        urls = [path.as_uri() for path in Path(folder).resolve().glob("uv-*.whl")]
    else:
        links = re.findall(r"""href=["']([^"'#]+)""", downloader.read(source).decode("utf-8", "replace"))
        urls = [urllib.parse.urljoin(source, html.unescape(link)) for link in links]
    system = "macosx" if sys.platform == "darwin" else "manylinux"
    suitable = re.compile(rf"/uv-{re.escape(version)}-[^/]*{system}[^/]*_{platform.machine()}\b[^/]*\.whl(\?|$)")
    return [url for url in urls if suitable.search(url)]


def _extract_program(wheel: bytes, folder: Path) -> Path:
    program = folder / "uv"
    with zipfile.ZipFile(io.BytesIO(wheel)) as archive:
        [name] = [name for name in archive.namelist() if name.endswith(".data/scripts/uv")]
        program.write_bytes(archive.read(name))
    program.chmod(0o755)
    return program
