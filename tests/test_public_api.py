"""Test that the public API is documented, that its examples run, and that the notebooks import nothing else."""

from __future__ import annotations

import ast
import doctest
import importlib
import json
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import labsupport
from labsupport import locations
from labsupport.instructor.api_reference import pages
from labsupport.instructor.api_reference.contents import (
    FOR_AUTHORS,
    LESSON_LIBRARIES,
    PYTEST_PLUGIN,
    SUPPORTING_TYPES,
    TOPICS,
)
from labsupport.instructor.api_reference.entries import Entry, describe
from labsupport.node.messages import Message
from tests.support import given

ROOT = Path(__file__).resolve().parents[1]
NOTEBOOKS = list(locations.notebooks_in(ROOT / "solutions").values())
EXAMPLE_TIMEOUT_S = 900

# The examples of these names start servers. Each runs in its own test, so that the suite can spread them out.
NEED_SERVERS = [*TOPICS["Services"].split(), "LiveChart", "Assignment", "incident"]

LESSONS = sorted({module.split(".")[2] for module in LESSON_LIBRARIES})

# Examples run in a fresh interpreter, as in a notebook, because they define messages and list the running services.
RUN_EXAMPLES = """
import doctest, json, sys

from labsupport.services import etcd_client as etcd

etcd.PATIENCE_S = 60  # On a busy machine, a request can take longer than the client's default timeout.
runner = doctest.DocTestRunner(verbose=False)
for name, docstring in json.load(sys.stdin).items():
    runner.run(doctest.DocTestParser().get_doctest(docstring, {"__name__": "__main__"}, name, name, 0))
sys.exit(1 if runner.failures or not runner.tries else 0)
"""


def docstrings_of(modules: dict[str, str]) -> dict[str, str]:
    """Return the docstrings of these modules' listed objects and of their members, by qualified name."""
    found = {}
    for module, names in modules.items():
        for name in names.split():
            entry = describe(module, name)
            found[f"{module}.{name}"] = entry.docstring
            found.update({f"{module}.{name}.{member.name}": member.docstring for member in entry.members})
    return found


@pytest.fixture(scope="module")
def docstrings() -> dict[str, str]:
    """The docstring of every object and member in the reference, by qualified name."""
    return docstrings_of(
        {
            "labsupport": " ".join(TOPICS.values()),
            **SUPPORTING_TYPES,
            **PYTEST_PLUGIN,
            **LESSON_LIBRARIES,
            **FOR_AUTHORS,
        }
    )


def example_of(docstring: str) -> list[tuple[str, str]]:
    return [(example.source, example.want) for example in doctest.DocTestParser().get_examples(docstring)]


def demonstrates(docstring: str, name: str) -> bool:
    """Return whether a docstring's example checks a result and uses `name`. An import alone is not a use."""
    example = example_of(docstring)
    nodes = list(ast.walk(ast.parse("".join(source for source, _ in example))))
    used = {node.id for node in nodes if isinstance(node, ast.Name)}
    used |= {node.attr for node in nodes if isinstance(node, ast.Attribute)}
    return name in used and any(want for _, want in example)


def is_plain_message(value: object, entry: Entry) -> bool:
    """Return whether `value` is a message class that has only fields."""
    return isinstance(value, type) and issubclass(value, Message) and not entry.members


def names_without_example(module: str, entries: list[Entry]) -> list[str]:
    """Return the functions and classes of a lesson library that no example demonstrates.

    Each needs an example in its own docstring, with one exemption: a plain message class makes sense only as part of a
    protocol, so the example of any name in the same library may demonstrate it. Constants need no example.
    """
    missing = []
    for entry in entries:
        value = getattr(importlib.import_module(module), entry.name)
        candidates = entries if is_plain_message(value, entry) else [entry]
        if callable(value) and not any(demonstrates(candidate.docstring, entry.name) for candidate in candidates):
            missing.append(entry.name)
    return missing


def undocumented_parameters(entry: Entry) -> list[str]:
    """Return the parameters of a function or constructor that have no item under "Args:" or "Attributes:"."""
    sections = re.findall(r"^(?:Args|Attributes):\n((?: .*\n?)+)", entry.docstring, re.MULTILINE)
    items = re.findall(r"^ {4}(\S[^:\n]*):", "".join(sections), re.MULTILINE)
    documented = re.findall(r"\w+", " ".join(items))
    names = [parameter.partition("=")[0].lstrip("*") for parameter in entry.parameters or ()]
    return [name for name in names if name and name not in documented]


