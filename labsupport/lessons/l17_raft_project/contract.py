"""The contract of a `RaftNode`: its settings, the messages that it exchanges and what it promises to clients.

A `RaftNode` is a plain `Node` subclass. Other code configures it by overriding three class attributes in a subclass,
and otherwise interacts with it only through messages:

- ``state_machine`` is a class, or another factory without arguments, that creates a `StateMachine`. The default is
  `KeyValueStore`.
- ``initial_members`` lists the servers of the group's first configuration. The default, None, means all nodes:
  ``ctx.me`` and ``ctx.peers``. Several groups can therefore share one network. A node that is not in the list waits
  until a leader adds it.
- ``snapshot_threshold`` is the number of applied entries that a server may keep in its log before it must replace them
  with a snapshot. The default is 100.

A client sends a `ClientRequest` with ``ctx.rpc``, and gets a `ClientResponse`, a `NotLeader` or no response at all. An
administrator sends `AddServer` and `RemoveServer` in the same way.

Servers exchange the messages of lesson 10, with ``ctx.send`` or ``ctx.rpc``: `RequestVote`, `RequestVoteResponse`,
`AppendEntries`, `AppendEntriesResponse` and `InstallSnapshot`. They may define further messages, for example for
pre-vote. A log entry is a dictionary with the key "term". A configuration entry also has the key "members", which lists
all servers of the new configuration. All other keys are up to the implementation. The first entry has the index 1.
"""

from __future__ import annotations

import copy
import reprlib
from typing import Any, Protocol

from labsupport.errors import LearnerError

# The registry of messages holds one class per wire type, so both lessons must use the same classes.
from labsupport.lessons.l10_raft.messages import (
    AppendEntries,
    AppendEntriesResponse,
    CompareAndSet,
    InstallSnapshot,
    KeyRead,
    KeySet,
    KeyWritten,
    ReadKey,
    RequestVote,
    RequestVoteResponse,
    WriteKey,
)
from labsupport.node.messages import Error, message

__all__ = [
    "AddServer",
    "AppendEntries",
    "AppendEntriesResponse",
    "ClientRequest",
    "ClientResponse",
    "CompareAndSet",
    "InstallSnapshot",
    "KeyValueStore",
    "MembershipChanged",
    "NotLeader",
    "ReadKey",
    "RemoveServer",
    "RequestVote",
    "RequestVoteResponse",
    "StateMachine",
    "WriteKey",
    "as_client_request",
    "not_leader_response",
    "result_response",
]

# These are error codes of the Maelstrom protocol.
TEMPORARILY_UNAVAILABLE = 11
KEY_DOES_NOT_EXIST = 20
PRECONDITION_FAILED = 22


class StateMachine(Protocol):
    """The deterministic service that a Raft group replicates. Commands, results and states are JSON values.

    Any class with these three methods is a state machine. Inheriting from this protocol is optional.

    >>> from labsupport.lessons.l17_raft_project.contract import StateMachine
    >>> class Counter(StateMachine):
    ...     total = 0
    ...     def apply(self, command):
    ...         self.total += command
    ...         return self.total
    ...     def snapshot(self):
    ...         return self.total
    ...     def restore(self, state):
    ...         self.total = state
    >>> counter = Counter()
    >>> counter.apply(5)
    5
    >>> replica = Counter()
    >>> replica.restore(counter.snapshot())
    >>> replica.apply(2)
    7
    """

    def apply(self, command: Any) -> Any:
        """Execute a client's command and return its result, which later commands must not modify."""

    def snapshot(self) -> Any:
        """Return a copy of the whole state."""

    def restore(self, state: Any) -> None:
        """Replace the whole state with a copy of `state`, which `snapshot` returned on this or another server."""


