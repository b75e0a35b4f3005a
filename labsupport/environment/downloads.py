"""Download files with retries and checksums, through pip's proxy and with its certificates.

Everything that the course downloads without a package manager comes through here. A file gets its name only after its
SHA-256 has been verified, so a later attempt can keep the finished files. The module needs only the standard library,
because it also downloads the installer.
"""

from __future__ import annotations

import base64
import collections
import contextlib
import email.utils
import hashlib
import http.client
import itertools
import math
import os
import queue
import random
import re
import ssl
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator, Mapping, Sequence
from contextvars import ContextVar
from pathlib import Path
from typing import Any, NamedTuple

from labsupport.environment import pip_settings, socks, uv_settings
from labsupport.environment.installing import StatusLine
from labsupport.files import write_atomically
from labsupport.processes import cancellation

TIMEOUT_S = 30.0
ATTEMPTS = 4
FIRST_BACKOFF_S = 0.5
MAX_BACKOFF_S = 30.0
MACOS_CERTIFICATES = "/etc/ssl/cert.pem"
CONNECTIONS = 4  # Repositories limit the requests per address, and a classroom often shares one.

_max_silence_s: ContextVar[float | None] = ContextVar("max_silence_s", default=None)


class DownloadError(OSError):
    """A file could not be downloaded. The message names the file and the last attempt's error."""


class RateLimited(DownloadError):
    """The server has asked for a longer pause than a retry would wait. The message says how long."""


class LockedFile(NamedTuple):
    """One file of a repository. `path` is relative to the repository's address, and to the local folder."""

    path: str
    sha256: str


@contextlib.contextmanager
def without_retries(max_silence_s: float) -> Iterator[None]:
    """Make the block's downloads fail at their first error or long silence, because the caller has an alternative.

    `save` still tries each file twice, because one error among many files says little about their source.
    """
    token = _max_silence_s.set(max_silence_s)
    try:
        yield
    finally:
        _max_silence_s.reset(token)


def max_silence_s() -> float | None:
    """Return the limit that `without_retries` has set, so that a package manager can be given the same."""
    return _max_silence_s.get()


def read_lock(lock: Path, program: str) -> list[LockedFile]:
    """Return a program's files from a list in which each line has a program, a path and a SHA-256."""
    rows = [line.split() for line in lock.read_text("utf-8").splitlines() if line and not line.startswith("#")]
    return [LockedFile(path, sha256) for name, path, sha256 in rows if name == program]


def missing(files: Sequence[LockedFile], folder: Path) -> list[LockedFile]:
    """Return the files that are absent from `folder`, or are damaged."""

    def is_intact(file: LockedFile) -> bool:
        try:
            return hashlib.sha256((folder / file.path).read_bytes()).hexdigest() == file.sha256
        except OSError:
            return False

    return [file for file in files if not is_intact(file)]


def save(repository: str, files: Sequence[LockedFile], folder: Path, line: StatusLine) -> None:
    """Download the missing and damaged files into `folder`. The caller must exclude other writers.

    Raises:
        OSError: A file could not be downloaded or written. The finished files stay.
    """
    wanted = missing(files, folder)
    if not wanted:
        return
    downloader = Downloader(uv_settings.proxies(repository), min_attempts=2)
    waiting = collections.deque(wanted)
    finished: queue.SimpleQueue[tuple[LockedFile, bytes | Exception]] = queue.SimpleQueue()

    def download() -> None:
        with contextlib.suppress(IndexError):  # No file is left.
            while not downloader.is_canceled:
                file = waiting.popleft()
                try:
                    finished.put((file, downloader.read(f"{repository.rstrip('/')}/{file.path}", file.sha256)))
                except Exception as error:
                    finished.put((file, error))

    line.phase("downloading")
    try:
        # Only this thread writes files, so after an interruption it need not wait for a stalled connection.
        for _ in range(CONNECTIONS):
            threading.Thread(target=download, name="download", daemon=True).start()
        count = 0
        while count < len(wanted):
            cancellation.check()
            try:
                file, content = finished.get(timeout=cancellation.POLL_INTERVAL_S)
            except queue.Empty:
                downloader.check_silence()
                continue
            if isinstance(content, Exception):
                raise content
            path = folder / file.path
            path.parent.mkdir(parents=True, exist_ok=True)
            write_atomically(path, content, durable=False)  # The checksum reveals damage from a power failure.
            count += 1
            line.detail(f"{count} of {len(wanted)} files")
    finally:
        downloader.is_canceled = True


def proxies() -> dict[str, str]:
    """Return the proxy for "http" and for "https", where pip's settings or the environment name one."""
    of_pip = pip_settings.read().get("proxy")
    of_system = urllib.request.getproxies()
    found = {scheme: of_pip or of_system.get(scheme) or of_system.get("all") for scheme in ("http", "https")}
    return {scheme: proxy for scheme, proxy in found.items() if proxy}


