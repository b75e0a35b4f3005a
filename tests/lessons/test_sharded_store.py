"""The libraries of lesson 18: the supplied Raft, the deployment, the anomaly checker and the shrinking of scripts."""

import importlib
import itertools
import random
import re
import runpy

import pytest

from labsupport import History, LearnerError, Node, Operation, World
from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situations
from labsupport.lessons import catalogue
from labsupport.lessons.l17_raft_project.contract import ClientRequest, KeyValueStore
from labsupport.lessons.l18_sharded_store.anomalies import require_strict_serializability
from labsupport.lessons.l18_sharded_store.checks.controller import fewest_moves
from labsupport.lessons.l18_sharded_store.checks.migration import MigrationCheck
from labsupport.lessons.l18_sharded_store.contract import NUM_SHARDS, StoreResponse, group_of, replicas_of, shard_of
from labsupport.lessons.l18_sharded_store.deployment import Deployment, key_in
from labsupport.lessons.l18_sharded_store.failures import StoreFailed, Symptom
from labsupport.lessons.l18_sharded_store.groups import GroupClient, GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft
from tests.support.judging import TESTS, answer_files, stored_answer

ROLES = ("Controller", "Server", "Agent", "Router")
MILESTONES = catalogue.lesson("18").exercises
reference = importlib.import_module("tests.exercises.18.right.ordered_locks")


