"""JAR files count as installed only if they are complete and verified, whatever the mirror does."""

from __future__ import annotations

import collections
import hashlib
import http.server
import random
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from labsupport import ZooKeeper
from labsupport.environment import downloads
from labsupport.errors import SetupError
from labsupport.services.install import jars
from labsupport.services.install.pins import Pin
from tests.support.servers import serving, untrusted_certificate

PIN = Pin("Example", "1.0")
FILES = {f"org/{name}/1.0/{name}-1.0.jar": name.encode() * 1000 for name in "abcdef"}
FIRST, *_, LAST = FILES
TEMPORARY_FAULTS = (429, 503, "disconnect", "truncate", "web page", "flip a bit", "empty")


class Mirror:
    """A Maven repository. Each request for a path suffers the next fault in `faults[path]`."""

    def __init__(self):
        self.files = FILES
        self.faults = collections.defaultdict(list)
        self.requests = []

    def handler(self, *arguments):
        return Handler(self, *arguments)


class Handler(http.server.BaseHTTPRequestHandler):
    def __init__(self, mirror, *arguments):
        self.mirror = mirror
        super().__init__(*arguments)

    def do_GET(self):
        path = urllib.parse.urlsplit(self.path).path[1:]
        self.mirror.requests.append(path)
        fault = self.mirror.faults[path].pop(0) if self.mirror.faults[path] else None
        if isinstance(fault, int):
            self.send_error(fault)
        elif fault != "disconnect":
            body = self.mirror.files[path]
            wrong = {"web page": b"<html>Scanning</html>", "flip a bit": bytes([body[0] ^ 1]) + body[1:], "empty": b""}
            body = wrong.get(fault, body)
            self.send_response(200)
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body[:100] if fault == "truncate" else body)

    def log_message(self, *_):
        pass


@pytest.fixture
def mirror(tmp_path, monkeypatch):
    """Lock and serve the files of the system Example, and use an empty cache."""
    lines = [f"example {path} {hashlib.sha256(content).hexdigest()}\n" for path, content in FILES.items()]
    (tmp_path / "jars.txt").write_text(jars.LOCK.read_text() + "".join(lines))
    monkeypatch.setattr(jars, "LOCK", tmp_path / "jars.txt")
    monkeypatch.setattr(downloads, "FIRST_BACKOFF_S", 0)
    monkeypatch.setenv("LAB_CACHE_DIR", str(tmp_path / "my cache"))
    mirror = Mirror()
    with serving(mirror.handler) as port:
        monkeypatch.setenv(jars.REPOSITORY, f"http://127.0.0.1:{port}/")
        yield mirror


def fetched(pin=PIN):
    return {str(file.relative_to(jars.place_of(pin))): file.read_bytes() for file in jars.class_path(pin)}


def test_concurrent_starts_download_each_file_once(mirror, capsys):
    with ThreadPoolExecutor() as threads:
        assert list(threads.map(fetched, [PIN] * 3)) == [FILES] * 3
    assert sorted(mirror.requests) == list(FILES)
    shown = capsys.readouterr()
    assert "Example, from Maven Central" in shown.err and shown.out == ""


def test_each_temporary_fault_is_retried(mirror):
    for fault in TEMPORARY_FAULTS:
        mirror.faults[FIRST] = [fault] * (downloads.ATTEMPTS - 1)
        assert fetched() == FILES and not mirror.faults[FIRST], fault
        (jars.place_of(PIN) / FIRST).unlink()


def test_a_misbehaving_mirror_gives_the_right_files_or_an_error_that_a_retry_cures(mirror, tmp_path, monkeypatch):
    outcomes = set()
    for seed in range(12):
        dice = random.Random(seed)
        monkeypatch.setenv("LAB_CACHE_DIR", str(tmp_path / str(seed)))
        for path in dice.sample(list(FILES), 2):
            mirror.faults[path] = dice.choices([*TEMPORARY_FAULTS, 404], k=dice.randint(1, downloads.ATTEMPTS))
        try:
            assert fetched() == FILES, seed
            outcomes.add("installed")
        except SetupError as error:
            assert ".jar could not be downloaded" in error.cause and "try again" in error.do, seed
            assert not jars.place_of(PIN).exists(), "release 1.1.0 would take the directory for a complete download"
            outcomes.add("error")
        mirror.faults.clear()
        assert fetched() == FILES, seed
    assert outcomes == {"installed", "error"}


