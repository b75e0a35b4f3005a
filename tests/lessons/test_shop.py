"""The audit of lesson 14 remembers a count of relay calls across faults, and excuses a starved machine."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from labsupport.lessons.l14_order_system import shop
from labsupport.processes import stalls


class Scheduler:
    def __init__(self, rounds):
        self.rounds = rounds

    def heard(self, event):
        return [{"event": event}] * self.rounds


def test_the_count_of_relay_calls_survives_the_restart_of_a_scheduler():
    stage = shop.Shop.__new__(shop.Shop)
    crashed, restarted, standby = Scheduler(300), Scheduler(2), Scheduler(0)
    stage._names = {crashed: "ann", standby: "bob", restarted: "ann"}
    stage.processes = {"ann": restarted, "bob": standby}
    assert stage._rounds() == 302


@pytest.mark.parametrize(
    ("poll_s", "starved_share", "outcome"), [(0.1, 0.1, "fail"), (0.1, 0.9, "unknown"), (5.0, 0.0, "unknown")]
)
def test_a_timeout_fails_an_answer_only_if_the_processes_could_run(monkeypatch, poll_s, starved_share, outcome):
    clock = Mock(return_value=0.0)
    for module in (shop, stalls):
        monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=clock))
    monkeypatch.setattr(stalls.platforms, "CpuWait", lambda pid: Mock(read_s=lambda: starved_share * clock()))

    def sleep(seconds):
        clock.return_value += poll_s

    stage = Mock(processes=dict.fromkeys(shop.SCHEDULERS, Mock(heard=lambda event: [])), sleep=sleep, _rounds=lambda: 0)
    stage.must.side_effect = RuntimeError("fail")
    stage.run.unknown.side_effect = RuntimeError("unknown")
    with pytest.raises(RuntimeError, match=outcome):
        shop.Shop.until(stage, lambda: False, "the next call to the relay")
