"""Test lesson 10's Raft: the supplied parts, their combination with a learner's parts, and request forwarding."""

from __future__ import annotations

import ast
import inspect

import pytest

from labsupport import replay
from labsupport.checkers.linearizability import linearizable
from labsupport.lessons import catalogue
from labsupport.lessons.l10_raft import figure_8, raft
from labsupport.lessons.l10_raft.forwarding import DuplicateFilter
from labsupport.lessons.l10_raft.log import Entry, Log
from labsupport.lessons.l10_raft.yours import PARTS, your_raft
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Faults, Link, Partition
from labsupport.node.messages import RequestFailed
from labsupport.sim.explore import explore
from labsupport.sim.world import World
from labsupport.workloads import Setting
from labsupport.workloads.clients import AllClients
from tests.support.judging import TESTS


def methods(code: str) -> dict[str, str]:
    """Return the method bodies of the last class in `code`, without docstrings and type annotations."""
    found = {}
    for method in ast.parse(code).body[-1].body:
        if isinstance(method, ast.FunctionDef):
            statements = method.body[ast.get_docstring(method) is not None :]
            body = [
                ast.Assign([one.target], one.value, lineno=0) if isinstance(one, ast.AnnAssign) else one
                for one in statements
            ]
            found[method.name] = "\n".join(map(ast.unparse, body))
    return found


def answers() -> dict[str, str]:
    """Return the source of each reference solution by the name of its class."""
    return {one.takes[0]: catalogue.solution_of(one) for one in catalogue.lesson("10").exercises}


@pytest.mark.parametrize("part", PARTS, ids=lambda part: part.__name__)
def test_a_supplied_part_equals_the_reference_solution(part):
    assert methods(inspect.getsource(part)) == methods(answers()[part.__name__])


def test_log_indexes_include_the_compacted_entries():
    log = Log([[3, "x"], [4, "y"]], last_included_index=10, last_included_term=2)
    assert (len(log), log[11], log[-3].term, list(log[:11])) == (12, Entry(4, "y"), 2, [Entry(3, "x")])
    log.replace_after(11, [Entry(5, "z")])
    assert [log.term_at(index) for index in (9, 10, 11, 12, 13)] == [None, 2, 3, 5, None]


@pytest.mark.parametrize(
    ("index", "expected"), [(0, "indexes start at 1"), (-1, "indexes start at 1"), (3, "its last index is 2")]
)
def test_an_index_outside_the_log_has_no_entry(index, expected):
    log = Log([[3, "x"], [4, "y"]])
    assert [log.entry_at(1), log.entry_at(2)] == [Entry(3, "x"), Entry(4, "y")]
    with pytest.raises(IndexError, match=expected):
        log.entry_at(index)


def test_only_subscripts_count_from_the_end_of_the_log():
    log = Log([[3, "x"], [4, "y"]])
    assert log.entries_after(-1) == [Entry(3, "x"), Entry(4, "y")]
    assert log[-1] == Entry(4, "y")
    assert log[-1:] == [Entry(4, "y")]


def written(*names: str) -> dict:
    """Return the globals of a notebook in which these parts are solved."""
    space: dict = {"__name__": "__main__"}
    for name in names:
        exec(answers()[name], space)
    return space


@pytest.mark.parametrize("names", [(), ("Replication",), ("Elections", "Snapshots", "Clients"), tuple(answers())])
def test_any_combination_of_parts_is_linearizable_under_faults(names):
    kind = your_raft(written(*names))
    assert kind.__doc__.count("yours") == len(names)
    clients = AllClients("lin-kv", Setting(("n1", "n2", "n3"), 3, seed=5), rate=30, time_limit_s=6, recovery_s=0)
    faults = Faults(loss=0.02, crashes_per_s=1, partitions_per_s=0.5, crash_at_save=0.01, until_s=6)
    world = World(kind, nodes=3, seed=5, clients=clients.kinds, faults=faults)
    clients.let_finish(world.run)
    assert linearizable(world.trace.history())
    assert any(node.log.last_included_index for node in world.nodes.values())


def test_an_unfinished_part_is_replaced_by_the_supplied_one():
    class Elections(raft.WithoutElections):
        def observe_term(self, term, ctx):
            raise NotImplementedError

    assert "yours" not in your_raft({"Elections": Elections}).__doc__


def test_a_part_may_derive_from_another_class_of_the_learner():
    space = written("Persistence")
    exec("class Persistence(Persistence): pass", space)
    kind = your_raft(space)
    assert "Persistence: yours" in kind.__doc__ and issubclass(kind, raft.Raft)