class KeyValueServer(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return KeyValueStore()


@pytest.mark.parametrize("replicas", [1, 3])
def test_the_supplied_raft_recovers_from_its_snapshot_and_log(replicas):
    store = Deployment(server=KeyValueServer, groups=["g1"], replicas=replicas)
    for number in range(25):
        store.submit("g1", ["write", number, -number])
    assert len(store.world.hosts[store.last_responder("g1")].disk["log"]) < 10
    store.crash("g1", for_s=0.1)
    assert [store.submit("g1", ["read", number]) for number in (1, 24)] == [-1, -24]


def test_a_replica_that_missed_compacted_entries_receives_the_state_machine():
    store = Deployment(server=KeyValueServer, groups=["g1"], replicas=3)
    store.crash("g1-c")
    for number in range(25):
        store.submit("g1", ["write", number, number])
    store.restart("g1-c")
    store.sleep(2.0)
    assert any(event.label == "install_snapshot" for event in store.world.trace.of_kind("deliver"))
    assert store.world["g1-c"].machine.values == {number: number for number in range(25)}


def test_the_supplied_raft_explains_that_it_has_no_sessions():
    class Client(Node):
        async def on_start(self, ctx):
            await ctx.rpc("n1", ClientRequest(["read", "x"], client_id="c1", sequence=1))

    with pytest.raises(LearnerError, match="has no client sessions"):
        World(SuppliedRaft, nodes=1, clients={"c1": Client}).run(1.0)


@pytest.mark.long
@pytest.mark.parametrize("exercise", MILESTONES, ids=lambda exercise: exercise.id)
def test_the_store_passes_on_a_raft_from_lesson_17(exercise):
    raft = importlib.import_module("tests.exercises.17.right.pre_vote_read_index").RaftNode

    class Controller(GroupMember, raft):
        def create_state_machine(self, group):
            return reference.ShardController()

    class Server(GroupMember, raft):
        def create_state_machine(self, group):
            return reference.ShardStore(group)

    classes = dict(zip(ROLES, (Controller, Server, reference.Agent, reference.Router), strict=True))
    answer = Answer.of(exercise.takes, [classes[name] for name in exercise.takes])
    verdict = run_check(exercise, answer, seed=1, interactive=True)
    assert verdict, verdict.summary


def test_fewest_moves_agrees_with_trying_every_distribution():
    generator = random.Random(1)
    for _ in range(200):
        groups = [f"g{number}" for number in range(generator.randint(1, 12))]
        owners = generator.choices([*groups[: generator.randint(1, 12)], "left", None], k=NUM_SHARDS)
        share, remainder = divmod(NUM_SHARDS, len(groups))
        kept = max(
            sum(min(owners.count(group), share + (group in larger)) for group in groups)
            for larger in itertools.combinations(groups, remainder)
        )
        assert fewest_moves(owners, groups) == NUM_SHARDS - kept


def test_every_shard_has_a_key():
    assert [shard_of(key_in(shard)) for shard in range(NUM_SHARDS)] == list(range(NUM_SHARDS))


def sequential(*transactions):
    """Return a history in which each transaction ends before the next one begins."""
    return History(
        Operation("c1", "txn", value=steps, result=steps, called=2 * index, returned=2 * index + 1)
        for index, steps in enumerate(transactions)
    )


APPEND_BOTH = [["append", "x", 1], ["append", "y", 2]]


@pytest.mark.parametrize(
    ("symptom", "transactions"),
    [
        (Symptom.DUPLICATE, [[["append", "x", 1]], [["r", "x", [1, 1]]]]),
        (Symptom.LOST, [[["append", "x", 1]], [["r", "x", []]]]),
        (Symptom.STALE, [[["append", "x", 1]], [["r", "x", []]], [["r", "x", [1]]]]),
        (Symptom.PARTIAL, [APPEND_BOTH, [["r", "x", [1]]], [["r", "y", []]]]),
        (Symptom.ANOMALY, [[["append", "x", 1]], [["append", "x", 2]], [["r", "x", [2, 1]]]]),
        (Symptom.ANOMALY, [[["r", "x", [{"never": "written"}]]]]),
    ],
)
def test_each_violation_gets_its_own_symptom(symptom, transactions):
    with pytest.raises(StoreFailed) as failure:
        require_strict_serializability(sequential(*transactions))
    assert failure.value.symptom is symptom


@pytest.mark.parametrize("results", [[], [None], [[], []], [7]])
def test_a_malformed_response_is_reported(results):
    class Router(Node):
        def on_store_request(self, message, sender, ctx):
            ctx.reply(message, StoreResponse(results))

    with pytest.raises(StoreFailed, match="malformed response"):
        Deployment(router=Router).execute(["read", "x"])


@pytest.mark.parametrize(
    ("mistake", "explanation"),
    [
        (lambda store: store.submit("g9", ["read", "x"]), "no node or group called 'g9'"),
        (lambda store: store.crash("g1", "ctl"), "no node or group called 'ctl'"),
        (lambda store: store.execute([["read", "x"]]), "is not an operation"),
        (lambda store: store.execute(), "at least one operation"),
        (lambda store: store.execute(["read", "x"], client="ann"), "no client called 'ann'"),
        (lambda store: Deployment(server=KeyValueServer, replicas=0), "replicas=0"),
        (lambda store: Deployment(server=KeyValueServer, replicas=3.0), "replicas=3.0"),
        (lambda store: Deployment(server=KeyValueServer, groups="g1"), "not a list of names"),
        (lambda store: Deployment(server=KeyValueServer, groups=["eu-west"]), "cannot be the name of a group"),
        (lambda store: Deployment(server=KeyValueServer, groups=["ctl"]), "cannot be the name of a group"),
        (lambda store: store.submit("g1-a", ["read", "x"]), "not a Raft group"),
        (lambda store: store.submit("g1", {"read", "x"}), "command cannot be serialized"),
        (lambda store: store.last_responder("g9"), "no node or group called 'g9'"),
        (lambda store: store.reconfigure("join", "g1"), "not a valid join, leave or move"),
        (lambda store: store.reconfigure("move", "x", "g1"), "not a valid join, leave or move"),
        (lambda store: store.execute(["append", "x", {1}]), "operation cannot be serialized"),
        (lambda store: store.execute(["read", "x"], router="g1"), "no router called 'g1'"),
        (lambda store: store.start(["read", "x"], routers="r1"), "not a list of routers"),
        (lambda store: store.retry(None, ["r1"]), "not a client's request"),
        (lambda store: store.wait([]), "not a call"),
        (lambda store: store.run_until(False, 1.0), "needs a function"),
        (lambda store: store.run_until(list, None), "timeout_s=None"),
        (lambda store: store.sleep(-1), "seconds=-1"),
        (lambda store: store.crash(), "No node or group was given"),
        (lambda store: store.crash(["g1", "g2"]), "each name as its own argument"),
        (lambda store: store.crash("g1", for_s="1"), "for_s='1'"),
        (lambda store: store.restart("g1", after_s=-1), "after_s=-1"),
        (lambda store: store.cut("g1"), "needs two sides"),
        (lambda store: store.disturb("g1", "g2", link=0.5, effect="are lost"), "link=0.5"),
    ],
)
def test_a_deployment_explains_a_wrong_argument(mistake, explanation):
    with pytest.raises(LearnerError, match=explanation):
        mistake(Deployment(server=KeyValueServer, router=reference.Router))


@pytest.mark.parametrize(
    ("mistake", "explanation"),
    [
        (lambda: shard_of(["read", "x"]), "not a key"),
        (lambda: group_of(None), "not a node's name"),
        (lambda: replicas_of("g1", Node()), "as its context"),
        (lambda: GroupClient(Node()), "needs a node's context"),
        (lambda: type("Server", (SuppliedRaft, GroupMember), {}), "lists GroupMember after its Raft class"),
    ],
)
def test_the_contract_explains_a_wrong_argument(mistake, explanation):
    with pytest.raises(LearnerError, match=explanation):
        mistake()


@pytest.mark.parametrize(
    ("setting", "explanation"),
    [
        ({"state_machine": KeyValueStore()}, "not a class or a function"),
        ({"state_machine": lambda self: KeyValueStore}, "cannot apply commands"),
        ({"state_machine": lambda self: None}, "cannot apply commands"),
        ({"initial_members": "n1"}, "initial_members is a string"),
        ({"snapshot_threshold": None}, "snapshot_threshold is None"),
    ],
)
def test_the_supplied_raft_explains_a_wrong_setting(setting, explanation):
    with pytest.raises(LearnerError, match=explanation):
        World(type("Server", (SuppliedRaft,), setting), nodes=1).run(0.1)


def test_a_value_that_the_script_appends_twice_is_not_blamed_on_the_store():
    store = Deployment(*(getattr(reference, role) for role in ROLES))
    store.reconfigure("join", ["g1", "g2"])
    store.execute(["append", "x", 1], ["append", "y", 1])
    store.verify()
    store.execute(["append", "x", 1])
    with pytest.raises(LearnerError, match="append a different value"):
        store.verify()


def test_a_random_failure_is_shrunk_and_replay_reproduces_it(monkeypatch):
    title = "random requests, configuration changes and faults"
    # The directed cases would reject this answer first.
    for method in situations(MigrationCheck).values():
        if method != "random_faults":
            monkeypatch.delattr(MigrationCheck, method)
    exercise = catalogue.find("18.3")
    path = TESTS / "exercises" / "18.3" / "wrong" / "data_left_behind.py"
    verdict = run_check(exercise, stored_answer(exercise, path), seed=1)
    original, shrunk = map(int, re.search(r"from (\d+) steps to (\d+)", verdict.evidence[-1]).groups())
    assert original == 42 and shrunk <= 5

    classes = runpy.run_path(str(path))
    seed = int(verdict.again.rpartition("seed=")[2].partition(",")[0])
    world = exercise.replay({name: classes[name] for name in ROLES}, title, seed)
    assert world.violation.sentence == verdict.summary
    assert world.trace[-1].label in verdict.evidence[-1]


def test_at_least_ten_wrong_answers_cite_different_reports():
    texts = [path.read_text("utf-8") for exercise in MILESTONES for path in answer_files(exercise.id)]
    reports = {line for text in texts for line in text.splitlines() if line.startswith("Reported in: https://")}
    assert len(reports) >= 10
