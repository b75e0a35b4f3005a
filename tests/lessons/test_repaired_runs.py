"""The run in which a naive protocol fails gives the promised result with the reference solution."""

from labsupport import Demo, Error, Faults, Node, Partition, World, linearizable, message
from labsupport.lessons.l20_replication import contract
from tests.lessons.demos import sent
from tests.lessons.test_copied_protocols import run_cells

BASICS = {value.__name__: value for value in (Error, Faults, Node, Partition, World, message)}


def repeated(lesson, cell_ids, function, *classes):
    """Run the cells, call `function` with the named classes as the text suggests, and return that call's `Demo`."""
    demos = []

    def recorded(*arguments, **options):
        demos.append(Demo(*arguments, **options))
        return demos[-1]

    names = run_cells(lesson, *cell_ids, Demo=Demo, **{**vars(contract), **BASICS})
    getattr(names, function).__globals__["Demo"] = recorded
    getattr(names, function)(*(getattr(names, name) for name in classes))
    return demos[-1]


def test_the_question_is_delivered_first():
    demo = repeated(
        "19", ["broadcast-messages", "naive-broadcast-code", "x-19-2"], "chat_over_slow_link", "CausalBroadcast"
    )
    at_n3 = [one.fields["text"] for one in demo.world.packets.values() if (one.sender, one.type) == ("n3", "deliver")]
    assert at_n3 == ["question", "answer"]


def test_the_comment_does_not_disappear():
    demo = repeated("19", ["session-messages", "naive-gateway-code", "x-19-3"], "read_at_two_replicas", "Gateway")
    assert [comments for comments, _ in sent(demo, "comment_list")] == [["Noon?", "Yes"]] * 2


def test_the_transfer_is_reported_as_in_flight():
    demo = repeated("19", ["snapshot-messages", "naive-snapshot-code", "x-19-4"], "snapshot_during_transfer", "Branch")
    assert ("busy", 1000, {"west": [20]}) in sent(demo, "report")


def test_the_backup_replaces_the_restarted_primary():
    demo = repeated(
        "20", ["naive-views-code", "naive-views-restart-code", "x-20-1"], "restart_the_primary", "ViewService"
    )
    assert sent(demo, "view")[-1][:2] == (3, "n2")


def test_the_deposed_primary_does_not_answer():
    demo = repeated("20", ["naive-store", "naive-deposed", "x-20-2"], "read_from_deposed_primary", "StoreServer")
    assert sent(demo, "command_result") == [(1, "a"), (2, "ab")]


def test_the_tail_has_every_append():
    demo = repeated(
        "20", ["naive-chain-code", "naive-chain-crash-code", "x-20-3"], "crash_the_middle_server", "ChainServer"
    )
    assert sent(demo, "command_result")[-1] == (1, "abc")


def test_the_cache_returns_no_old_value_after_the_append():
    demo = repeated(
        "20", ["naive-lease-code", "naive-lease-late-code", "x-20-4"], "delay_the_first_fill", "Origin", "Cache"
    )
    values = [value for _, value in sent(demo, "command_result")]
    assert len(values) == 3
    assert "" not in values[values.index("b") :]


def test_bob_reads_the_second_write():
    names = run_cells("07", "messages", "clients", "voter", "x-07-2", **BASICS)
    history = names.run_partition_scenario(names.Register)
    assert [operation.result for operation in history if operation.kind == "read"] == [1, 2]
    assert linearizable(history)


def test_every_node_receives_the_value_of_the_partition():
    names = run_cells("01", "broadcast-messages", "teller", "gossip", "x-01-3", **BASICS)
    partition = Partition([["n1", "n2"]], at_s=0.8, for_s=0.5)
    world = names.run_broadcast(names.Broadcaster, faults=Faults(plan=[partition]))
    assert [20 in note["values"] for note in world.trace.notes("read")] == [True] * 4
