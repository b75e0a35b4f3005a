"""The examples in the statements of lesson 09 agree with the reference solutions."""

from labsupport import Crash
from tests.lessons.statement_examples.conversation import converse
from tests.lessons.statement_examples.solved_cell import reference


def test_the_highest_running_node_leads():
    lesson = reference("09.1", "setup", "highest-code")
    steps = [(at_s, "n1", lesson.WhoLeads()) for at_s in (2, 5, 8)]
    responses, _ = converse(lesson.Bully, steps, [Crash("n5", 3, 3)], nodes=5)
    assert [response.node for response in responses] == ["n5", "n4", "n5"]