class KeyValueStore:
    """The default state machine: a map whose keys are strings or integers.

    ``["read", key]`` returns the key's value, or None. ``["write", key, value]`` returns None.
    ``["cas", key, expected, value]`` writes the value only if the key has the expected one, and returns whether it did.

    >>> from labsupport.lessons.l17_raft_project.contract import KeyValueStore
    >>> store = KeyValueStore()
    >>> store.apply(["write", "x", 1])
    >>> store.apply(["cas", "x", 1, 2])
    True
    >>> store.apply(["read", "x"])
    2
    """

    def __init__(self) -> None:
        self.values: dict[Any, Any] = {}

    def apply(self, command: Any) -> Any:
        """Execute a command and return its result. The result of an invalid command is ``{"error": explanation}``."""
        match command:
            case ["read", str() | int() as key]:
                return self.values.get(key)
            case ["write", str() | int() as key, value]:
                self.values[key] = value
                return None
            case ["cas", str() | int() as key, expected, value]:
                is_expected = self.values.get(key) == expected
                if is_expected:
                    self.values[key] = value
                return is_expected
        # An exception would crash every replica, and again after each restart, because the command is in the log.
        return {"error": f"{command!r} is not a read, write or cas command with a string or integer key"}

    def snapshot(self) -> Any:
        """Return the state as a list of pairs, because a JSON object cannot have integer keys."""
        return [[key, copy.deepcopy(value)] for key, value in self.values.items()]

    def restore(self, state: Any) -> None:
        """Replace the state with one that `snapshot` returned."""
        try:
            self.values = dict(copy.deepcopy(state))
        except (TypeError, ValueError):
            raise LearnerError(
                f"KeyValueStore.restore got {reprlib.repr(state)}, which is not a snapshot.",
                cause="the server may not have saved a snapshot yet" if state is None else "",
                do="call restore only with a value that snapshot() returned",
            ) from None


# ------------------------------------------------------------------------------------------------ clients


@message
class ClientRequest:
    """A client's request to apply `command` to the replicated state machine.

    Args:
        command: The argument for `StateMachine.apply`.
        client_id: The name of the client's session, or None. Without a session, a retry may be applied again.
        sequence: The request's number within its session. A client sends one request at a time, gives each new request
            a higher number, and reuses the number for retries. The group applies a request at most once, and answers a
            retry with the original result. It never applies a request after a later one of the same session.
        read_only: The client's promise that the command changes nothing. The leader may then apply it without a log
            entry, as long as the result is linearizable.

    >>> from labsupport.lessons.l17_raft_project.contract import ClientRequest
    >>> ClientRequest(["write", "x", 1], client_id="c1", sequence=7)
    ClientRequest(command=['write', 'x', 1], client_id='c1', sequence=7, read_only=False)
    """

    command: Any
    client_id: str | None = None
    sequence: int | None = None
    read_only: bool = False


@message
class ClientResponse:
    """The response to a `ClientRequest` whose command has been applied.

    Args:
        result: The value that `StateMachine.apply` returned.

    >>> from labsupport.lessons.l17_raft_project.contract import ClientResponse
    >>> ClientResponse(result=True).result
    True
    """

    result: Any


@message
class NotLeader:
    """A server's promise that the request that it is answering has had no effect and never will.

    A server that cannot promise this, because the request's entry may still commit, does not respond.

    Args:
        leader_hint: The server that the sender believes to be the leader, or None if it knows of none.

    >>> from labsupport.lessons.l17_raft_project.contract import NotLeader
    >>> NotLeader(leader_hint="n2").leader_hint
    'n2'
    """

    leader_hint: str | None = None


# ------------------------------------------------------------------------------------------------ administrators


@message
class AddServer:
    """A request to add `server` to the group.

    The response is `MembershipChanged`, `NotLeader`, or an `Error` with code 11 if the leader cannot start a change
    yet. A request that changes nothing succeeds too, so that it can be retried.

    Args:
        server: The name of the node to add.

    >>> from labsupport.lessons.l17_raft_project.contract import AddServer
    >>> AddServer("n4")
    AddServer(server='n4')
    """

    server: str


@message
class RemoveServer:
    """A request to remove `server` from the group. The responses are those of `AddServer`.

    Args:
        server: The name of the server to remove, which may be the leader.

    >>> from labsupport.lessons.l17_raft_project.contract import RemoveServer
    >>> RemoveServer("n1")
    RemoveServer(server='n1')
    """

    server: str


