"""Test that Raft, Paxos and ZAB classes still work with the names of release 998f4f2, alone or mixed with new names."""

from __future__ import annotations

import inspect
import json
import pathlib

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check
from labsupport.lessons import catalogue
from labsupport.lessons.l10_raft import compat, raft
from labsupport.lessons.l10_raft.yours import your_raft
from labsupport.lessons.l11_paxos_zab.nodes import Member, QuorumNode
from labsupport.node.contract import Node
from labsupport.node.faults import Crash, Faults
from labsupport.node.image import Image
from labsupport.node.verdict import Outcome
from labsupport.sim.world import World
from tests.releases.stored import files_of

ROOT = pathlib.Path(__file__).resolve().parents[2]
RELEASED = files_of("998f4f2")
CURRENT = ROOT / "solutions"
ATTRIBUTES = {
    "term": "current_term",
    "vote": "voted_for",
    "leader": "leader_id",
    "commit": "commit_index",
    "applied": "last_applied",
    "match": "match_index",
    "HEARTBEAT_S": "HEARTBEAT_INTERVAL_S",
    "PATIENCE_S": "ELECTION_TIMEOUT_S",
    "LONGEST": "MAX_ENTRIES_PER_MESSAGE",
    "COMPACT_AFTER": "SNAPSHOT_THRESHOLD",
}
OLD_NAMES = [*ATTRIBUTES, "start", "next", *(old.name for old, _ in compat.OldRaftNames._renamed_methods)]


def cells(notebook: pathlib.Path, *cell_ids: str) -> str:
    """Return the source of some cells of a notebook."""
    sources = {cell["id"]: "".join(cell["source"]) for cell in json.loads(notebook.read_text("utf-8"))["cells"]}
    return "\n".join(sources[cell_id] for cell_id in cell_ids) + "\n"


def assert_passes(exercise_id: str, source: str) -> None:
    exercise = catalogue.find(exercise_id)
    verdict = run_check(exercise, Answer(exercise.takes, "source", source.encode()), seed=1, interactive=True)
    assert verdict.outcome is Outcome.PASS, verdict.summary


class Writer(Node):
    """Writes 30 values, which is enough to trigger a snapshot."""

    async def on_start(self, ctx):
        for value in range(30):
            await ctx.sleep(2 if value == 0 else 0.01)
            await ctx.rpc("n1", raft.WriteKey("x", value))


def run_cluster(server_class: type) -> World:
    """Run three servers through an election, 30 writes and a restart, and assert that they agree."""
    faults = Faults(plan=[Crash("n2", at_s=5)])
    world = World(server_class, nodes=3, seed=1, clients={"ann": Writer}, faults=faults)
    world.run(until_s=8)
    assert all(node.log.last_index == 30 for node in world.nodes.values())
    assert world.nodes["n1"].state == {"x": 29}
    return world


def leader_of(world: World) -> raft.Server:
    return next(node for node in world.nodes.values() if node.role == "leader")


# ------------------------------------------------------------------------------------------------ messages and the log


@pytest.mark.parametrize(
    "message_class, fields, expected",
    [
        (raft.RequestVote, {"term": 3, "last_term": 2, "length": 7}, raft.RequestVote(3, 2, last_log_index=7)),
        (raft.Vote, {"term": 3, "granted": True}, raft.RequestVoteResponse(3, vote_granted=True)),
        (
            raft.AppendEntries,
            {"term": 3, "prev": 7, "prev_term": 2, "entries": [], "commit": 5},
            raft.AppendEntries(term=3, prev_log_index=7, prev_log_term=2, entries=[], leader_commit=5),
        ),
        (raft.Appended, {"term": 3, "match": 0, "length": 7}, raft.AppendEntriesResponse(3, True, 0, 7)),
        (raft.Appended, {"term": 3, "match": None, "length": 7}, raft.AppendEntriesResponse(3, False, None, 7)),
        (
            raft.InstallSnapshot,
            {"term": 3, "count": 7, "last_term": 2, "state": {}},
            raft.InstallSnapshot(term=3, last_included_index=7, last_included_term=2, state={}),
        ),
    ],
)
def test_a_message_can_be_built_and_read_with_its_old_fields(message_class, fields, expected):
    assert message_class(**fields) == expected
    assert message_class(*fields.values()) == expected
    assert isinstance(expected, message_class)
    assert {name: getattr(expected, name) for name in fields} == fields


