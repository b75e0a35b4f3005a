"""In Part II, a starter earns nothing, a first finished part passes a case, and each stage needs its own code."""

import ast

import pytest

from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.view.cards import VerdictCard
from tests.checks.test_climbing import verdict_with
from tests.support import judging
from tests.support.climbing import EXERCISES, STAGED, WALKED, steps

judge = judging.judge

# For each stage after the first, these replacements remove its code from the reference solution.
REMOVALS = {
    "15.1": {
        2: {"ctx.set_timer(": "("},
        3: {"ctx.save(": "dict("},
        4: {'if self.states[name] == "prepared":': 'if self.states[name] == "prepared" and ctx.now() < 100:'},
    },
    "15.3": {
        2: {"self.waiting[order_id] = message": "raise NotImplementedError"},
        3: {"continue": "return False"},
        4: {"ctx.save(sagas=self.sagas)": "pass"},
        5: {"while not may_give_up or": "while (not may_give_up and ctx.now() < deadline + 100) or"},
    },
    "16.2": {
        2: {"not self.budget.try_withdraw()": "False"},
        3: {"not self.breaker.allow(ctx.now())": "False"},
        4: {"now + self.cooldown_s": "now + max(self.cooldown_s, (self.failures - 20) / 2)"},
    },
    "17.2": {
        2: {"is_free and self.is_up_to_date(message)": "is_free"},
        3: {
            "self.term_at(index) == self.term and ": "",
            "message.term == self.term and sender in": "sender in",
        },
    },
    "18.2": {
        2: {'state["sessions"].get(request["client"], [0, None])': "0, None"},
        3: {"self.serving.pop(str(shard))": "self.serving[str(shard)]"},
    },
    "18.3": {
        2: {"self.serving[str(shard)] = state": 'self.serving[str(shard)] = {**state, "sessions": {}}'},
        3: {'if (move["number"], move["shard"]) != (number, shard)': ""},
    },
    "18.4": {
        2: {"return locks + ": "return "},
        3: {'self.recover(status["pending"], ctx)': "pass"},
    },
    "19.5": {
        2: {"await self.wait_until_past(message.timestamp, ctx)": "pass"},
        3: {
            "ctx.save(": "dict(",
            "if versions:": "if False:",
            "message.write_id not in self.timestamps": "True",
        },
    },
    "21.1": {2: {"request.cents <= 0": "False"}, 3: {"stored != wanted": "False"}},
    "21.2": {
        2: {"self.store = open_store(env)": "self.store = open_store(env); self.store.flushdb()"},
        3: {
            "self.store.eval(ACCEPT, 0, request.id, wanted)": "self.store.hget('pledges', request.id) or "
            "(self.store.hset('pledges', request.id, wanted), wanted)[1]"
        },
    },
    "21.3": {
        2: {", idempotency_key=pledge.id": ""},
        3: {"channel.confirm_delivery()": "pass"},
        4: {
            "redis.call('SADD', 'outbox', ARGV[1])": "return 1",
            "        if stored != wanted:": "        if stored == 1:\n"
            "            self.store.sadd('outbox', request.id)\n        elif stored != wanted:",
        },
        5: {"channel.basic_qos(prefetch_count=1)": "pass", ', timeout=float(env["LEASE_S"]))': ")"},
    },
    "21.4": {2: {"if approved:": "if True:"}, 3: {"        await connection.flush()\n": ""}},
    "21.5": {
        2: {
            "    if approved:": "    store.incrby('total', pledge.cents * approved)\n    if approved:",
            'sum(map(int, store.hvals("raised")))': "int(store.get('total') or 0)",
        },
        3: {"store.eval(CAMPAIGN, 0, me, int(lease_s * 1000))": "1"},
        4: {"token=token": "token=1"},
    },
}
# A learner who has written only the first part of an exercise still has the starter's version of these definitions.
STUBS = {
    "15.1": ["Participant"],
    "15.3": ["Orchestrator"],
    "16.3": ["publish", "process"],
    "18.1": ["ShardController.snapshot", "ShardController.restore", "ShardStore", "Agent", "Router"],
    "19.2": ["CausalBroadcast.on_post"],
    "19.3": ["Gateway.on_add_comment"],
    "19.5": ["Shard.on_read_at"],
    "20.3": ["ChainServer.on_chain_state", "ChainServer.on_timer"],
    "20.4": ["Cache"],
}


def source_after(exercise, stage):
    """Return the reference solution without the code of the stages after `stage`."""
    source = catalogue.solution_of(exercise)
    for later, replacements in REMOVALS[exercise.id].items():
        for old, new in replacements.items() if later > stage else ():
            assert old in source
            source = source.replace(old, new)
    return source


def definition(tree, path):
    for name in path.split("."):
        tree = next(node for node in tree.body if getattr(node, "name", "") == name)
    return tree


def test_every_stage_without_a_stored_step_has_a_removal():
    stages = {one.id: list(range(2, len(one.stages) + 1)) for one in STAGED if one not in WALKED}
    assert {name: list(removals) for name, removals in REMOVALS.items()} == stages


@pytest.mark.long
@pytest.mark.parametrize("exercise_id", REMOVALS)
def test_each_partial_answer_passes_one_more_stage_and_earns_more(exercise_id, judge):
    exercise = catalogue.find(exercise_id)
    credit = 0
    for stage in range(1, len(exercise.stages)):
        verdict = verdict_with(source_after(exercise, stage), exercise, judge)
        assert (verdict.outcome, verdict.stages_done) == (Outcome.FAIL, stage), VerdictCard(verdict).text()
        assert not judging.demands_too_early(verdict, exercise), VerdictCard(verdict).text()
        assert credit < verdict.credit < 1
        credit = verdict.credit


@pytest.mark.long
@pytest.mark.parametrize("exercise", [one for one in EXERCISES if one.id >= "15"], ids=lambda exercise: exercise.id)
def test_a_starter_earns_nothing_even_without_its_exceptions(exercise, judge):
    starter = steps(exercise)[0]
    hollow = starter.replace("raise NotImplementedError", "str")
    for source, outcome in ((starter, Outcome.NOT_STARTED), (hollow, Outcome.FAIL)):
        verdict = verdict_with(source, exercise, judge)
        assert (verdict.outcome, verdict.credit) == (outcome, 0), VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.parametrize("exercise_id", STUBS)
def test_the_first_part_passes_a_case_while_the_rest_is_stubs(exercise_id, judge):
    exercise = catalogue.find(exercise_id)
    starter, *_, answer = map(ast.parse, steps(exercise))
    for path in STUBS[exercise_id]:
        definition(answer, path).body = definition(starter, path).body
    verdict = verdict_with(ast.unparse(answer), exercise, judge)
    _, first_result = verdict.situations[0]
    assert (verdict.outcome, first_result) == (Outcome.FAIL, "passed"), VerdictCard(verdict).text()