def test_a_failed_download_keeps_its_finished_files(mirror, monkeypatch):
    monkeypatch.setattr(downloads, "CONNECTIONS", 1)
    mirror.faults[LAST] = [404]
    with pytest.raises(SetupError, match="404"):
        fetched()
    assert fetched() == FILES
    assert mirror.requests == [*FILES, LAST]


def test_only_the_missing_and_damaged_files_of_an_earlier_release_are_downloaded(mirror):
    for path, content in (FILES | {FIRST: b"<html>", "org/a/1.0/a-1.0.pom": b"", "org/other.jar": b""}).items():
        (jars.place_of(PIN) / path).parent.mkdir(parents=True, exist_ok=True)
        (jars.place_of(PIN) / path).write_bytes(content)
    (jars.place_of(PIN) / LAST).unlink()
    assert not jars.is_installed(PIN)
    assert fetched() == FILES
    assert sorted(mirror.requests) == [FIRST, LAST]
    assert (jars.place_of(PIN) / "org/other.jar").exists()


def test_zookeeper_starts_from_a_misbehaving_mirror(request, monkeypatch):
    files = fetched(ZooKeeper.pin)
    java = ZooKeeper.find_java()
    mirror = request.getfixturevalue("mirror")
    monkeypatch.setattr(ZooKeeper, "find_java", lambda *_: java)
    monkeypatch.setattr(ZooKeeper, "_prepared", lambda self: None)  # The class archive would cost a second start.
    mirror.files = files
    dice = random.Random(1)
    mirror.faults.update({path: [dice.choice(TEMPORARY_FAULTS)] for path in files})
    with ZooKeeper().start(external=False):
        assert len(mirror.requests) == 2 * len(files)


@pytest.mark.parametrize("variable", ["PIP_CERT", "REQUESTS_CA_BUNDLE", "SSL_CERT_FILE"])
def test_a_certificate_is_refused_until_pip_or_the_system_trusts_it(mirror, monkeypatch, tmp_path, variable):
    monkeypatch.delenv("PIP_CERT", raising=False)
    monkeypatch.setenv("PIP_CONFIG_FILE", "/dev/null")
    certificate = untrusted_certificate(tmp_path)
    with serving(mirror.handler, certificate) as port:
        monkeypatch.setenv(jars.REPOSITORY, f"https://localhost:{port}")
        with pytest.raises(SetupError, match="set PIP_CERT"):
            fetched()
        monkeypatch.setenv(variable, str(certificate))
        assert fetched() == FILES


def test_downloads_go_through_pips_proxy(mirror, monkeypatch):
    proxy = Mirror()
    with serving(proxy.handler) as port:
        monkeypatch.setenv("PIP_PROXY", f"http://127.0.0.1:{port}")
        monkeypatch.setenv("no_proxy", "other.invalid")
        assert fetched() == FILES
    assert proxy.requests and not mirror.requests


def test_a_cache_that_cannot_be_written_is_reported(mirror):
    jars.cache().write_text("in the way")
    with pytest.raises(SetupError, match="set LAB_CACHE_DIR"):
        fetched()


def test_a_version_that_is_not_locked_names_the_command_that_locks_it(mirror):
    with pytest.raises(SetupError, match="lock_jars"):
        jars.class_path(PIN, "org:a:2.0")


def test_a_variable_chooses_the_cache_directory(monkeypatch, tmp_path):
    monkeypatch.setenv("LAB_CACHE_DIR", str(tmp_path))
    assert jars.cache() == tmp_path
