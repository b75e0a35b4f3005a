"""Additional packages go into the per-user directory only if the Python environment must not be changed."""

import os
import sys

import pytest

from labsupport import locations
from labsupport.processes import user_packages


@pytest.mark.parametrize(
    ("is_installed", "prefix", "is_writable", "is_needed"),
    [
        (False, "system", False, True),
        (False, "system", True, False),
        (False, "venv", True, False),
        (False, "venv", False, False),  # Sandboxed code sees a checkout's own environment this way.
        (True, "system", True, True),
        (True, "venv", True, False),
        (True, "venv", False, True),
        (True, "archive-v0/uvx", True, True),
    ],
)
def test_the_kind_of_python_decides_where_packages_go(is_installed, prefix, is_writable, is_needed, tmp_path):
    expected = {"PYTHONPATH": str(user_packages.directory())} if is_needed else {}
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(locations, "INSTALLED", is_installed)
        patch.setattr(sys, "base_prefix", str(tmp_path / "system"))
        patch.setattr(sys, "prefix", str(tmp_path / prefix))
        patch.setattr(user_packages.sysconfig, "get_path", lambda name: str(tmp_path / prefix / name))
        patch.setattr(os, "access", lambda path, mode: is_writable)  # File modes do not restrict root.
        assert user_packages.are_needed() == is_needed
        assert user_packages.variables() == expected
