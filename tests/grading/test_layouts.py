"""However a learner names and arranges their files, the grader runs the right code, or asks for a review.

These tests run the grader's reader in this process, and then import the code that it assembled.
"""

import functools
import io
import json
import pathlib
import sys
import tempfile
import zipfile
from types import SimpleNamespace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from labsupport.instructor.grading import collect
from labsupport.instructor.grading.intake import submissions
from labsupport.lessons import catalogue
from labsupport.observe.child.main import unload_files, write_files
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.reader import Reader
from tests.support.given import source_of


@functools.cache
def pristine(number):
    return Pristine.of(catalogue.lesson(number))


def notebook(number, *added, answer=None, python=None):
    """Return a lesson's notebook with more cells at its start, and optionally an answer to its first exercise."""
    whole = json.loads(source_of(f"lessons/{catalogue.lesson(number).notebook}.ipynb").read_text("utf-8"))
    if answer:
        next(cell for cell in whole["cells"] if "exercise" in cell["metadata"].get("tags", []))["source"] = answer
    whole["cells"][1:1] = [{"cell_type": "code", "source": source} for source in added]
    whole["metadata"]["language_info"]["version"] = python
    return json.dumps(whole)


def write(folder, files):
    for name, content in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())


def in_folder(files):
    return {f"ada/{name}": content for name, content in files.items()}


def on_canvas(files):
    return {f"ada_101_900{number}_{name}": content for number, (name, content) in enumerate(files.items())}


def in_zip(files):
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return on_canvas({"work.zip": buffer.getvalue()})


def parsed(download, numbers=("00", "17", "18")):
    """Return Ada's notebooks and refused files in a download."""
    lessons = [pristine(number) for number in numbers]

    def read(request):
        with open(request.path, "rb") as file:
            return Reader(lessons).read(request, file)

    files = SimpleNamespace(read=lambda requests: {key: read(request) for key, request in requests.items()})
    with tempfile.TemporaryDirectory() as folder:
        write(pathlib.Path(folder), download | {"ben/notes.txt": ""})
        found = submissions.find([folder], lambda paths: {}, [one.lesson.notebook for one in lessons])
        return collect.parse([one for one in found if one.owner.name != "ben"], files)


def value_of(answer):
    """Run an answer's code with its files, and return the attribute `value` of its last class."""
    names = {}
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "path", list(sys.path))
        unload_files(answer.files)
        write_files(answer.files, pathlib.Path(folder))
        try:
            exec("\n".join(part.source for part in answer.parts), names)
        finally:
            unload_files(answer.files)
    return names[answer.takes[-1]].value


def node(imports="VALUE = 1", name="RaftNode"):
    return f"{imports}\nclass {name}:\n    value = VALUE\n"


