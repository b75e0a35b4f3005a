"""`fault_lab` crashes an unchanged command at each of its messages."""

import pytest
import redis

from labsupport import LearnerError, Redis

pytestmark = pytest.mark.second

TASKS = """
import os
import huey
import redis

queue = huey.RedisHuey("jobs", url=os.environ["REDIS_URL"])

@queue.task()
def add(amount):
    redis.Redis.from_url(os.environ["REDIS_URL"]).incrby("total", amount)
"""


@pytest.mark.long
def test_an_unmodified_huey_worker_loses_a_task(fault_lab, tmp_path, monkeypatch):
    server = fault_lab.start(Redis())
    monkeypatch.setenv("REDIS_URL", server.url)
    (tmp_path / "tasks.py").write_text(TASKS)
    tasks = {"__name__": "tasks"}
    exec(TASKS, tasks)
    store = redis.Redis.from_url(server.url)

    def setup():
        store.flushdb()
        tasks["add"](5)

    command = ["-m", "huey.bin.huey_consumer", "tasks.queue"]
    crashes = fault_lab.crash_at_every_message(command, cwd=tmp_path, setup=setup, result=lambda: store.get("total"))
    assert crashes.expected == b"5"
    assert {run.result for run in crashes.faults} == {None}
    assert any("the reply to BRPOP" in run.moment for run in crashes.faults)


def test_a_command_follows_the_address_in_its_arguments(fault_lab):
    server = fault_lab.start(Redis())
    command = ["python", "-c", "import redis, sys; redis.from_url(sys.argv[1]).incr('total')"]
    with redis.Redis.from_url(server.url) as store:
        work = {"setup": store.flushdb, "result": lambda: int(store.get("total"))}
        crashes = fault_lab.crash_at_every_message(*command, server.url, **work)
        with pytest.raises(LearnerError, match="IndexError"):
            fault_lab.crash_at_every_message(*command, **work)
    assert [(run.is_request, run.result) for run in crashes.runs] == [(True, 1), (False, 2)]
    assert any(str(crashes) in text for _, text in fault_lab._logs().values())
