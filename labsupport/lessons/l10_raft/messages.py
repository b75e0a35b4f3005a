"""The messages that Raft servers exchange with each other and with clients.

The names follow figures 2 and 13 of the Raft paper. The paper's `candidateId` and `leaderId` are not fields here,
because every handler receives the sender of its message.
"""

from __future__ import annotations

from typing import Any

from labsupport.node.messages import message

# ------------------------------------------------------------------------------------------------ between servers


@message
class RequestVote:
    """A candidate's request for a vote in `term`, with the term and index of the candidate's last log entry."""

    term: int
    last_log_term: int
    last_log_index: int


@message
class RequestVoteResponse:
    """A server's response to `RequestVote`.

    Args:
        term: The current term of the responding server.
        vote_granted: Whether that server has voted for the candidate.

    >>> from labsupport import World
    >>> from labsupport.lessons.l10_raft.raft import Raft, RequestVoteResponse
    >>> class Observed(Raft):
    ...     def on_request_vote_response(self, message: RequestVoteResponse, sender, ctx):
    ...         print(message)
    ...         super().on_request_vote_response(message, sender, ctx)
    >>> World(Observed).run(until_s=2)
    RequestVoteResponse(term=1, vote_granted=True)
    RequestVoteResponse(term=1, vote_granted=True)
    """

    term: int
    vote_granted: bool


@message
class AppendEntries:
    """The leader's request to store `entries` after index `prev_log_index`. Without entries, it is a heartbeat."""

    term: int
    prev_log_index: int
    prev_log_term: int
    entries: list
    leader_commit: int


@message
class AppendEntriesResponse:
    """A follower's response to `AppendEntries` or `InstallSnapshot`.

    The paper's response has only `term` and `success`, because an RPC's caller knows which request it sent. Here,
    responses are one-way messages that can be reordered, so they carry two more fields.

    Attributes:
        match_index: The highest index that is known to match the leader's log, or None if `success` is false.
        last_log_index: After a failure, the highest index that may still match. The leader retries from there.
    """

    term: int
    success: bool
    match_index: int | None
    last_log_index: int


@message
class InstallSnapshot:
    """The leader's snapshot: the state after all entries up to and including `last_included_index`."""

    term: int
    last_included_index: int
    last_included_term: int
    state: dict


@message
class ForwardedRequest:
    """The body of a client's request, which a follower passes on to the leader of `term`."""

    term: int
    request: dict


# ------------------------------------------------------------------------------------------------ clients


@message(wire_type="read")
class ReadKey:
    """A client's request for a linearizable read. The example of `Raft` sends one.

    Args:
        key: The key to read. The response has the field `value`, which is None if the key does not exist.
    """

    key: Any


@message(wire_type="read_ok")
class KeyRead:
    value: Any


@message(wire_type="write")
class WriteKey:
    """A client's request to set `key` to `value`. The example of `Raft` sends one.

    Args:
        key: The key to create or overwrite.
        value: The new value, which must be JSON-compatible.
    """

    key: Any
    value: Any


@message(wire_type="write_ok")
class KeyWritten:
    pass


@message(wire_type="cas")
class CompareAndSet:
    """A client's request to set `key` to `to` if its current value is `from_`. The example of `Raft` sends one.

    If the value differs from `from_`, the response is error 22 (precondition failed), or error 20 if the key does not
    exist.

    Args:
        key: The key to change.
        from_: The value that the key must have.
        to: The new value.
    """

    key: Any
    from_: Any
    to: Any


@message(wire_type="cas_ok")
class KeySet:
    pass


@message
class Peek:
    """A client's request to read one server's local state, which may be stale. The example of `Raft` sends one.

    Args:
        key: The key to read. The response has the field `value`, which is None if that server does not have the key.
    """

    key: Any
