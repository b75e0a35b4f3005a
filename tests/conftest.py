"""Load the suite's plugins, or continue as ``python3 -m labsupport test`` if this Python lacks what they import."""

from __future__ import annotations

import os
import sys

import pytest

from labsupport import environment, locations
from labsupport.cli.testing import PREPARED_VARIABLE
from labsupport.environment import packages

NOTICE = (
    "This is the course's own test suite, which first installs the tools and servers that it lacks.\n"
    "To check your answers instead, press Ctrl-C and run: python3 -m labsupport pytest lessons"
)
IS_PREPARED = PREPARED_VARIABLE in os.environ
HAS_TOOLS = IS_PREPARED or (not packages.missing_dependencies() and environment.has("dev"))

if HAS_TOOLS:
    SELECTION = ("needs", "plugin", "processor_time", "resume", "sample", "skips")
    pytest_plugins = [f"tests.selection.{name}" for name in SELECTION]
    pytest_plugins.append("tests.support.independence")


def pytest_addoption(pluginmanager: pytest.PytestPluginManager) -> None:
    """Hand over in the earliest hook, before pytest imports another conftest.py or rejects an option such as -n."""
    config = pluginmanager.get_plugin("pytestconfig")
    if HAS_TOOLS or config.known_args_namespace.help or config.known_args_namespace.version:
        return
    if capture := pluginmanager.get_plugin("capturemanager"):
        capture.stop_global_capturing()
    print(NOTICE, file=sys.stderr, flush=True)
    os.execv(sys.executable, [sys.executable, locations.PACKAGE, "test", *config.invocation_params.args])


def pytest_configure(config: pytest.Config) -> None:
    if not (IS_PREPARED or config.option.help or config.option.file_or_dir or hasattr(config, "workerinput")):
        print(NOTICE, file=sys.stderr, flush=True)
