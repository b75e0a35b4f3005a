"""The grader's start avoids needless work, and its cache of templates cannot break a run."""

import subprocess
import sys

import jinja2
import pytest

from labsupport.environment import ROOT
from labsupport.grading.reports import pages


@pytest.mark.parametrize(("module", "needed"), [("execution.worker", set()), ("sandbox.zygote", {"IPython"})])
def test_a_grading_process_imports_only_the_notebook_libraries_that_it_needs(module, needed):
    program = f"import sys, labsupport.grading.{module}; print(*sys.modules)"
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
