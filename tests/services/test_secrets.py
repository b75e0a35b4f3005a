"""Other users of the machine cannot learn the passwords of NATS, Redis and RabbitMQ, or log in without them."""

from __future__ import annotations

import json

import pika
import psutil
import pytest

from labsupport import services
from tests.support import other_user


def assert_secret(service, secret):
    """Assert that `secret` is on no command line, and that the service's files and environment are private."""
    assert service._directory.stat().st_mode & 0o077 == 0
    for node in service._everybody():
        server = psutil.Process(node.pid)
        assert secret not in " ".join(server.cmdline())
        if other_user.CAN_SWITCH_USER:
            assert other_user.read(f"/proc/{node.pid}/environ") == "PermissionError"
            assert other_user.read(node._log) == "PermissionError"


def test_nats_does_not_reveal_its_password_on_the_monitoring_port():
    with services.Nats(nodes=3) as nats:
        assert_secret(nats, nats.password)
        for path in ("/varz", "/connz?auth=true", "/routez", "/accountz", "/jsz?config=true"):
            assert nats.password not in json.dumps(nats.monitor(path, nats.nodes[0]))
        assert '"auth_required":true' in other_user.send(nats.port)


def test_redis_and_its_sentinels_require_the_password():
    with services.Redis(nodes=3) as redis:
        assert_secret(redis, redis.password)
        for node in redis._everybody():
            assert other_user.send(node.port, b"INFO\r\n").startswith("-NOAUTH")


def test_rabbitmq_hides_its_password_and_cookie_and_has_no_guest():
    with services.RabbitMQ() as rabbit:
        assert_secret(rabbit, rabbit.password)
        assert_secret(rabbit, rabbit._cookie)
        guest = pika.URLParameters(f"amqp://guest:guest@127.0.0.1:{rabbit.port}/%2F?stack_timeout=120")
        guest.socket_timeout = 120
        with pytest.raises(pika.exceptions.ProbableAuthenticationError):
            pika.BlockingConnection(guest)