RIGHT = node()
CONFIG = "VALUE = 1\n"
OUTDATED = "VALUE = 0\n"
STARTER = "\n\n".join(cell.source for cell in pristine("17").cells if "exercise" in cell.tags)
BLANK = {"17_raft_project.ipynb": notebook("17")}
NAMES = [
    *("raft.py", "raft-1.py", "raft (1).py", "Raft.py", "ada_raft.py", "raft_v2.py", "raft_node.py", "raft_ada.py"),
    *("17_raft_project.py", "raft - Copy.py", "raft.py.txt", "raft.py.py", "RAFT.PY", "main.py", "code.py", "class.py"),
    *("lösung.py", "src/raft.py", "l17_raft/raft.py", "raft/raft.py", "my project/a.b.py", "raft/__init__.py"),
]
WAYS = {name: {name: RIGHT} for name in NAMES} | {
    "beside the starter": {"raft.py": STARTER, "raft_solution.py": RIGHT},
    "text file beside the starter": {"raft.py.txt": RIGHT, "raft.py": STARTER},
    "alias": {"server.py": node(name="Server") + "RaftNode = Server"},
    "split": {"raft.py": node("from config import VALUE"), "config.py": CONFIG},
    "renamed module": {"raft-1.py": node("from config import VALUE"), "config-1.py": CONFIG},
    "module named like a library's": {"raft.py": node("from rich import text\nVALUE = 1"), "text.py": "1 / 0"},
    "facade": {"raft.py": "from core import *", "core.py": RIGHT},
    "helper named raft": {"node.py": node("from raft import VALUE"), "raft.py": CONFIG},
    "helper imports raft": {"my_raft.py": node("from a import VALUE"), "a.py": "from raft import *", "raft.py": CONFIG},
    "numbered file": {"part_2_log.py": node("from log import VALUE"), "log.py": CONFIG},
    "numbered experiment": {"raft.py": node("from colorsys import ONE_THIRD\nVALUE = 1"), "try_1_colorsys.py": ""},
    "standard name in a package": {
        "kv/node.py": node("from .colorsys import VALUE"),
        "kv/colorsys.py": f"from colorsys import ONE_THIRD\n{CONFIG}",
    },
    "demo and test": {"node.py": RIGHT, "demo.py": "from node import RaftNode\n1 / 0", "test_raft.py": "RaftNode"},
    "package": {"raft/__init__.py": "from .node import RaftNode", "raft/node.py": RIGHT},
    "package with star": {"raft/__init__.py": "from .node import *", "raft/node.py": RIGHT},
    "package beside the starter": {"raft.py": STARTER, "raft/__init__.py": "from .n import *", "raft/n.py": RIGHT},
    "absolute import": {"raft/raft.py": node("from raft.config import VALUE"), "raft/config.py": CONFIG},
    "folder lost": {"raft.py": node("from raft.config import VALUE"), "config.py": CONFIG},
    "relative import": {"raft.py": node("from .config import VALUE"), "config.py": CONFIG},
    "relative module": {"a b/raft.py": node("from . import config\nVALUE = config.VALUE"), "a b/config.py": CONFIG},
    "subpackage": {"src/kv/core/node.py": node("from ..config import VALUE"), "src/kv/config.py": CONFIG},
    "sibling package": {"server/node.py": node("from common.config import VALUE"), "common/config.py": CONFIG},
    "module above": {"kv/node.py": node("from config import VALUE"), "config.py": CONFIG, "old/config.py": OUTDATED},
    "script in a package": {"kv/__init__.py": "", "kv/n.py": node("from config import VALUE"), "kv/config.py": CONFIG},
    "check_file": {"work.ipynb": notebook("17", 'check_file("17.1", "server.py")'), "server.py": RIGHT},
    "renamed after check_file": {"work.ipynb": notebook("17", 'check_file("17.1", "raft.py")'), "ada.py": RIGHT},
    "writefile": {"work.ipynb": notebook("17", f"%%writefile raft.py\n{RIGHT}")},
    "writefile under another name": {"work.ipynb": notebook("17", f"%%writefile src/node.py\n{RIGHT}")},
    "in the whole course": {"lessons/node.py": RIGHT, "labsupport/lessons/l10_raft/raft.py": node(OUTDATED)},
}


@pytest.mark.parametrize("files", WAYS.values(), ids=WAYS)
def test_a_project_is_found_and_runs_however_it_is_submitted(files):
    is_flat = not any("/" in name for name in files)
    for submit in (in_folder, in_zip, on_canvas) if is_flat else (in_folder, in_zip):
        for beside in ({}, BLANK):
            works, refused = parsed(submit(files | beside))
            assert not refused
            assert [value_of(work.exercises[0]) for work in works if work.begun] == [1]
            assert not any(answer.review for work in works for answer in work.exercises)


def test_a_project_may_have_one_file_for_each_class():
    files = {f"{name.lower()}.py": node(name=name) for name in catalogue.lesson("18").exercises[-1].takes}
    [work], _ = parsed(on_canvas(files))
    assert {value_of(answer) for answer in work.exercises} == {1}


def test_an_ordinary_exercise_may_be_answered_in_the_file_that_the_notebook_checks():
    files = {"work.ipynb": notebook("00", 'check_file("00.1", "echo.py")'), "echo.py": node(name="Echoer")}
    [work], _ = parsed(on_canvas(files))
    assert value_of(work.exercises[0]) == 1


def test_a_helper_class_with_a_projects_name_is_not_a_project():
    answer = node("from util import VALUE", "Echoer")
    works, _ = parsed(in_zip({"work.ipynb": notebook("00", answer=answer), "util.py": node(name="Controller")}))
    assert [work.lesson for work in works] == ["00"]


@pytest.mark.parametrize(
    ("line", "beside"), [("'A reply from node a.'", {}), ("'A reply from node a.'", BLANK), ("import node", BLANK)]
)
def test_a_project_is_graded_although_another_lesson_mentions_its_file(line, beside):
    other = notebook("00", answer=f"{node(name='Echoer')}    {line}")
    works, _ = parsed(in_zip(beside | {"work.ipynb": other, "node.py": RIGHT}))
    assert sorted(work.lesson for work in works if work.begun) == ["00", "17"]


@pytest.mark.parametrize(("name", "is_reviewed"), [("raft.rar", True), ("raft.pdf", True), ("notes.pdf", False)])
def test_an_unread_project_is_reviewed_although_another_lesson_is_answered(name, is_reviewed):
    works, _ = parsed(in_zip(BLANK | {"work.ipynb": notebook("00", answer=node(name="Echoer")), name: "?"}))
    assert [bool(work.exercises[0].review) for work in works if work.lesson == "17"] == [is_reviewed]