def entries_of(module: str) -> list[Entry]:
    return [describe(module, name) for name in LESSON_LIBRARIES[module].split()]


def run_examples(docstrings: dict[str, str], directory: Path) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "LAB_PROGRESS_FILE": str(directory / "progress.jsonl")}
    return subprocess.run(
        [sys.executable, "-c", RUN_EXAMPLES],
        input=json.dumps(docstrings),
        cwd=directory,
        env=environment,
        capture_output=True,
        text=True,
        timeout=EXAMPLE_TIMEOUT_S,
        check=False,
    )


def cell_sources(notebook: Path) -> list[str]:
    return ["".join(cell["source"]) for cell in json.loads(notebook.read_text("utf-8"))["cells"]]


def undocumented_imports(text: str) -> list[str]:
    """Return the imports from the package that the reference lacks, including those in strings and in Markdown."""
    imported = re.findall(r"(?<![\w.] )\bimport (labsupport\.[\w.]+)", text)
    for module, names in re.findall(r"from (labsupport[\w.]*) import (\([^)]*\)|[\w, ]+)", text):
        imported += [f"{module}.{name.split()[0]}" for name in names.strip("()").split(",") if name.strip()]
    documented = {f"labsupport.{name}" for name in dir(labsupport)}
    for module, names in LESSON_LIBRARIES.items():
        documented.update([module, *(f"{module}.{name}" for name in names.split())])
    return [name for name in imported if name not in documented]


def test_the_reference_lists_every_exported_name_once():
    assert sorted(" ".join(TOPICS.values()).split()) == dir(labsupport)


def test_every_public_object_has_a_docstring(docstrings):
    assert "labsupport.Context.rpc" in docstrings
    assert [name for name, docstring in docstrings.items() if not docstring] == []


def test_every_exported_name_has_an_example_that_uses_it_and_checks_a_result(docstrings):
    missing = []
    for name in dir(labsupport):
        example = example_of(docstrings[f"labsupport.{name}"])
        used_name = "ctx" if name == "Context" else name
        if not any(want for _, want in example) or not any(used_name in source for source, _ in example):
            missing.append(name)
    assert missing == []


@pytest.mark.parametrize("module", LESSON_LIBRARIES)
def test_every_function_and_class_of_a_lesson_library_has_an_example(module):
    assert names_without_example(module, entries_of(module)) == []


@pytest.mark.parametrize("module", LESSON_LIBRARIES)
def test_every_function_and_class_of_a_lesson_library_documents_its_arguments(module):
    missing = [f"{entry.name}({name})" for entry in entries_of(module) for name in undocumented_parameters(entry)]
    assert missing == []


@pytest.mark.parametrize(
    ("example", "missing"),
    [
        (">>> Member, Propose\nresult", []),
        (">>> Member\nresult", ["Propose"]),
        (">>> from nodes import Propose\n>>> Member\nresult", ["Propose"]),
        (">>> Member, Propose", ["Member", "Propose"]),
        ("This docstring has no example.", ["Member", "Propose"]),
    ],
)
def test_a_missing_example_is_detected(example, missing):
    entries = [Entry("Member", example), Entry("Propose", "")]
    assert names_without_example("labsupport.lessons.l11_paxos_zab.nodes", entries) == missing


def test_only_a_plain_message_may_rely_on_the_example_of_another_name():
    entries = [
        Entry("Member", ">>> Member, QuorumNode, Propose, Chosen\nresult"),
        Entry("QuorumNode", ""),
        Entry("Propose", ""),
        Entry("Chosen", "", members=(Entry("method", "Do something."),)),
    ]
    assert names_without_example("labsupport.lessons.l11_paxos_zab.nodes", entries) == ["QuorumNode", "Chosen"]


def test_an_undocumented_argument_is_detected():
    docstring = "Write `value`.\n\nArgs:\n    url, key: Where to write the\n        value: a string."
    entry = Entry("put", docstring, parameters=("url", "key", "value", "*", "timeout_s=2", "**options"))
    assert undocumented_parameters(entry) == ["value", "timeout_s", "options"]


