"""Give the workbench's tests their servers, and leave no process or tap behind."""

import pytest

from labsupport import Nats, Redis
from labsupport.observe.kernel_tap import close_kernel_tap
from labsupport.services.lifecycle import base
from labsupport.workbench.crashes import fork_server
from labsupport.workbench.process import stop_processes


@pytest.fixture(autouse=True, scope="module")
def _only_own_services():
    """Hide the servers that other tests share in this process, whose connections would cause notes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(base._registry, "_started", set())
        yield


@pytest.fixture(autouse=True)
def _tidy_workbench():
    yield
    stop_processes()
    fork_server.clear()
    close_kernel_tap()


@pytest.fixture
def server():
    with Redis().start(external=False) as server:
        yield server


@pytest.fixture
def nats_server():
    with Nats().start(external=False) as server:
        yield server
