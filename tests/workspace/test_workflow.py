"""The command in the learners' GitHub workflow checks the projects that are solved in Python files."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import yaml

from labsupport.environment import ROOT
from labsupport.lessons import catalogue
from labsupport.notebook.check_command import write_starter
from labsupport.workspace import contents

WORKFLOW = ".github/workflows/classroom.yml"
TIMEOUT_S = 600


def run_checks_step(repository: Path, selection: str) -> subprocess.CompletedProcess:
    """Run the workflow's test command in a shell, as GitHub would, for the tests that match `selection`."""
    workflow = yaml.safe_load((repository / WORKFLOW).read_text("utf-8"))
    [job] = workflow["jobs"].values()
    [step] = [step for step in job["steps"] if step.get("id") == "checks"]
    variables = {
        "PATH": os.pathsep.join([str(Path(sys.executable).parent), os.environ["PATH"]]),
        "PYTHONPATH": str(ROOT),
        "PYTEST_ADDOPTS": f"-k '{selection}'",
    }
    return subprocess.run(
        step["run"],
        shell=True,
        cwd=repository,
        env=os.environ | workflow["env"] | variables,
        capture_output=True,
        text=True,
        timeout=TIMEOUT_S,
    )


def test_a_milestone_in_a_file_passes_fails_or_is_skipped_as_not_started(tmp_path):
    for name, template in contents.TEMPLATE_OF.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(contents.TEMPLATES / template, tmp_path / name)
    (tmp_path / "lessons").mkdir()
    raft = catalogue.lesson("17")
    store = catalogue.lesson("18")
    for lesson in (raft, store):
        shutil.copy(ROOT / "lessons" / f"{lesson.notebook}.ipynb", tmp_path / "lessons")
    shutil.copy(ROOT / "tests" / "right_answers" / "17.1" / "elections_only.py", tmp_path / raft.project_file)
    write_starter(store, tmp_path / "lessons" / store.project_file)

    done = run_checks_step(tmp_path, "17.1 or 17.2 or 18.1")
    assert done.returncode == 1, done.stdout + done.stderr
    assert "[17.1] PASSED" in done.stdout, done.stdout
    assert "[17.2] FAILED" in done.stdout and "FAIL 17.2" in done.stdout, done.stdout
    assert "[18.1] SKIPPED" in done.stdout, done.stdout


def test_the_workflows_use_only_githubs_own_actions_in_versions_for_node_24():
    oldest = {"checkout": 5, "setup-python": 6, "cache": 5, "upload-pages-artifact": 5, "deploy-pages": 5}
    for path in (contents.TEMPLATES / contents.TEMPLATE_OF[WORKFLOW], ROOT / ".github/workflows/pages.yml"):
        used = re.findall(r"uses: (\S+)/(\S+)@v(\d+)", path.read_text())
        assert used
        for owner, action, version in used:
            assert owner == "actions" and int(version) >= oldest[action]


def test_the_manual_recommends_only_what_github_offers():
    assert "Use this template" in (ROOT / "docs/install.md").read_text()
    assert "needs a paid plan" in (ROOT / "docs/site.md").read_text()
