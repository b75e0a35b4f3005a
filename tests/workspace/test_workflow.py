"""The GitHub workflows use what GitHub offers. tests/notebook_tests/ runs the learners' workflow."""

import re

from labsupport.environment import ROOT
from labsupport.instructor.edition import edition


def test_the_workflows_use_only_githubs_own_actions_in_versions_for_node_24():
    oldest = {"checkout": 5, "setup-python": 6, "cache": 5, "upload-pages-artifact": 5, "deploy-pages": 5}
    for path in (edition.WORKFLOW_TEMPLATE, ROOT / ".github/workflows/pages.yml"):
        used = re.findall(r"uses: (\S+)/(\S+)@v(\d+)", path.read_text())
        assert used
        for owner, action, version in used:
            assert owner == "actions" and int(version) >= oldest[action]


def test_the_manual_recommends_only_what_github_offers():
    assert "Use this template" in (ROOT / "docs/teaching.md").read_text()
    assert "needs a paid plan" in (ROOT / "docs/hosting.md").read_text()
