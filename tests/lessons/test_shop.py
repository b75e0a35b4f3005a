"""The audit of lesson 14 remembers a count of relay calls across faults."""

from labsupport.lessons.l14_order_system import shop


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