def test_the_log_accepts_its_old_names():
    log = raft.Log([[3, "x"]], start=10, last_term=2)
    assert (log.start, log.last_term, log.term_at(count=11)) == (10, 2, 3)
    log.start = 20
    assert log.last_index == 21


# ------------------------------------------------------------------------------------------------ attributes


@pytest.mark.parametrize("old, new", ATTRIBUTES.items())
def test_an_old_attribute_is_the_same_variable_as_the_new_one(old, new):
    server = raft.Raft()
    setattr(server, old, 1)
    assert getattr(server, new) == 1
    setattr(server, new, 2)
    assert getattr(server, old) == 2


def test_next_is_a_live_view_that_is_lower_by_one_than_next_index():
    server = raft.Raft()
    server.next = {"n2": 0, "n3": 4}
    server.next["n2"] += 2
    assert server.next_index == {"n2": 3, "n3": 5}
    assert server.next == {"n2": 2, "n3": 4}


def test_a_subclass_can_override_a_constant_under_its_old_name():
    class Slow(raft.Raft):
        PATIENCE_S = (5, 6)

    assert Slow.ELECTION_TIMEOUT_S == Slow.PATIENCE_S == (5, 6)
    assert raft.Raft.PATIENCE_S == (0.4, 0.8)


def test_an_old_class_may_have_its_own_property_with_a_new_name():
    class Server(raft.Raft):
        @property
        def current_term(self):
            return self.term

    run_cluster(Server)


def test_the_disk_keys_are_unchanged():
    assert set(run_cluster(raft.Raft).hosts["n1"].disk) == {"term", "vote", "log", "snapshot"}


# ------------------------------------------------------------------------------------------------ methods


@pytest.mark.parametrize("old, new", compat.OldRaftNames._renamed_methods, ids=lambda signature: signature.name)
def test_an_override_of_either_name_is_reached_through_both_names_and_through_super(old, new):
    assert tuple(inspect.signature(getattr(raft.Raft, new.name)).parameters)[1:] == new.parameters
    for defined in (old, new):
        for called in (old, new):
            source = f"""
class Parent(Raft):
    def {defined.name}(self, {", ".join(defined.parameters)}):
        return ["parent", {", ".join(defined.parameters)}]

class Child(Parent):
    def {called.name}(self, {", ".join(called.parameters)}):
        return ["child", *super().{defined.name}({", ".join(called.parameters)})]

class Sibling(Parent):
    def {defined.name}(self, {", ".join(defined.parameters)}):
        return ["child", *super().{called.name}({", ".join(defined.parameters)})]
"""
            space = {"__name__": "__main__", "Raft": raft.Raft}
            exec(source, space)
            # The simulator and the checks run a copy of the class, so the aliases must survive copying.
            for server in (space["Child"](), Image(space["Child"]).load()(), space["Sibling"]()):
                for signature in (old, new):
                    keywords = {name: position for position, name in enumerate(signature.parameters)}
                    assert getattr(server, signature.name)(**keywords) == ["child", "parent", *keywords.values()]