def test_no_example_is_skipped(docstrings):
    assert [name for name, docstring in docstrings.items() if "+SKIP" in docstring] == []


def test_the_examples_without_servers_run(docstrings, tmp_path):
    separate = {f"labsupport.{name}" for name in NEED_SERVERS} | docstrings_of(LESSON_LIBRARIES).keys()
    result = run_examples({name: text for name, text in docstrings.items() if name not in separate}, tmp_path)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name in NEED_SERVERS if name != "open_session"])
def test_the_example_runs_against_real_servers(name, tmp_path):
    result = run_examples({name: describe("labsupport", name).docstring}, tmp_path)
    assert result.returncode == 0, result.stdout + result.stderr


@pytest.mark.long
@pytest.mark.parametrize("lesson", LESSONS)
def test_the_examples_of_a_lesson_run(lesson, tmp_path):
    """Each lesson gets its own interpreter, because different lessons have messages with the same name."""
    libraries = {module: names for module, names in LESSON_LIBRARIES.items() if module.split(".")[2] == lesson}
    result = run_examples(docstrings_of(libraries), tmp_path)
    assert result.returncode == 0, result.stdout + result.stderr


def test_open_session_shares_its_example_with_cassandra(docstrings):
    """Cassandra is slow to start, so one run tests both."""
    assert example_of(docstrings["labsupport.open_session"]) == example_of(docstrings["labsupport.Cassandra"])


def test_a_wrong_example_is_detected(tmp_path):
    result = run_examples({"wrong": ">>> 1 + 1\n3"}, tmp_path)
    assert result.returncode == 1
    assert "Failed example" in result.stdout


def test_notebooks_import_only_documented_names():
    assert NOTEBOOKS
    paths = [*NOTEBOOKS, *map(given.path, given.notebook_names())]
    found = {path: undocumented_imports("\n".join(cell_sources(path))) for path in paths}
    assert {path: names for path, names in found.items() if names} == {}


@pytest.mark.parametrize(
    ("source", "name"),
    [
        ("from labsupport.view.cards import Table", "labsupport.view.cards.Table"),
        ("from labsupport import (\n    Node,\n    sim as simulator)", "labsupport.sim"),
        ("import labsupport.sim.world", "labsupport.sim.world"),
        ("from labsupport.services.etcd_client import read, coded", "labsupport.services.etcd_client.coded"),
    ],
)
def test_an_undocumented_import_is_detected(source, name):
    assert undocumented_imports(source) == [name]


def stored_pages(docs: Path = ROOT / "docs") -> dict[str, str]:
    paths = [docs / pages.INDEX, *(docs / pages.FOLDER).glob("*.md")]
    return {str(path.relative_to(docs)): path.read_text("utf-8") for path in paths}


def test_the_reference_is_up_to_date():
    is_current = stored_pages() == pages.render()
    assert is_current, f"The API reference is outdated. Run: {pages.COMMAND}"


def test_writing_the_reference_deletes_the_page_of_a_removed_topic(tmp_path):
    (tmp_path / pages.FOLDER).mkdir()
    (tmp_path / pages.FOLDER / "removed.md").write_text("# Removed")
    pages.write(tmp_path)
    assert set(stored_pages(tmp_path)) == set(pages.render())


def test_the_reference_contains_no_solution():
    texts = stored_pages() | pages.for_website()
    page = " ".join("\n".join(texts.values()).replace("\n...", "\n").split())
    sources = "\n".join(source for path in NOTEBOOKS for source in cell_sources(path))
    solutions = re.findall(r"### BEGIN SOLUTION\n(.*?)### END SOLUTION", sources, re.DOTALL)
    assert solutions
    for solution in solutions:
        lines = [" ".join(line.split()) for line in solution.splitlines() if not re.match(r"\s*(#|$)", line)]
        # Single lines such as a handler's signature are common to all nodes, so compare runs of three lines.
        excerpts = [" ".join(lines[start : start + 3]) for start in range(max(1, len(lines) - 2))]
        assert [excerpt for excerpt in excerpts if len(excerpt) > 25 and excerpt in page] == []