@pytest.mark.long
@pytest.mark.parametrize("kind, lost", [(figure_8.Hasty, True), (raft.Raft, False)], ids=["hasty", "right"])
def test_figure_8_is_found_in_a_raft_that_counts_old_entries_and_in_no_other(kind, lost):
    clients, properties = {"scribe": figure_8.Scribe}, [figure_8.SameEntries]
    found = explore(kind, nodes=3, clients=clients, properties=properties, stages=figure_8.STAGES)
    assert (found.finding is not None) == lost
    assert lost or not found.unreached


# ------------------------------------------------------------------------------------------------ forwarded requests


class EagerFirstServer(raft.Raft):
    """Makes n1 win every election that it can take part in."""

    def reset_election_timer(self, ctx):
        ctx.set_timer("election", {"n1": 0.3, "n2": 0.9, "n3": 1.5}[ctx.me])


class DuplicatingWorld(World):
    """Delivers the first forwarded request a second time, `delay_s` seconds later."""

    delay_s = 0.0
    duplicate_arrived = False
    _duplicated = False

    def _arrive(self, host, envelope):
        if envelope[3] is raft.ForwardedRequest and not self._duplicated:
            self._duplicated = True
            self._at(self.now_us + int(self.delay_s * 1e6), self._arrive_again, host, envelope)
        return super()._arrive(host, envelope)

    def _arrive_again(self, host, envelope):
        self.duplicate_arrived = host.up
        return super()._arrive(host, envelope)


class TwoWrites(Node):
    """Writes 1 and then 2 through the follower n3, and reads the key much later."""

    async def on_start(self, ctx):
        for at_s, request in [(1, raft.WriteKey("x", 1)), (4, raft.WriteKey("x", 2)), (8, raft.ReadKey("x"))]:
            await ctx.sleep(at_s - ctx.now())
            try:
                response = await ctx.rpc("n3", request)
                ctx.note("outcome", result=getattr(response, "value", "ok"))
            except RequestFailed as error:
                ctx.note("outcome", result=error.name)
            except TimeoutError:
                ctx.note("outcome", result="timeout")


@pytest.mark.parametrize(
    "delay_s, plan, leaders",
    [
        pytest.param(0.0, [], ["n1"], id="immediately"),
        pytest.param(5.0, [], ["n1"], id="after a later write"),
        pytest.param(5.0, [Crash("n3", 2.0, 0.01)], ["n1"], id="after the follower restarts"),
        pytest.param(5.0, [Crash("n1", 2.0, 0.01)], ["n1", "n1"], id="after the leader restarts and is re-elected"),
        pytest.param(5.0, [Partition([["n1"]], 2.0, 3.5)], ["n1", "n2"], id="after a leader change"),
        pytest.param(0.003, [Crash("n1", 1.0025, 0.001)], ["n1", "n1"], id="while the restarted leader is a follower"),
    ],
)
def test_a_duplicated_forwarded_request_is_executed_once_and_never_refused(delay_s, plan, leaders):
    link = Link(delay_ms=1.0, least_ms=0.0, distribution="constant")
    faults = Faults(link=link, client_link=link, plan=plan)
    world = DuplicatingWorld(EagerFirstServer, nodes=3, seed=1, clients={"ann": TwoWrites}, faults=faults)
    world.delay_s = delay_s
    world.run(until_s=9)

    assert world.duplicate_arrived
    assert [note["node"] for note in world.trace.notes("leader")] == leaders
    for node in world.nodes.values():
        assert [entry.command for entry in node.log] == [["write", "x", 1], ["write", "x", 2], ["read", "x"]]
    assert [note["result"] for note in world.trace.notes("outcome")][-2:] == ["ok", 2]
    assert [event for event in world.trace.of_kind("send") if event.label == "error"] == []


def test_the_duplicate_filter_rejects_an_id_that_it_has_forgotten():
    requests = DuplicateFilter(capacity=3)
    assert all(requests.accept(request_id) for request_id in range(10))
    assert not any(requests.accept(request_id) for request_id in range(10))
    assert len(requests.recent_ids) == 3


def test_a_leader_may_append_while_the_request_that_deposes_it_is_in_transit():
    """With this seed, the timer of a batch of reads fires just before a request that fails the consistency check."""
    answer = TESTS / "exercises" / "10.5" / "right" / "batched_reads.py"
    world = replay("10.5", answer, case="a node is compared with the rules during a random conversation", seed=775419)
    assert world.violation is None
