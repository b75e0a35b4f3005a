"""The check of exercise 13.3 starts a Spark of its own, as whichever user runs the answer."""

import shutil
import subprocess
import sys

import pytest

from labsupport.environment import ROOT
from tests.support.other_user import OTHER_UID


@pytest.mark.long
def test_a_right_answer_passes_as_a_user_without_an_account():
    # In a user namespace, the process has another ID and can still read this Python.
    as_other = ["unshare", f"--map-user={OTHER_UID}", f"--map-group={OTHER_UID}"]
    if not shutil.which("unshare") or subprocess.run([*as_other, "true"], capture_output=True).returncode:
        pytest.skip("this machine has no user namespaces")
    check = [sys.executable, "-m", "tests.support.try_answer", "13.3", "tests/exercises/13.3/right/two_reduces.py"]
    done = subprocess.run([*as_other, *check], cwd=ROOT, capture_output=True, text=True)
    assert "PASS" in done.stdout, done.stdout + done.stderr
