"""The command that regenerates the locks moves only the packages that it must, and never names the user's mirror."""

import re
import zipfile

import pytest

from labsupport.environment import pip_settings
from tests.support import lock

PYPROJECT = """
[project]
name = "course"
version = "1"
dependencies = ["first>=1", "second>=1"]
optional-dependencies.later = ["third>=1", "second<3"]
[dependency-groups]
venv = []
[tool.uv]
no-index = true
find-links = ["my-mirror"]
pip = { emit-index-url = true, emit-find-links = true, emit-index-annotation = true }
"""


def publish(project, version):
    for name in ("first", "second", "third"):
        with zipfile.ZipFile(project / "my-mirror" / f"{name}-{version}-py3-none-any.whl", "w") as wheel:
            metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n"
            wheel.writestr(f"{name}-{version}.dist-info/METADATA", metadata)
            wheel.writestr(f"{name}-{version}.dist-info/WHEEL", "Wheel-Version: 1.0\nTag: py3-none-any\n")
            wheel.writestr(f"{name}-{version}.dist-info/RECORD", "")


def versions(text):
    return " ".join(re.findall(r"^\w+==\w+", text, re.M))


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(pip_settings, "for_uv", lambda: {"UV_OFFLINE": "true", "UV_NO_CACHE": "true"})
    (tmp_path / "pyproject.toml").write_text(PYPROJECT)
    (tmp_path / "my-mirror").mkdir()
    publish(tmp_path, 1)
    return tmp_path


def test_new_releases_change_the_locks_only_for_an_upgraded_package(project):
    everything, base = lock.locks(project, "", [])
    assert re.findall(r"my-mirror|://|^-.*", everything + base, re.M) == []
    publish(project, 2)
    publish(project, 3)
    assert lock.locks(project, everything, []) == (everything, base)

    everything, base = lock.locks(project, everything, ["second"])
    assert versions(everything) == "first==1 second==2 third==1"
    assert versions(base) == "first==1 second==2"  # The extra's limit applies to the base lock too.
    assert base.count("--hash=sha256:") == 2


def test_an_impossible_upgrade_is_reported(project):
    with pytest.raises(SystemExit, match="No lock was changed"):
        lock.locks(project, "", ["first==9"])


def test_a_misspelled_package_is_reported(capsys):
    with pytest.raises(SystemExit):
        lock.main(["--upgrade", "reddis"])
    assert "the locks have no package reddis" in capsys.readouterr().err
