"""The course reads uv's settings on every Python, keeps those about the network, and downloads through SOCKS."""

import email.utils
import hashlib
import http.server
import os
import random
import ssl
import subprocess
import time
import types
import urllib.request

import pytest
import tomlkit

from labsupport.environment import ROOT, downloads, failures, toml_reader, uv_settings
from labsupport.environment.installing import StatusLine
from tests.environment.socks_proxy import socks_proxy
from tests.support.servers import serving, untrusted_certificate


@pytest.fixture(autouse=True)
def no_settings(monkeypatch, tmp_path):
    for name in [name for name in os.environ if name.startswith(("UV_", "PIP_")) or name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PIP_CONFIG_FILE", os.devnull)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "user"))
    monkeypatch.setenv("XDG_CONFIG_DIRS", str(tmp_path / "system"))
    monkeypatch.chdir(tmp_path)


def generated_table(rng, depth=0):
    def string():
        return "".join(rng.choices("ab-. #=[]{},\"'\\\n\té", k=rng.randrange(6)))

    def value():
        simple = [string(), rng.randrange(-9, 99), rng.random() < 0.5, [string() for _ in range(rng.randrange(3))]]
        if depth < 2 and rng.random() < 0.4:
            return rng.choice([generated_table(rng, depth + 1), [generated_table(rng, depth + 1) for _ in "ab"]])
        return rng.choice(simple)

    return {string(): value() for _ in range(rng.randrange(5))}


def test_generated_documents_are_read_without_tomllib_and_written_back_unchanged():
    for seed in range(100):
        document = generated_table(random.Random(seed))
        inline = f"all = {uv_settings._as_toml(document)}"
        assert toml_reader.loads_without_tomllib(tomlkit.dumps(document)) == document, seed
        assert toml_reader.loads_without_tomllib(inline) == tomlkit.loads(inline).unwrap() == {"all": document}, seed


def test_comments_dotted_keys_and_long_strings_are_read_without_tomllib():
    text = 'x."y.z".w = \'\'\'\na\\b\'\'\' # c\nv = """\none \\\n  two"""\n' + (ROOT / "pyproject.toml").read_text(
        "utf-8"
    )
    assert toml_reader.loads_without_tomllib(text) == tomlkit.loads(text).unwrap()


@pytest.mark.parametrize("text", ["a", "a =", 'a = "b', "a = [1", "[a", "a = 1\n[a.b]", "= 1"])
def test_an_incomplete_document_is_a_value_error(text):
    with pytest.raises(ValueError):
        toml_reader.loads_without_tomllib(text)


def test_uvs_files_are_merged_in_its_order_and_keep_their_relative_paths(tmp_path, monkeypatch):
    files = {
        "pyproject.toml": '[tool.uv]\nfind-links = ["wheels"]\nno-build = true',
        "user/uv/uv.toml": 'https-proxy = "http://near"\nindex = [{url = "https://mine", default = true}]',
        "system/uv/uv.toml": """https-proxy = "http://far"
            no-proxy = [".campus"]
            index = [{url = "https://theirs", default = true}, {url = "https://more", authenticate = "always"}]
            pip = {cert = "ca.pem", prefix = "/opt"}""",
    }
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert uv_settings.read() == {
        "find-links": [str(tmp_path / "wheels")],
        "https-proxy": "http://near",
        "no-proxy": [".campus"],
        "index": [{"url": "https://mine", "default": True}, {"url": "https://more", "authenticate": "always"}],
        "pip": {"cert": str(tmp_path / "system/uv/ca.pem")},
    }
    assert uv_settings.proxies("https://mine/uv/") == {"https": "http://near"}
    assert uv_settings.proxies("https://mirror.campus/uv/") == {}
    monkeypatch.setenv("UV_NO_CONFIG", "1")
    assert uv_settings.read() == {}


def test_only_uvs_variables_for_the_network_and_the_cache_are_passed_on(monkeypatch):
    kept = {"UV_DEFAULT_INDEX", "UV_INDEX_CAMPUS_PASSWORD", "UV_PYTHON_INSTALL_MIRROR", "UV_CACHE_DIR", "SSL_CERT_FILE"}
    dropped = {"UV_EXCLUDE_NEWER", "UV_NO_BUILD", "UV_OVERRIDE", "UV_PYTHON", "UV_NO_VERIFY_HASHES"}
    for name in kept | dropped:
        monkeypatch.setenv(name, "1")
    with uv_settings.environment() as variables:
        assert variables.keys() & (kept | dropped) == kept


@pytest.mark.parametrize("variable", ["ALL_PROXY", "https_proxy", "PIP_PROXY"])
def test_a_download_uses_tls_through_a_socks_proxy_unless_its_host_is_exempt(variable, tmp_path, monkeypatch):
    monkeypatch.setattr(downloads, "ATTEMPTS", 1)
    (tmp_path / "file").write_text("content")
    certificate = untrusted_certificate(tmp_path)
    with serving(http.server.SimpleHTTPRequestHandler, certificate) as port, socks_proxy(port) as proxy:
        url = f"https://localhost:{port}/file"
        monkeypatch.setenv(variable, proxy.url)
        with pytest.raises(downloads.DownloadError, match="CERTIFICATE_VERIFY_FAILED"):
            downloads.Downloader().read(url)
        monkeypatch.setenv("PIP_CERT", str(certificate))
        assert downloads.Downloader().read(url) == b"content"

        monkeypatch.setenv(variable, proxy.url.replace("ada", "bob"))
        with pytest.raises(downloads.DownloadError, match="valid name and password"):
            downloads.Downloader().read(url)
        monkeypatch.setenv("no_proxy", "localhost")
        assert downloads.Downloader().read(url) == b"content"
        assert proxy.hosts == ["localhost"] * 2


def test_the_silence_of_a_download_counts_from_its_latest_data(monkeypatch, tmp_path):
    now_s = 0
    monkeypatch.setattr(downloads, "time", types.SimpleNamespace(monotonic=lambda: now_s))
    (tmp_path / "file").write_text("content")
    with downloads.without_retries(max_silence_s=5):
        downloader = downloads.Downloader()
    now_s = 4
    downloader.read((tmp_path / "file").as_uri())
    now_s = 8
    downloader.check_silence()
    now_s = 10
    with pytest.raises(downloads.DownloadError, match="no data arrived for 5 s"):
        downloader.check_silence()


def responding(requests, status=200, **headers):
    """Return a handler that gives this response to the first request, and a file to the others."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            requests.append(self.path)
            self.send_response(status if len(requests) == 1 else 200)
            for name, value in headers.items():
                self.send_header(name.replace("_", "-"), value)
            self.end_headers()
            self.wfile.write(b"content")

    return Handler


def test_a_proxys_authority_that_python_3_13_would_refuse_is_accepted_and_still_verified(tmp_path, monkeypatch):
    create = ssl.create_default_context

    def as_in_python_3_13():
        context = create()
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    def issue(name, *options):
        command = ["openssl", "req", "-x509", "-config", os.devnull, "-newkey", "rsa:2048", "-nodes", "-days", "2"]
        subprocess.run([*command, "-keyout", name, "-out", name, *options], check=True, capture_output=True)

    issue("ca.pem", "-subj", "/CN=A proxy", "-addext", "basicConstraints=CA:TRUE")  # It should be marked as critical.
    issue("host.pem", "-subj", "/CN=localhost", "-addext", "subjectAltName=DNS:localhost", "-CA", "ca.pem")
    monkeypatch.setattr(ssl, "create_default_context", as_in_python_3_13)
    monkeypatch.setattr(downloads, "ATTEMPTS", 1)
    with serving(responding([]), tmp_path / "host.pem") as port:
        url = f"https://localhost:{port}/file"
        strict = as_in_python_3_13()
        strict.load_verify_locations("ca.pem")
        with pytest.raises(OSError, match="CERTIFICATE_VERIFY_FAILED"):
            urllib.request.urlopen(url, context=strict)
        with pytest.raises(downloads.DownloadError, match="CERTIFICATE_VERIFY_FAILED"):
            downloads.Downloader().read(url)
        monkeypatch.setenv("PIP_CERT", "ca.pem")
        assert downloads.Downloader().read(url) == b"content"
        with pytest.raises(downloads.DownloadError, match="mismatch"):
            downloads.Downloader().read(url.replace("localhost", "127.0.0.1"))
        with pytest.raises(downloads.DownloadError, match="checksum"):
            downloads.Downloader().read(url, sha256="0" * 64)


@pytest.mark.parametrize("form", ["seconds", "date"])
def test_a_long_retry_after_is_reported_at_once_with_the_mirrors_variable(form, tmp_path):
    requests = []
    pause = "7200" if form == "seconds" else email.utils.formatdate(time.time() + 7200, usegmt=True)
    with serving(responding(requests, 429, Retry_After=pause)) as port, pytest.raises(OSError) as caught:
        downloads.Downloader().read(f"http://127.0.0.1:{port}/a.jar")
    error = failures.download_failure(caught.value, tmp_path, "The files", "LAB_MAVEN_URL")
    assert len(requests) == 1 and "429" in error.cause and "a pause of 1" in error.cause
    assert "LAB_MAVEN_URL" in error.do and "check the network" not in error.do


@pytest.mark.parametrize(("pause", "waited_s"), [("20", 20), ("soon", 0), ("-5", 0), ("\xb2", 0)])
def test_a_short_retry_after_is_obeyed_and_an_invalid_one_is_ignored(pause, waited_s, monkeypatch):
    waits = []
    monkeypatch.setattr(downloads, "FIRST_BACKOFF_S", 0)
    monkeypatch.setattr(downloads, "time", types.SimpleNamespace(monotonic=time.monotonic, sleep=waits.append))
    with serving(responding([], 503, Retry_After=pause)) as port:
        assert downloads.Downloader().read(f"http://127.0.0.1:{port}/file") == b"content"
    assert waits == [waited_s]


def test_a_permanent_redirect_is_followed_although_python_3_10_does_not_know_it(monkeypatch):
    requests = []
    monkeypatch.delattr(urllib.request.HTTPRedirectHandler, "http_error_308", raising=False)
    with serving(responding(requests, 308, Location="/new")) as port:
        assert downloads.Downloader().read(f"http://127.0.0.1:{port}/old") == b"content"
    assert requests == ["/old", "/new"]


def test_files_are_saved_through_a_proxy_that_only_uv_knows(tmp_path):
    direct, proxied = [], []
    file = downloads.LockedFile("file", hashlib.sha256(b"content").hexdigest())
    with serving(responding(direct)) as port, serving(responding(proxied)) as proxy, StatusLine("Files") as line:
        (tmp_path / "uv.toml").write_text(f'http-proxy = "http://127.0.0.1:{proxy}"')
        downloads.save(f"http://127.0.0.1:{port}", [file], tmp_path, line)
    assert (direct, proxied) == ([], [f"http://127.0.0.1:{port}/file"])
