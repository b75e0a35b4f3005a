"""The invariants' rules, applied to generated observations. test_faults.py applies them to running systems."""

import itertools
import random
import threading
from types import SimpleNamespace

import pytest

from labsupport import Outcome
from labsupport.incidents import backend
from labsupport.incidents.invariants import base, election, pipeline, rpc, work_queue
from labsupport.incidents.invariants.base import Breach, Instability
from labsupport.incidents.job_tap import JobStep
from labsupport.incidents.scenarios.rpc import PRODUCTS
from labsupport.incidents.traffic import Burst
from labsupport.incidents.watch import Observation


@pytest.fixture(params=range(5))
def rng(request):
    return random.Random(request.param)


@pytest.mark.parametrize(
    ("rounds", "trouble", "outcome"),
    [
        ([None], "stall", Outcome.PASS),
        ([Instability, None], "", Outcome.PASS),
        ([Instability, Instability], "", Outcome.FAIL),
        ([Instability, Instability], "stall", Outcome.UNKNOWN),
        ([Instability, Instability], "load", Outcome.UNKNOWN),
        ([Instability, Instability], "slow write", Outcome.UNKNOWN),
        ([Instability, Instability], "failed sample", Outcome.UNKNOWN),
        ([Breach], "stall", Outcome.FAIL),
    ],
)
def test_instability_fails_only_if_it_recurs_on_a_calm_machine(rounds, trouble, outcome, monkeypatch):
    remaining = list(rounds)
    updated = threading.Event()

    class Scripted(base.Invariant):
        def sample(self):
            if trouble == "failed sample":
                raise TimeoutError

        def check_healthy(self, seen):
            updated.clear()
            assert updated.wait(60)
            if error := remaining.pop(0):
                raise error("The leader changed.")
            return "One scheduler led."

    stalls = SimpleNamespace(update=updated.set, elapsed_s=10, usable_s=3 if trouble == "load" else 10)
    stalls.longest_s = lambda: 3 if trouble == "stall" else 0
    monkeypatch.setattr(base, "StallMonitor", lambda *pids: stalls)
    monkeypatch.setattr(base, "POLL_INTERVAL_S", 0.001)
    monkeypatch.setattr(base, "watch_recovery", lambda system: Observation(Outcome.PASS, "It recovered."))
    traffic = SimpleNamespace(latest_burst=Burst(0, slowest_s=3 if trouble == "slow write" else 0), completions=list)
    trials = base.judge_recovery(Scripted(SimpleNamespace(scenario=None, pids=[], traffic=traffic)))
    assert [trial.outcome for trial in trials] == [Outcome.PASS, outcome]
    assert not remaining


@pytest.mark.parametrize(("usable_s", "error"), [(100, Breach), (5, TimeoutError)])
def test_late_periodic_work_is_a_breach_only_with_enough_processor_time(usable_s, error, monkeypatch):
    monkeypatch.setattr(base, "StallMonitor", lambda *pids: SimpleNamespace(elapsed_s=100, usable_s=usable_s))
    with pytest.raises(error):
        base.Invariant(SimpleNamespace(scenario=SimpleNamespace(stall_s=4), pids=[])).settle(lambda: "it lags.")


def test_any_change_of_the_leader_key_after_the_first_election_is_noticed(rng):
    vacant = [election.LeaderKey(0, 2), election.LeaderKey(0, 2, "scheduler-3", revision=2)]
    held = [election.LeaderKey(at, 2, "scheduler-1", 9, 77, rng.randint(0, 2)) for at in range(12)]
    assert election.require_tenure(vacant + held, "Then") == held
    with pytest.raises(Instability, match=r"no scheduler held.*lease 0"):
        election.require_tenure(vacant, "Then")
    for change in ({"revision": 0}, {"revision": 30}, {"lease": 0}, {"value": "scheduler-2"}):
        at = rng.randrange(1, len(held))
        with pytest.raises(Instability, match=f"and {at} s later"):
            election.require_tenure([*held[:at], held[at]._replace(**change), *held[at + 1 :]], "Then")


def test_a_long_lease_that_only_runs_down_is_not_renewed(rng):
    ttl_s = rng.uniform(20, 60)
    interval_s = rng.uniform(0.5, 10)
    times = [step / 5 for step in range(60)]
    assert not election.is_renewed([election.LeaderKey(at, 2, ttl_s=int(ttl_s - at)) for at in times])
    assert election.is_renewed([election.LeaderKey(at, 2, ttl_s=int(ttl_s - at % interval_s)) for at in times])


def observe_leader(monkeypatch, ttl_at, **methods):
    """Check a leader whose lease has `ttl_at(second)` left, with one sample per simulated second."""
    monkeypatch.setattr(election, "time", SimpleNamespace(monotonic=lambda: 0, sleep=lambda seconds: None))
    system = SimpleNamespace(
        scenario=None,
        traffic=SimpleNamespace(completions=list),
        programs={name: SimpleNamespace(name=name) for name in "ab"},
        **{"stop_programs": list, "restart_programs": list, **methods},
    )
    keys = (election.LeaderKey(at, 2, "a", 9, 77, ttl_at(at)) for at in itertools.count())
    invariant = election.OneLeader(system)
    invariant.sample = lambda: next(keys)
    return invariant.check_healthy(SimpleNamespace(samples=[next(keys)], completions=[{"by": "a"}]))


def test_a_lease_that_outlasts_the_observation_must_be_renewed(rng, monkeypatch):
    interval_s = rng.randint(15, 55)
    assert "Only a" in observe_leader(monkeypatch, lambda at: 60 - at % interval_s)
    with pytest.raises(Breach, match="did not renew"):
        observe_leader(monkeypatch, lambda at: 120 - at)


