"""The examples in the statements of lesson 11 agree with the reference solutions."""

from tests.lessons.statement_examples.conversation import converse
from tests.lessons.statement_examples.solved_cell import reference


def test_the_second_proposer_adopts_red():
    lesson = reference("11.1", "setup", "messages", "member")
    steps = [(1, "n1", lesson.Propose("red")), (4, "n3", lesson.Propose("blue"))]
    responses, world = converse(lesson.Paxos, steps)
    assert [response.value for response in responses] == ["red", "red"]
    *_, promise = (event for event in world.trace.of_kind("send") if (event.node, event.label) == ("n2", "promise"))
    assert (promise.fields["ballot"], promise.fields["accepted"]) == ([2, "n3"], [[1, "n1"], "red"])


def test_both_writes_survive_the_leader_change(capsys):
    lesson = reference("11.2", "setup", "zab-messages", "voter", "broadcast", "no-recovery")
    lesson.change_leader(lesson.Zab)
    assert capsys.readouterr().out.endswith("n3 returns ['a', 'b']\nafter writing b, n2 returns ['a', 'b']\n")