UNACCOUNTED = {
    "absent.py": {"work.ipynb": notebook("17", 'check_file("17.1", "absent.py")')},
    "mine.py": BLANK | {"mine.py": node(name="Raft"), "raft.py": STARTER},
    "raft.pdf": BLANK | {"raft.pdf": "%PDF"},
    "echo.py": {"work.ipynb": notebook("00"), "echo.py": node(name="Echoer")},
    "exercise cells": {"work.ipynb": json.dumps({"nbformat": 4, "cells": json.loads(notebook("00"))["cells"][:8]})},
}


@pytest.mark.parametrize("submit", [in_folder, in_zip, on_canvas])
@pytest.mark.parametrize("cause", UNACCOUNTED)
def test_a_zero_is_reviewed_if_the_answer_may_be_elsewhere(cause, submit):
    works, _ = parsed(submit(UNACCOUNTED[cause]))
    assert works
    assert all(cause in work.exercises[0].review for work in works)


def test_untouched_files_get_a_final_zero():
    works, refused = parsed(in_zip(BLANK | {"raft.py": STARTER, ".DS_Store": ""}))
    assert (len(works), refused) == (2, [])
    assert all(answer.missing and not answer.review for work in works for answer in work.exercises)


@pytest.mark.parametrize("files", [{"node.py": RIGHT.encode("utf-16")}, {"week9.ipynb": notebook("17")[:3000]}])
def test_an_unreadable_file_is_attributed_to_its_lesson(files):
    _, [refusal] = parsed(in_folder(files))
    assert refusal.lesson == "17"


FOLDERS = st.lists(st.sampled_from(["old/", "a/", "z/", "config/"]), max_size=2).map("".join)
DECOYS = st.tuples(FOLDERS, st.sampled_from(["config.py", "config (1).py", "a/config/__init__.py"])).map("".join)


@settings(derandomize=True, max_examples=40, deadline=None)
@given(home=FOLDERS, decoys=st.lists(DECOYS, min_size=1, max_size=4), submit=st.sampled_from([in_folder, in_zip]))
def test_the_module_beside_a_notebook_wins_over_all_others(home, decoys, submit):
    answer = node("from config import VALUE", "Echoer")
    files = {f"{home}work.ipynb": notebook("00", answer=answer), f"{home}config.py": CONFIG}
    files |= {path: OUTDATED for path in decoys if path not in (*files, f"{home}config/__init__.py")}
    [work], _ = parsed(submit(files))
    assert value_of(work.exercises[0]) == 1
    assert parsed(submit(dict(reversed(files.items()))))[0][0].digest == work.digest


PARTS = st.sampled_from(["", ".", "..", "raft", "__init__", "a b", "-1", "x_1_", "\\", "é", "tests"])
PATHS = st.lists(PARTS, min_size=1, max_size=3).map(lambda parts: "/".join(parts) + ".py")
IMPORTS = st.sampled_from(["", "from ... import raft", "from . import *", "import raft.raft", "from raft import é"])


@settings(derandomize=True, max_examples=40, deadline=None)
@given(files=st.dictionaries(PATHS, IMPORTS.map(node), max_size=3), written=PATHS, checked=PATHS)
def test_odd_paths_neither_crash_the_grader_nor_leave_the_working_directory(files, written, checked):
    cells = [f"%%writefile {written}\n{node('from . import raft')}", f'check_file("17.1", {checked!r})']
    works, _ = parsed(in_zip(files | {"work.ipynb": notebook("17", *cells)}))
    for path in (path for work in works for path in work.exercises[0].files):
        assert not {"/", "//", ".."} & set(pathlib.PurePosixPath(path).parts)


@pytest.mark.parametrize("layout", [in_folder, on_canvas, in_zip])
@pytest.mark.parametrize("folder", ["lessons", "solutions"])
def test_the_primer_is_ignored_beside_a_lesson_and_reported_in_place_of_one(layout, folder):
    numbers = [lesson.number for lesson in catalogue.lessons()]
    primer = {"primer.ipynb": source_of(f"{folder}/primer.ipynb").read_bytes()}
    notebooks, refused = parsed(layout(primer | {"00_start_here.ipynb": notebook("00")}), numbers)
    assert ([one.lesson for one in notebooks], refused) == (["00"], [])
    notebooks, [refusal] = parsed(layout(primer), numbers)
    assert notebooks == []
    assert "optional primer" in refusal.why


@pytest.mark.parametrize(("last_line", "lessons"), [("worker()", []), ('check("12.1", worker)', ["12"])])
def test_a_function_in_the_primer_is_an_answer_only_if_the_learner_checks_it(last_line, lessons):
    primer = json.loads(source_of("lessons/primer.ipynb").read_bytes())
    cell = next(cell for cell in primer["cells"] if cell["id"] == "primer-race")
    cell["source"] = f"def worker():\n    print('working')\n{last_line}"
    notebooks, _ = parsed(in_folder({"primer.ipynb": json.dumps(primer).encode()}), ["12"])
    assert [one.lesson for one in notebooks] == lessons
