"""The verdict on a Thrift client is the same where a closed port ignores connections, as it can on macOS and WSL."""

from __future__ import annotations

import socket
import sys

import pytest

from labsupport.lessons.l03_thrift.checks.thrift_calls import HOST, ThriftServer
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.checks.test_stalls import verdict_of_case
from tests.support import judging

IP_MINTTL = 21

judge = judging.judge


@pytest.mark.xdist_group("03.3")
@pytest.mark.skipif(sys.platform != "linux", reason="IP_MINTTL needs Linux")
@pytest.mark.parametrize(
    "name", ["exercises/03.3/right/watchdog_timer.py", "exercises/03.3/wrong/first_failure_sticks.py"]
)
def test_a_port_that_ignores_connections_until_its_server_starts(monkeypatch, judge, name):
    listeners = []

    class SilentServer(ThriftServer):
        def __init__(self, *arguments):
            super().__init__(*arguments)
            listeners.append(socket.create_server((HOST, self.port)))
            listeners[-1].setsockopt(socket.IPPROTO_IP, IP_MINTTL, 255)  # The kernel now drops every packet.

        def __enter__(self):
            listeners[-1].close()
            return super().__enter__()

    monkeypatch.setattr("labsupport.lessons.l03_thrift.checks.caller.ThriftServer", SilentServer)
    verdict = once_known(lambda: verdict_of_case(judge, name, "a server that starts after the first call"))
    assert listeners
    assert judging.is_right(verdict, judging.misconception(judging.TESTS / name)), VerdictCard(verdict).text()