def test_a_class_that_mixes_old_and_new_names_passes_the_check():
    assert_passes(
        "10.1",
        """
from labsupport.lessons.l10_raft.raft import Vote, WithoutElections

class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.term:
            self.role = "follower"
            self.change_term(term=term, vote=None, ctx=ctx)

    def campaign(self, ctx):
        self.role = "candidate"
        self.voters = {ctx.me}
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.ask_for_votes(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        granted = message.term == self.term and self.voted_for in (None, sender) and self.may_lead(message)
        if granted:
            self.vote = sender
            ctx.save(term=self.current_term, vote=self.voted_for)
            self.reset_election_timer(ctx)
        ctx.send(sender, Vote(self.term, granted=granted))

    def on_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.vote_granted and message.term == self.term and self.role == "candidate":
            self.voters.add(sender)
            if len(self.voters) > (len(ctx.peers) + 1) / 2:
                self.lead(ctx)
""",
    )


@pytest.mark.parametrize("old_parts", ["12345", "135", "24"])
def test_released_and_current_solutions_combine_into_one_server(old_parts):
    space = {"__name__": "__main__"}
    for part in "12345":
        exec(cells((RELEASED if part in old_parts else CURRENT) / "10_raft.ipynb", f"x-10-{part}"), space)
    server_class = your_raft(space)
    assert server_class.__doc__.count("yours") == 5
    run_cluster(server_class)


@pytest.mark.parametrize("part", "12345")
def test_a_current_answer_can_use_every_old_name_for_a_variable_a_constant_or_a_helper(part):
    solution = cells(CURRENT / "10_raft.ipynb", f"x-10-{part}")
    (class_name,) = catalogue.find(f"10.{part}").takes

    def defined(extra: str) -> type:
        space = {"__name__": "__main__"}
        exec(solution + extra, space)
        return space[class_name]

    server = defined("")()
    assert [name for name in OLD_NAMES if hasattr(server, name)] == []
    for name in OLD_NAMES:
        setattr(server, name, name)
    assert vars(server) == {name: name for name in OLD_NAMES}
    for template in ("    {0} = {0!r}\n", "    def {0}(self, *args): return {0!r}\n"):
        leader = leader_of(run_cluster(defined("".join(map(template.format, OLD_NAMES)))))
        values = [getattr(leader, name) for name in OLD_NAMES]
        assert [value() if callable(value) else value for value in values] == OLD_NAMES


def test_the_supplied_code_does_not_call_a_helper_of_an_old_answer_through_super():
    space = {"__name__": "__main__"}
    source = cells(RELEASED / "10_raft.ipynb", "x-10-5").replace("self.waiting = {}", "self.load_state()")
    exec(source + "    def load_state(self): self.waiting = {}", space)
    run_cluster(space["Clients"])


def test_a_helper_of_an_old_class_may_have_a_new_name():
    class Server(raft.Raft):
        def may_lead(self, message):
            return self.is_up_to_date(message.last_term, message.length)

        def is_up_to_date(self, last_term, length):
            return (last_term, length) >= (self.log.term_at(len(self.log)), len(self.log))

        def restore(self, ctx):
            self.load_state(*ctx.load("snapshot", [0, 0, {}]))

        def load_state(self, count, last_term, state):
            self.log = raft.Log(self.log, count, last_term)
            self.state = state
            self.commit = self.applied = count

        def on_vote(self, message, sender, ctx):
            if message.granted and self.role == "candidate":
                self.become_leader(ctx)

        def become_leader(self, ctx):
            self.lead(ctx)

    run_cluster(Server)


@pytest.mark.parametrize("old, new", compat.OldRaftNames._renamed_methods, ids=lambda signature: signature.name)
def test_a_lone_method_that_calls_its_other_name_reaches_the_inherited_method(old, new):
    for defined, called in ((old, new), (new, old)):
        source = f"""
class Parent(Raft):
    def {called.name}(self, *args):
        return ["parent"]

class Child(Parent):
    def {defined.name}(self, *args):
        return ["child", *self.{called.name}(*args)]
"""
        space = {"__name__": "__main__", "Raft": raft.Raft}
        exec(source, space)
        assert getattr(Image(space["Child"]).load()(), defined.name)() == ["child", "parent"]


