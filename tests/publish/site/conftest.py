"""Build the site once with the real command, serve it on loopback under a sub-path, and open its pages in Chromium.

All tests that use `site` run in one process, because tests/selection/plugin.py groups them by that fixture.
To reuse recordings between runs while you work on the site, set LAB_TEST_SITE_CACHE to a folder.
"""

from __future__ import annotations

import dataclasses
import http.server
import os
import pathlib
import subprocess
import sys
import threading
from collections.abc import Callable

import pytest
from playwright.sync_api import expect, sync_playwright

from tests.support.browsing import PAUSE_ENDLESS_ANIMATIONS
from tests.support.machine import chromium_program

ROOT = pathlib.Path(__file__).resolve().parents[3]
LESSONS = "00,10"
SUB_PATH = "/courses/distributed-systems/"
WAIT_MS = 120_000  # This limit is generous, because the machine may be busy.
CHROMIUM_OPTIONS = [
    "--no-sandbox",  # Chromium cannot use its sandbox as root in a container.
    "--disable-gpu",
    "--disable-background-networking",
    # These two options block all other hosts, for workers too. Playwright's routing would disable the HTTP cache.
    "--no-proxy-server",
    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
]


@dataclasses.dataclass
class Site:
    """The built site and its server.

    Attributes:
        folder: The folder that the command wrote.
        cache: The cache that the command used.
        build: The finished command, with its `stdout` and `stderr`.
        url: The URL of the site's root, which ends with a slash.
        served: Each file that the server has sent, in order. A test may clear this list.
        is_refused: A test may replace this function, which gets each request's path and may also delay the response.
    """

    folder: pathlib.Path
    cache: pathlib.Path
    build: subprocess.CompletedProcess
    url: str = ""
    served: list[pathlib.Path] = dataclasses.field(default_factory=list)
    is_refused: Callable[[str], bool] = lambda path: False


def _handler_for(site):
    class Handler(http.server.SimpleHTTPRequestHandler):
        """A plain file server without compression, which has nothing outside SUB_PATH."""

        def __init__(self, *args):
            super().__init__(*args, directory=site.folder)

        def translate_path(self, path):
            return super().translate_path(path.removeprefix(SUB_PATH[:-1])) if path.startswith(SUB_PATH) else ""

        def send_head(self):
            return self.send_error(503) if site.is_refused(self.path) else super().send_head()

        def copyfile(self, source, output):
            site.served.append(pathlib.Path(getattr(source, "name", site.folder)))
            try:
                super().copyfile(source, output)
            except ConnectionError:
                self.close_connection = True  # The browser has left the page.

        def log_message(self, *args):
            pass

    return Handler


@pytest.fixture(scope="session")
def site(tmp_path_factory):
    """Return the `Site` of the tour and lessons 00 and 10."""
    if sys.version_info < (3, 11):
        pytest.skip("building the website needs Python 3.11")
    folder = tmp_path_factory.mktemp("site")
    cache = pathlib.Path(os.environ.get("LAB_TEST_SITE_CACHE") or tmp_path_factory.mktemp("site-cache"))
    command = [sys.executable, "-m", "labsupport", "site", "--out", folder, "--lessons", LESSONS, "--cache", cache]
    build = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert build.returncode == 0, build.stdout + build.stderr

    built = Site(folder, cache, build)
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), _handler_for(built)) as server:
        built.url = f"http://127.0.0.1:{server.server_port}{SUB_PATH}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield built
        server.shutdown()


@pytest.fixture(scope="module")
def chromium():
    """Return a browser. It ends with the module, because `asyncio.run` fails while Playwright is open."""
    program = chromium_program()
    expect.set_options(timeout=WAIT_MS)
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=CHROMIUM_OPTIONS)
        yield browser
        browser.close()


@pytest.fixture
def foreign_requests():
    """Return the list of URLs outside the site that this test's pages requested. It must be empty at the end."""
    urls = []
    yield urls
    assert urls == []


@pytest.fixture
def open_page(site, chromium, foreign_requests):
    """Return a function that opens a path of the site in a new browser profile, and returns the Playwright page.

    The function passes its keyword arguments to `Browser.new_context`.
    """
    contexts = []

    def note(request):
        # JupyterLite's service worker answers this heartbeat itself. Its URL ignores the site's path.
        heartbeat = site.url.replace(SUB_PATH, "/api/service-worker-heartbeat")
        if not request.url.startswith((site.url, heartbeat, "data:", "blob:")):
            foreign_requests.append(request.url)

    def open_one(path, **options):
        context = chromium.new_context(**{"viewport": {"width": 1440, "height": 1000}, **options})
        contexts.append(context)
        context.set_default_timeout(WAIT_MS)
        context.add_init_script(PAUSE_ENDLESS_ANIMATIONS)
        context.on("request", note)
        page = context.new_page()
        page.goto(site.url + path)
        return page

    yield open_one
    for context in contexts:
        context.close()
