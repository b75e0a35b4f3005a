"""The examples in the statements of lesson 10 agree with the reference solutions."""

from unittest import mock

import pytest

from labsupport.lessons.l10_raft.raft import AppendEntries, Entry, Log, RequestVote, RequestVoteResponse
from tests.lessons.statement_examples.solved_cell import reference


@pytest.fixture
def ctx():
    disk = {}
    return mock.Mock(me="n1", peers=["n2", "n3"], save=disk.update, load=disk.get)


def started(part, name, ctx):
    server = getattr(reference(f"10.{part}"), name)()
    server.on_start(ctx)
    return server


def vote(server, candidate, term, ctx):
    server.on_request_vote(RequestVote(term=term, last_log_term=0, last_log_index=0), candidate, ctx)
    return ctx.send.call_args.args[1]


def test_a_server_has_one_vote_per_term(ctx):
    server = started(1, "Elections", ctx)
    server.current_term = 1
    for candidate, term, granted in [("n2", 2, True), ("n3", 2, False), ("n3", 3, True)]:
        assert vote(server, candidate, term, ctx) == RequestVoteResponse(term, granted)


def test_the_followers_log_is_repaired(ctx):
    server = started(2, "Replication", ctx)
    first = AppendEntries(term=2, prev_log_index=0, prev_log_term=0, entries=[Entry(1), Entry(2)], leader_commit=0)
    assert server.handle_append_entries(first, ctx) == 2
    rows = []
    for index, term, count in [(2, 3, 1), (1, 1, 0), (1, 1, 2)]:
        request = AppendEntries(
            term=3, prev_log_index=index, prev_log_term=term, entries=[Entry(3)] * count, leader_commit=3
        )
        result = server.handle_append_entries(request, ctx)
        rows.append((result, [entry.term for entry in server.log], server.commit_index))
    assert rows == [(None, [1, 2], 0), (1, [1, 2], 1), (3, [1, 3, 3], 3)]


def test_a_vote_survives_a_restart(ctx):
    started(3, "Persistence", ctx).set_term_and_vote(5, "n2", ctx)
    server = started(3, "Persistence", ctx)
    assert (server.current_term, server.voted_for) == (5, "n2")
    assert vote(server, "n3", 5, ctx) == RequestVoteResponse(5, False)


def test_a_snapshot_survives_a_restart(ctx):
    server = started(4, "Snapshots", ctx)
    server.log = Log([Entry(1)] * 30)
    server.state = {"x": 3, "y": 7}
    server.last_applied = 25
    server.take_snapshot(ctx)
    server = started(4, "Snapshots", ctx)
    assert server.state == {"x": 3, "y": 7}
    assert (server.last_applied, len(list(server.log)), server.log.last_index) == (25, 5, 30)


def test_only_ann_gets_a_reply(ctx):
    server = started(5, "Clients", ctx)
    server.current_term = 2
    server.become_leader(ctx)
    server.handle_client_request("ann", ["write", "x", 1], ctx)
    server.handle_client_request("bob", ["read", "x"], ctx)
    server.handle_applied_entry(1, 2, "written", ctx)
    server.handle_applied_entry(2, 3, "another result", ctx)
    ctx.reply.assert_called_once_with("ann", "written")
