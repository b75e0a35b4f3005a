"""No other program is given a kernel's ports while the kernel starts, however the course's server was started."""

import contextlib
import json
import socket

import pytest

from labsupport.services.network import ports
from tests.view.in_jupyterlab.computer import Computer
from tests.view.in_jupyterlab.jupyter_api import JupyterApi

SERVERS = {"lab": ["labsupport", "lab"], "plain": ["jupyterlab", "--allow-root", "-y"]}


@pytest.mark.parametrize("server", SERVERS)
def test_a_kernel_runs_on_reserved_ports(server, tmp_path):
    with Computer(tmp_path, {}).serve(*SERVERS[server]) as address, contextlib.closing(JupyterApi(address)) as api:
        printed = api.kernel("new.ipynb").run("import ipykernel; print(ipykernel.get_connection_info())")
        used = [value for name, value in json.loads(printed).items() if name.endswith("_port")]
        assert len(used) == 5
        for port in used:
            assert ports.LOWEST <= port < ports.HIGHEST
            with socket.socket(type=socket.SOCK_DGRAM) as claim, pytest.raises(OSError, match="in use"):
                claim.bind((ports.HOST, port))
