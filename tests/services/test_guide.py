"""Run the example service of the contributors' guide exactly as the guide prints it."""

from __future__ import annotations

import doctest
import re
import runpy
import urllib.error
import urllib.request
from pathlib import Path

import pytest

import labsupport
from labsupport import services
from labsupport.instructor.api_reference import contents, pages
from labsupport.notebook import doctor, outages
from labsupport.services import running_services
from labsupport.services.commands import prefetch
from tests.support import records

GUIDE = Path(__file__).resolve().parents[2] / "docs" / "contributing.md"
SECTION = GUIDE.read_text("utf-8").partition("## Adding a service")[2].partition("\n## ")[0]


@pytest.fixture
def web_servers(tmp_path, monkeypatch):
    """Add the guide's module and its row in the table of systems, and return its class."""
    (tmp_path / "web.py").write_text(re.search(r"```python\n(.*?)```", SECTION, re.S)[1], "utf-8")
    monkeypatch.setattr(services, "__path__", [*services.__path__, str(tmp_path)])
    name, module = re.search(r'`"(\w+)": "(\w+)"`', SECTION).groups()
    monkeypatch.setitem(services.SYSTEMS, name, module)
    yield labsupport.WebServers
    del labsupport.WebServers


def test_the_pages_stay_available_when_one_server_is_killed(web_servers):
    with web_servers(nodes=3) as web:
        (web.pages / "greeting.txt").write_text("hello")
        first, url = web.nodes[0], f"{web.url}/greeting.txt"
        first.kill()
        with urllib.request.urlopen(f"{web.url}/greeting.txt") as answer:
            assert answer.read() == b"hello"
        with pytest.raises(urllib.error.URLError) as caught:
            urllib.request.urlopen(url)
        shown = outages.advice(caught.value, running_services(), {"web": web})
        assert "web-0 is not running" in shown and "web.nodes[0].restart()" in shown
        first.restart()
        with urllib.request.urlopen(url) as answer:
            assert answer.read() == b"hello"
    assert not web.pages.exists()


def test_a_row_in_the_table_of_systems_exports_the_service_and_adds_it_to_fetch_and_doctor(web_servers):
    assert "WebServers" in dir(labsupport) and "WebServers" in dir(services)
    assert "python3" in {package.apt for package in prefetch.packages()}
    (row,) = [each for each in doctor.report(start=False) if each.system == "Web"]
    assert (row.ok, row.source, row.needs) == (True, "PATH", ("01",))


def test_the_class_is_in_the_api_reference_with_an_example_that_runs(web_servers):
    topics = runpy.run_path(contents.__file__)["TOPICS"]  # The imported module has read the table without the new row.
    assert sorted(" ".join(topics.values()).split()) == dir(labsupport)
    example = doctest.DocTestParser().get_doctest(web_servers.__doc__, {}, "WebServers", None, 0)
    assert any(step.want for step in example.examples)
    results = doctest.DocTestRunner(verbose=False).run(example)
    assert (results.failed, results.attempted) == (0, len(example.examples))


def test_the_guide_has_the_line_for_the_stub_and_the_commands_that_regenerate_files(web_servers):
    assert f"`from {web_servers.__module__} import WebServers as WebServers` to `labsupport/__init__.pyi`" in SECTION
    assert pages.COMMAND in SECTION and records.COMMAND in SECTION
