"""The check of exercise 13.3 starts a Spark of its own, as whichever user runs the answer."""

import shutil
import subprocess
import sys

import pytest

from labsupport.environment import ROOT
from labsupport.services.lifecycle import jvm
from labsupport.services.spark import Spark, class_sharing_settings
from tests.other_user import OTHER_UID


@pytest.mark.long
def test_the_driver_shares_a_class_archive_but_never_creates_one(monkeypatch, tmp_path):
    Spark.fetch()
    monkeypatch.setattr(jvm, "_archive_directory", lambda: tmp_path)
    monkeypatch.setattr(Spark, "_make", lambda self, archive: archive.touch())
    assert class_sharing_settings() == {}
    cluster = Spark()
    cluster.program = cluster.find_program()
    cluster._get_ready()
    if cluster._archive is None:
        pytest.skip("this Java runtime cannot use a class archive")
    assert str(cluster._archive) in class_sharing_settings()["spark.driver.defaultJavaOptions"]


@pytest.mark.long
def test_a_right_answer_passes_as_a_user_without_an_account():
    # In a user namespace, the process has another ID and can still read this Python.
    as_other = ["unshare", f"--map-user={OTHER_UID}", f"--map-group={OTHER_UID}"]
    if not shutil.which("unshare") or subprocess.run([*as_other, "true"], capture_output=True).returncode:
        pytest.skip("this machine has no user namespaces")
    check = [sys.executable, "-m", "tests.try_answer", "13.3", "tests/right_answers/13.3/two_reduces.py"]
    done = subprocess.run([*as_other, *check], cwd=ROOT, capture_output=True, text=True)
    assert "PASS" in done.stdout, done.stdout + done.stderr