def test_a_cluster_runs_with_a_lone_helper_that_has_a_new_name():
    class Wrapping(raft.Raft):
        def become_leader(self, ctx):
            self.lead(ctx)

    class WithOtherParameters(raft.Raft):
        def become_leader(self, reason, ctx):
            self.lead(ctx)

    run_cluster(Wrapping)
    run_cluster(WithOtherParameters)


def test_a_helper_of_a_new_class_may_have_an_old_name():
    class Server(raft.Raft):
        def take_snapshot(self, ctx):
            self.compact(self.last_applied)
            super().take_snapshot(ctx)

        def load_snapshot(self, ctx):
            super().load_snapshot(ctx)

        def compact(self, index):
            self.compacted_at = index

    assert leader_of(run_cluster(Server)).compacted_at == 20


def test_old_methods_may_come_from_a_mixin_or_be_attached_later():
    class Mixin:
        def lead(self, ctx):
            self.was_elected = True
            super().lead(ctx)

    class Server(Mixin, raft.Raft):
        pass

    def count_copies(self, ctx):
        self.has_counted = True
        raft.Raft.count_copies(self, ctx)

    Server.count_copies = count_copies
    leader = leader_of(run_cluster(Server))
    assert leader.was_elected and leader.has_counted


# ------------------------------------------------------------------------------------------------ lesson 11


@pytest.mark.parametrize(
    "exercise_id, given_cells",
    [("11.1", ["messages", "member"]), ("11.2", ["zab-messages", "voter", "broadcast"])],
)
def test_a_released_solution_passes_on_the_base_classes_of_the_current_notebook(exercise_id, given_cells):
    given = cells(CURRENT / "11_paxos_zab.ipynb", *given_cells)
    solution = cells(RELEASED / "11_paxos_zab.ipynb", f"x-{exercise_id.replace('.', '-')}")
    assert_passes(exercise_id, f"from labsupport import message\n{given}{solution}")


def test_a_zab_class_with_the_new_names_can_use_an_old_name_for_its_own_variable():
    class Zab(QuorumNode):
        def on_start(self, ctx):
            self.current_epoch = 1
            self.epoch = 2

    node = Zab()
    node.on_start(None)
    assert (node.current_epoch, node.epoch) == (1, 2)


@pytest.mark.parametrize(
    "base, old, new",
    [
        (Member, "everybody", "broadcast"),
        (Member, "answer", "reply_to_clients"),
        (QuorumNode, "majority", "call_quorum"),
    ],
)
def test_an_old_method_of_lesson_11_is_an_override_unless_it_is_a_helper(base, old, new):
    source = f"""
class Overriding(Base):
    def {old}(self, value, ctx): return "overridden"

class Wrapping(Base):
    def {old}(self, value, ctx): return self.{new}(value, ctx)

class Unrelated(Base):
    def {old}(self, ctx): return 2
"""
    space = {"__name__": "__main__", "Base": base}
    exec(source, space)
    assert getattr(Image(space["Overriding"]).load()(), new)(1, ctx=None) == "overridden"
    assert getattr(space["Wrapping"], new) is getattr(space["Unrelated"], new) is getattr(base, new)


def test_a_zab_class_can_mix_old_and_new_attributes():
    class Zab(QuorumNode):
        def on_start(self, ctx):
            self.promised = self.current_epoch = 3

    node = Zab()
    node.on_start(None)
    assert node.accepted_epoch == 3


def test_a_subclass_of_a_current_zab_answer_does_not_turn_its_variables_into_old_names():
    class Zab(QuorumNode):
        def on_lead(self, message, sender, ctx):
            self.current_epoch = 1
            self.epoch = 2

    class Logging(Zab):
        def on_new_epoch(self, message, sender, ctx):
            print(message.epoch)

    node = Logging()
    node.on_lead(None, "election", None)
    assert (node.current_epoch, node.epoch) == (1, 2)
