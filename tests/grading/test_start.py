"""The grader's start avoids needless work, and its cache of templates cannot break a run."""

import dataclasses
import random
import subprocess
import sys

import jinja2
import pytest

from labsupport.environment import ROOT
from labsupport.instructor.grading import record_paths
from labsupport.instructor.grading.reports import pages
from labsupport.lessons import catalogue
from labsupport.submissions import notebooks, reader
from tests.grading import downloads


@pytest.mark.parametrize(("module", "needed"), [("execution.worker", set()), ("sandbox.zygote", {"IPython"})])
def test_a_grading_process_imports_only_the_notebook_libraries_that_it_needs(module, needed):
    program = f"import sys, labsupport.instructor.grading.{module}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, text=True).split()
    assert {"IPython", "nbformat", "nbclient"}.intersection(loaded) == needed


@pytest.mark.parametrize("size", [0, 20, 100, 100_000])
def test_a_damaged_outdated_or_unusable_template_cache_changes_nothing(size, tmp_path):
    def rendered(source, folder):
        cache = pages._CompiledTemplates(str(folder))
        templates = jinja2.Environment(loader=jinja2.DictLoader({"page": source}), bytecode_cache=cache)
        return templates.get_template("page").render()

    assert rendered("first", tmp_path) == "first"
    [file] = tmp_path.iterdir()
    file.write_bytes(file.read_bytes()[:size])
    assert rendered("first", tmp_path) == "first"
    assert rendered("second", tmp_path) == "second"
    assert rendered("third", file) == "third"


@pytest.mark.parametrize(
    ("added", "is_imported"),
    [
        ("", False),
        ("Cluster", True),
        ("eval('Cluster')", True),
        ("%run -i a.py", True),
        ("import json as j, math", False),
        ("globals()['cluster'.title()]", True),
        ("eval(name)", True),
        ("import json, helpers", True),
        ("from helpers import start", True),
        ("import labsupport", True),
        ("import http", True),
    ],
)
def test_a_name_in_a_lessons_import_is_loaded_only_if_the_answer_may_use_it(added, is_imported):
    pristine = reader.pristine_of(downloads.MODULES[0])
    cells, _ = notebooks.read(catalogue.solved_notebook(pristine.lesson).read_bytes())
    cells = [
        dataclasses.replace(one, source=f"{one.source}\n{added}") if "exercise" in one.tags else one for one in cells
    ]
    lines = [line for part in pristine.assemble(cells)[1].parts for line in part.source.splitlines()]
    assert any("Cluster" in line for line in lines if line.startswith("from labsupport")) == is_imported


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.long if seed else ()) for seed in range(3)])
def test_the_reports_that_a_run_keeps_equal_those_that_it_would_write(grade, monkeypatch, seed):
    def reports(run):
        return run.feedback() | {path: path.read_bytes() for path in run.out.glob("[lg]*/*")}

    rng = random.Random(seed)
    ann = f"ann_1_9_{downloads.FIRST}"
    out = grade({ann: downloads.PARTLY, f"bob_LATE_2_9_{downloads.FIRST}": downloads.PARTLY}).out
    changes = [
        lambda: grade({ann: downloads.RIGHT}),
        lambda: grade(None, "--late-percent", "20", "--accept"),
        lambda: grade(None, "--accept", lines="bob,00.1,,,see the notes"),
        lambda: grade(None, "--accept", lines="bob,00,,,well done"),
        lambda: grade(listed="learner,id\nAnn,1\nBob,2\nCy,3\n"),
        lambda: monkeypatch.setattr(downloads, "SUMMARY", "another reason") or grade(None, "--learner", "bob"),
        lambda: min(out.glob("learners/*")).write_text("damaged") and grade(),
    ]
    for change in rng.sample(changes, len(changes)):
        kept = reports(change())
        (out / record_paths.STAMPS).unlink()
        assert reports(grade()) == kept


def test_running_a_check_does_not_import_the_decoders_of_every_protocol():
    program = "import sys, labsupport.checks.run; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], cwd=ROOT, text=True).split()
    assert "labsupport.observe.wiretap" not in loaded
