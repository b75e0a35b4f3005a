"""The GitHub workflows use what GitHub offers. tests/notebook_tests/ runs the learners' workflow."""

import re

import yaml

from labsupport.documents.edition_files import WORKFLOW, digest_in_manifest
from labsupport.environment import ROOT
from labsupport.instructor.edition import edition


def test_a_clone_has_the_same_workflow_for_learners_as_an_edition_apart_from_the_required_lessons():
    own, template = (ROOT / WORKFLOW).read_bytes(), edition.WORKFLOW_TEMPLATE.read_bytes()
    assert digest_in_manifest(WORKFLOW, own) == digest_in_manifest(WORKFLOW, template), (
        f"copy the template to {WORKFLOW}"
    )


def test_every_job_of_the_developers_waits_for_the_search_for_a_learners_answers():
    jobs = yaml.safe_load((ROOT / ".github/workflows/tests.yml").read_text())["jobs"]
    assert jobs.pop("answers")["outputs"] == {"found": "${{ steps.search.outputs.found }}"}
    assert {(job["needs"], job["if"]) for job in jobs.values()} == {
        ("answers", "needs.answers.outputs.found != 'true'")
    }


def test_the_workflows_use_only_githubs_own_actions_in_versions_for_node_24():
    oldest = {"checkout": 5, "setup-python": 6, "cache": 5, "upload-pages-artifact": 5, "deploy-pages": 5}
    for path in ROOT.glob(".github/workflows/*.yml"):
        used = re.findall(r"uses: (\S+)/(\S+)@v(\d+)", path.read_text())
        assert used
        for owner, action, version in used:
            assert owner == "actions" and int(version) >= oldest[action]


def test_the_manual_recommends_only_what_github_offers():
    assert "Use this template" in (ROOT / "docs/teaching.md").read_text()
    assert "needs a paid plan" in (ROOT / "docs/hosting.md").read_text()
