"""Fail on a machine without a sandbox, so that a run which skips the sandbox tests cannot pass unnoticed."""

import os

import pytest

from labsupport.grading.sandbox import sandbox


@pytest.mark.skipif(bool(os.environ.get("LAB_ALLOW_UNTESTED_ISOLATION")), reason="LAB_ALLOW_UNTESTED_ISOLATION is set")
def test_this_machine_can_run_the_isolation_tests():
    assert sandbox.weaknesses() == [], "enable namespaces, or set LAB_ALLOW_UNTESTED_ISOLATION=1 to skip those tests"