class Downloader:
    """An HTTP client with pip's current settings. Threads can share it.

    Args:
        default_proxies: The proxy of each scheme for which `proxies` has none.
        min_attempts: The number of attempts that a file gets even under `without_retries`.

    Raises:
        DownloadError: The settings are unusable.
    """

    def __init__(self, default_proxies: Mapping[str, str] | None = None, *, min_attempts: int = 1) -> None:
        self.is_canceled = False
        self._max_silence_s = _max_silence_s.get()
        self._attempts = min_attempts if self._max_silence_s else ATTEMPTS
        settings = pip_settings.read()
        try:
            self._timeout_s = float(settings.get("timeout") or settings.get("default-timeout") or TIMEOUT_S)
            tls = _tls_context(settings)
        except (OSError, ValueError) as error:
            raise DownloadError(f"pip's setting cert, client-cert or timeout is invalid ({error})") from error
        self._timeout_s = self._max_silence_s or self._timeout_s
        configured = {**(default_proxies or {}), **proxies()}
        by_socks = {scheme: proxy for scheme, proxy in configured.items() if socks.is_socks(proxy)}
        by_http = {scheme: proxy for scheme, proxy in configured.items() if scheme not in by_socks}
        self._opener = urllib.request.build_opener(
            socks.Handler(by_socks, tls), urllib.request.ProxyHandler(by_http), _RedirectHandler()
        )
        self._received_at = time.monotonic()

    def check_silence(self) -> None:
        """Raise `DownloadError` if no thread has received data for as long as `without_retries` allows.

        A socket's timeout is not enough, because it applies to each address of a host, and not to the DNS lookup.
        """
        if self._max_silence_s and time.monotonic() - self._received_at > self._max_silence_s:
            raise DownloadError(f"no data arrived for {self._max_silence_s:.0f} s")

    def read(self, url: str, sha256: str = "") -> bytes:
        """Return the content of a URL, which may contain credentials. Verify `sha256` if it is given.

        Raises:
            DownloadError: Every attempt failed, or one failed in a way that a retry cannot cure.
        """
        for attempt in itertools.count(1):
            try:
                content = self._read_once(url)
                if sha256 and hashlib.sha256(content).hexdigest() != sha256:
                    raise OSError("the response does not have the expected checksum")
                break
            except (OSError, ValueError, http.client.HTTPException) as error:
                if isinstance(error, urllib.error.HTTPError):
                    error.close()
                name = re.split("[/@]", url.partition("?")[0].rstrip("/"))[-1]
                problem = f"{name} could not be downloaded ({error})"
                requested_s = _retry_after_s(error)
                if requested_s > MAX_BACKOFF_S:  # Earlier retries would fail, and may prolong a block.
                    minutes = math.ceil(requested_s / 60)
                    raise RateLimited(f"{problem}, and the server asks for a pause of {minutes} min") from error
                if attempt == self._attempts or self.is_canceled or not _is_temporary(error):
                    raise DownloadError(problem) from error
                time.sleep(max(requested_s, _backoff_s(attempt)))
        return content

    def _read_once(self, url: str) -> bytes:
        parts = urllib.parse.urlsplit(url)
        credentials, _, host = parts.netloc.rpartition("@")
        request = urllib.request.Request(parts._replace(netloc=host).geturl() if credentials else url)
        request.add_header("User-Agent", "labsupport")
        if credentials:
            token = base64.b64encode(urllib.parse.unquote_to_bytes(credentials)).decode()
            request.add_unredirected_header("Authorization", f"Basic {token}")
        with self._opener.open(request, timeout=self._timeout_s) as response:
            chunks = []
            while chunk := response.read(1 << 14):
                if self.is_canceled:  # Ctrl-C must not wait for the rest of a large file.
                    raise OSError("the download was canceled")
                chunks.append(chunk)
                self._received_at = time.monotonic()
            if getattr(response, "length", 0):
                raise OSError("the connection closed before the end of the file")
            return b"".join(chunks)


class _RedirectHandler(urllib.request.HTTPRedirectHandler):
    """Follows status 308 too, which urllib does only since Python 3.11."""

    def http_error_308(self, req: urllib.request.Request, fp: Any, code: int, msg: str, headers: Any) -> Any:
        return self.http_error_307(req, fp, 307, msg, headers)


def _tls_context(settings: Mapping[str, str]) -> ssl.SSLContext:
    """Trust the system's certificate authorities, and those of the bundle that pip would use."""
    context = ssl.create_default_context()
    # Since Python 3.13, the default also refuses certificates for flaws of form that pip accepts, and that many company
    # proxies have. The chain and the host name are still verified.
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    bundle = settings.get("cert") or os.environ.get("REQUESTS_CA_BUNDLE") or os.environ.get("CURL_CA_BUNDLE")
    if not bundle:
        with contextlib.suppress(ImportError):
            import certifi  # A Python from python.org does not read the certificates of macOS.

            bundle = certifi.where()
    if not bundle and sys.platform == "darwin" and os.path.isfile(MACOS_CERTIFICATES):
        bundle = MACOS_CERTIFICATES  # Nothing is installed yet when the installer is downloaded.
    if bundle and os.path.isdir(bundle):
        context.load_verify_locations(capath=bundle)
    elif bundle:
        context.load_verify_locations(cafile=os.path.expanduser(bundle))
    if "client-cert" in settings:
        context.load_cert_chain(os.path.expanduser(settings["client-cert"]))
    return context


def _is_temporary(error: Exception) -> bool:
    if isinstance(error, urllib.error.HTTPError):
        return error.code in (408, 429) or error.code >= 500
    reason = error.reason if isinstance(error, urllib.error.URLError) else error
    return not isinstance(reason, (ssl.SSLCertVerificationError, ValueError, FileNotFoundError))


def _retry_after_s(error: Exception) -> float:
    """Return the pause that the server has requested, as a number of seconds or as a date, or else 0."""
    requested = error.headers.get("Retry-After", "").strip() if isinstance(error, urllib.error.HTTPError) else ""
    if re.fullmatch("[0-9]{1,10}", requested):
        return int(requested)
    with contextlib.suppress(ValueError, OverflowError):
        if date := email.utils.parsedate_tz(requested):
            return email.utils.mktime_tz(date) - time.time()
    return 0


def _backoff_s(attempt: int) -> float:
    """Return an exponential backoff with jitter."""
    return min(MAX_BACKOFF_S, FIRST_BACKOFF_S * 2 ** (attempt - 1) * random.SystemRandom().uniform(1, 1.5))
