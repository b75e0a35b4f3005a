"""A card quotes the requirement that the run broke, and marks the event that broke it.

The answers are model-written.
"""

import re
import types

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.lessons.l14_order_system.checks.outbox import NO_OTHER_EXCEPTION
from labsupport.observe.record.text import START
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import once_known
from tests.checks.test_diagnoses import faulty_source
from tests.checks.test_quotations import cells_of
from tests.support import judging
from tests.support.exercise_folders import answer_path

judge = judging.judge

# Each stored wrong answer has patterns that its card must match.
CARDS = {
    "02.3/one_number_for_two_deposits-number_reused_after_giving_up": [
        "cannot distinguish it from a duplicate",
        r"Bank -> your Teller: \w+ \(ignored as a duplicate",
    ],
    "04.3/sequence_as_identity-checks_only_redeliveries": [rf'HPUB .*("order-\d+"), \1\]\}}{START}'],
    "05.3/unnamed-polls_show_unsaved_gaps": ["n1 returned the message .* after the failover n2 did not", "n1 crashes"],
    "05.3/unnamed-request_ids_restart": ["no node stored the second one", r"n2 receives copy\("],
    "06.1/unnamed-binds_forever": [
        r"`subscribe` had not returned. It was at line \d+: `channel.queue_bind.* still sending"
    ],
    "08.1/unnamed-reads_before_lock": ["delays ann's command and starts bob", f"ann -> Redis: EVAL .*{START}"],
    "09.2/waits_with_an_old_lease-one_lease_only": [f"etcd -> ann: .*lease not found.*{START}"],
    "12.1/checks_then_acts-transaction_without_watch": [rf"worker \d+ -> Redis: INCRBY total \d+{START}"],
    "14.1/unnamed-repeat_raises": ["this case tests: .* must not raise any other exception"],
}


def card_for(judge, exercise_id, source):
    exercise = catalogue.find(exercise_id)
    verdict = once_known(
        lambda: judge.verdict(exercise, Answer(exercise.takes, "source", source.encode(), "mine.py"), seed=1)
    )
    return VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.parametrize("name", CARDS)
def test_a_card_blames_the_mistake(name, judge):
    source = judging.full_source(answer_path("wrong", name))
    text = card_for(judge, name.partition("/")[0], source)
    assert [pattern for pattern in CARDS[name] if not re.search(pattern, text)] == [], text


@pytest.mark.long
def test_a_waiter_that_renews_the_holders_lock_breaks_its_expiry(judge):
    fault = {"time.sleep(": 'store.pexpire("lock", ttl_ms); time.sleep('}
    text = card_for(judge, "08.1", faulty_source(types.SimpleNamespace(exercise="08.1", fault=fault), None))
    assert "changed the time to live" in text and "this case tests: The lock must expire" in text, text


def test_the_rule_on_exceptions_is_a_quotation():
    assert any(NO_OTHER_EXCEPTION in text for text in cells_of("14_order_system.ipynb"))
