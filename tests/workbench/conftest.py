"""Give the workbench's tests their servers, and leave no process or tap behind."""

import pytest

from labsupport import Nats, Redis
from labsupport.workbench.crashes import fork_server
from labsupport.workbench.kernel_tap import close_kernel_tap
from labsupport.workbench.process import stop_processes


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
