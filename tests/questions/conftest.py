import pytest

from labsupport.observe.child.fork_server import ForkServer
from labsupport.questions import check


@pytest.fixture(scope="module")
def forks():
    with ForkServer(check.__name__) as server:
        yield server
