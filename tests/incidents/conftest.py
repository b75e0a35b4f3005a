"""Give each test its own notebook folder, in which an incident stores its files."""

import pytest


@pytest.fixture(autouse=True)
def own_notebook_folder(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("JPY_SESSION_NAME", raising=False)