@message
class MembershipChanged:
    """The response to `AddServer` or `RemoveServer`, once the requested configuration is committed.

    Args:
        members: The names of all servers in that configuration.

    >>> from labsupport.lessons.l17_raft_project.contract import MembershipChanged
    >>> MembershipChanged(["n1", "n2"]).members
    ['n1', 'n2']
    """

    members: list


# ------------------------------------------------------------------------------------------------ Maelstrom's clients


def as_client_request(request: ClientRequest | ReadKey | WriteKey | CompareAndSet) -> ClientRequest:
    """Translate a request of Maelstrom's lin-kv workload to a `ClientRequest`. Return a `ClientRequest` unchanged.

    Args:
        request: A `ReadKey`, `WriteKey`, `CompareAndSet` or `ClientRequest`. A `ReadKey` becomes a read-only request.

    Raises:
        LearnerError: `request` is not a message.

    >>> from labsupport.lessons.l17_raft_project.contract import WriteKey, as_client_request
    >>> as_client_request(WriteKey("x", 1)).command
    ['write', 'x', 1]
    """
    if isinstance(request, ReadKey):
        return ClientRequest(["read", request.key], read_only=True)
    if isinstance(request, WriteKey):
        return ClientRequest(["write", request.key, request.value])
    if isinstance(request, CompareAndSet):
        return ClientRequest(["cas", request.key, request.from_, request.to])
    if not _is_message(request):
        raise LearnerError(
            f"as_client_request got {reprlib.repr(request)}, which is not a message.",
            do="pass the message that your handler received",
        )
    return request


def result_response(request: ClientRequest | ReadKey | WriteKey | CompareAndSet, result: Any) -> Any:
    """Return the message that reports the state machine's `result` in the protocol that `request` belongs to.

    Args:
        request: The request as the client sent it, before `as_client_request` translated it.
        result: The value that `StateMachine.apply` returned for the request's command.

    Raises:
        LearnerError: `result` is a message, for example because the arguments are swapped.

    >>> from labsupport.lessons.l17_raft_project.contract import ClientRequest, ReadKey, result_response
    >>> result_response(ClientRequest(["read", "x"]), 1)
    ClientResponse(result=1)
    >>> result_response(ReadKey("x"), 1)
    KeyRead(value=1)
    """
    if _is_message(result):
        raise LearnerError(
            f"result_response got the message {result!r} as its result.",
            do="pass the request first, and then the value that the state machine returned",
        )
    if isinstance(request, ReadKey):
        return Error(KEY_DOES_NOT_EXIST, "the key does not exist") if result is None else KeyRead(result)
    if isinstance(request, WriteKey):
        return KeyWritten()
    if isinstance(request, CompareAndSet):
        return KeySet() if result is True else Error(PRECONDITION_FAILED, "the key has another value")
    return ClientResponse(result)


def not_leader_response(request: Any, leader_hint: str | None) -> Any:
    """Return `NotLeader`, or the equivalent error if `request` belongs to Maelstrom's lin-kv workload.

    Args:
        request: The request to reject, as the client or the administrator sent it.
        leader_hint: The server that is believed to be the leader, or None if none is known.

    Raises:
        LearnerError: `leader_hint` is a message, for example because the arguments are swapped.

    >>> from labsupport.lessons.l17_raft_project.contract import ClientRequest, ReadKey, not_leader_response
    >>> not_leader_response(ClientRequest(["read", "x"]), "n2")
    NotLeader(leader_hint='n2')
    >>> not_leader_response(ReadKey("x"), "n2").code
    11
    """
    if _is_message(leader_hint):
        raise LearnerError(
            f"not_leader_response got the message {leader_hint!r} as its leader_hint.",
            do="pass the request first, and then the leader's name or None",
        )
    if isinstance(request, (ReadKey, WriteKey, CompareAndSet)):
        return Error(TEMPORARILY_UNAVAILABLE, f"not the leader; the last known leader is {leader_hint}")
    return NotLeader(leader_hint)


def _is_message(value: object) -> bool:
    return hasattr(value, "wire_type")