def test_the_stop_button_does_not_leave_the_standby_stopped(monkeypatch):
    def press_stop(programs):
        raise KeyboardInterrupt

    restarted = []
    with pytest.raises(KeyboardInterrupt):
        observe_leader(monkeypatch, lambda at: 2, stop_programs=press_stop, restart_programs=restarted.extend)
    assert [program.name for program in restarted] == ["b"]


def test_a_request_id_is_not_attributed_to_the_next_order(tmp_path, monkeypatch):
    monkeypatch.setenv(backend.STATE_VARIABLE, str(tmp_path))
    monkeypatch.setattr(backend, "_lookups", {})
    backend.was_handled("east/1")  # A depot may look for a duplicate after it has prepared the order.
    backend.remember("east/1")
    backend.was_handled("east/2")
    backend.prepare({"id": "order-2", "items": 0})
    assert backend.entries(tmp_path / backend.ATTEMPTS) == [["order-2", ["east/2"]]]


def test_one_wrong_entry_anywhere_in_the_ledger_is_noticed(rng):
    ledger = [{"id": f"order-{n}", "by": "a", "token": 5 + n, "highest": 4 + n} for n in range(10)]
    for rule, change in (
        (base.require_once, {"id": "order-0"}),
        (election.require_rising_tokens, {"highest": 0}),
        (lambda entries: election.require_one_worker(entries, "any value", ["a", "b"]), {"by": "b"}),
    ):
        rule(ledger)
        at = rng.randrange(1, len(ledger))
        with pytest.raises(Breach):
            rule([*ledger[:at], ledger[at] | change, *ledger[at + 1 :]])
    with pytest.raises(Breach, match="named b, but"):
        election.require_one_worker(ledger, "b", ["a", "b"])


@pytest.mark.parametrize("group", ["billing", "renamed"])
def test_both_consumers_and_no_other_stay_in_one_group(group):
    first, second = (pipeline.Member(group, name, name) for name in pipeline.CONSUMERS)
    analytics = pipeline.Member("analytics", "rdkafka", "3")
    assert pipeline.require_one_group([[], [first], [first, second, analytics]]) == group
    for samples, harm in (
        ([[first, second._replace(group="own"), analytics]], "billing-2 in `own`"),
        ([[first, second, analytics._replace(group=group)]], f"rdkafka in `{group}`"),
        ([[first, second]], "No group read"),
        ([[first._replace(id="earlier"), second], [first, second, analytics]], "billing-1 left"),
    ):
        with pytest.raises(Instability, match=harm):
            pipeline.require_one_group(samples)


def test_every_partition_must_be_committed_past_its_last_order(rng):
    positions = {f"order-{offset}": (rng.randrange(3), offset) for offset in range(10)}
    committed = {partition: offset + 1 for partition, offset in positions.values()}
    assert not pipeline.uncommitted("billing", positions, committed)
    assert "missing" in pipeline.uncommitted("billing", positions, {})
    for partition, offset in committed.items():
        assert f"order-{offset - 1}" in pipeline.uncommitted("billing", positions, committed | {partition: offset - 1})


def test_an_error_in_the_dashboards_log_is_not_a_stock_level(rng):
    refused, *shown = rng.sample(PRODUCTS, 5)
    log = "\n".join([f"10:00:01 {refused}: UNAVAILABLE", *(f"10:00:02 {name}: 31 in stock" for name in shown)])
    assert not rpc.missing_stock(shown, log)
    assert rpc.missing_stock([refused, *shown], log).endswith(f"for {refused}.")


def test_an_unsafe_retry_is_noticed_among_other_jobs(rng):
    deliver, ack = JobStep("", "deliver"), JobStep("", "ack")
    publish = JobStep("", "publish", "invoices.retry", is_persistent=True, mode="confirm")
    safe = [
        [deliver, publish, ack, deliver, ack],
        [deliver, publish, deliver, ack, publish, ack],  # The retry arrives before the first acknowledgement.
        [publish, ack],  # The record begins in the middle of a job.
        [deliver, ack, publish._replace(mode="tx")],
    ]

    def interleaved(jobs):
        turns = [number for number, steps in enumerate(jobs) for _ in steps]
        rng.shuffle(turns)
        remaining = list(map(iter, jobs))
        return [next(remaining[number])._replace(job=f"order-{number}") for number in turns]

    work_queue.require_safe_publishes(interleaved(safe))
    for steps, harm in (
        ([deliver, ack, publish], "after it had acknowledged"),
        ([deliver, publish._replace(is_persistent=False), ack], "transient"),
        ([deliver, publish._replace(mode=""), ack], "did not learn"),
    ):
        with pytest.raises(Breach, match=f"order-0.*{harm}"):
            work_queue.require_safe_publishes(interleaved([steps, *safe]))


def test_a_job_that_is_not_an_order_may_be_moved_but_not_discarded():
    work_queue.require_report({"invoices": (0, 0), "reports": (0, 1)}, unlimited_consumers=2)
    work_queue.require_report({"reports": (1, 0)}, unlimited_consumers=0)
    with pytest.raises(Breach, match="waits in `reports`"):
        work_queue.require_report({"reports": (1, 0)}, unlimited_consumers=2)
    with pytest.raises(Breach, match="no work queue"):
        work_queue.require_report({"invoices": (0, 0), "invoices.dead": (1, 0)}, unlimited_consumers=0)
    work_queue.require_no_dead_job([JobStep("sample-1", "ack"), JobStep("order-1", "refuse")])
    for step in (JobStep("sample-1", "refuse"), JobStep("sample-1", "publish", "invoices.dead")):
        with pytest.raises(Breach, match="sample-1"):
            work_queue.require_no_dead_job([step])
