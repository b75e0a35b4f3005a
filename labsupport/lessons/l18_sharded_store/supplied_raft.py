"""Adapt the Raft of lesson 10 to the contract of lesson 17, except for client sessions and membership changes."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from labsupport.errors import LearnerError
from labsupport.lessons.l10_raft.raft import Raft
from labsupport.lessons.l17_raft_project.contract import (
    ClientRequest,
    ClientResponse,
    KeyValueStore,
    NotLeader,
    StateMachine,
)
from labsupport.node.contract import Node
from labsupport.node.json_values import copied, plain


class SuppliedRaft(Node):
    """A Raft server that replicates any state machine within a fixed group. It has no client sessions.

    Attributes:
        state_machine: A factory for the state machine, which has the methods `apply`, `snapshot` and `restore`.
        initial_members: The servers of the group, or None for all nodes.
        snapshot_threshold: The number of applied entries at which the log is replaced with a snapshot.
        machine: This replica's state machine, for inspection while debugging.

    Raises:
        LearnerError: One of the first three attributes is invalid when the node starts.

    >>> from labsupport import World
    >>> from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft
    >>> world = World(SuppliedRaft, nodes=3)
    >>> world.run(2.0)
    >>> len(world.trace.notes("leader"))
    1
    """

    state_machine: Callable[[], StateMachine] = KeyValueStore
    initial_members: Sequence[str] | None = None
    snapshot_threshold = 100

    def on_start(self, ctx: Any) -> None:
        _require_settings(self)
        members = self.initial_members or (ctx.me, *ctx.peers)
        self.machine = self.state_machine()
        if isinstance(self.machine, type) or not hasattr(self.machine, "apply"):
            raise LearnerError(
                f"The state machine of {ctx.me} is {self.machine!r}, which cannot apply commands.",
                do="make create_state_machine or state_machine return an instance, as in `return KeyValueStore()`",
            )
        self._group_ctx = _GroupContext(ctx, members)
        raft_class = _Replica if len(members) > 1 else _OnlyReplica
        self._raft = raft_class(self.machine, self.snapshot_threshold)
        self._raft.on_start(self._group_ctx)

    def on_client_request(self, message: ClientRequest, sender: str, ctx: Any) -> None:
        if message.client_id is not None:
            raise LearnerError(
                f"{sender} sent a ClientRequest with a client_id, but SuppliedRaft has no client sessions.",
                do="leave client_id out, and keep sessions in your state machine, where they can move with a shard",
            )
        if self._raft.role == "leader":
            self._raft.handle_client_request(message, message.command, self._group_ctx)
        else:
            # Without sessions, NotLeader refers only to this delivery. An earlier duplicate may still commit.
            ctx.reply(message, NotLeader(self._raft.leader_id))

    def on_timer(self, name: str, ctx: Any) -> None:
        self._raft.on_timer(name, self._group_ctx)

    def on_request_vote(self, message: Any, sender: str, ctx: Any) -> None:
        self._raft.on_request_vote(message, sender, self._group_ctx)

    def on_request_vote_response(self, message: Any, sender: str, ctx: Any) -> None:
        self._raft.on_request_vote_response(message, sender, self._group_ctx)

    def on_append_entries(self, message: Any, sender: str, ctx: Any) -> None:
        self._raft.on_append_entries(message, sender, self._group_ctx)

    def on_append_entries_response(self, message: Any, sender: str, ctx: Any) -> None:
        self._raft.on_append_entries_response(message, sender, self._group_ctx)

    def on_install_snapshot(self, message: Any, sender: str, ctx: Any) -> None:
        self._raft.on_install_snapshot(message, sender, self._group_ctx)


def _require_settings(server: SuppliedRaft) -> None:
    name = type(server).__name__
    if not callable(server.state_machine):
        raise LearnerError(
            f"{name}.state_machine is not a class or a function.",
            cause="each replica needs its own instance, and a new one after every restart",
            do="assign the class itself, as in `state_machine = KeyValueStore`",
        )
    if isinstance(server.initial_members, str):
        raise LearnerError(f"{name}.initial_members is a string.", do='assign a list of names, such as ["n1"], or None')
    if not isinstance(server.snapshot_threshold, (int, float)) or server.snapshot_threshold < 1:
        raise LearnerError(
            f"{name}.snapshot_threshold is {server.snapshot_threshold!r}.", do="assign a number of at least 1"
        )


class _GroupContext:
    """A view of a node's context in which the only peers are the other members of its group."""

    def __init__(self, ctx: Any, members: Sequence[str]) -> None:
        self._ctx = ctx
        self.peers = tuple(member for member in members if member != ctx.me)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._ctx, name)

    def note(self, what: str, **facts: Any) -> None:
        """Record a change of leader. A note for every applied entry would crowd the trace."""
        if what == "leader":
            self._ctx.note(what, **facts)


class _Replica(Raft):
    """Lesson 10's Raft, with `machine` in place of its built-in key-value store."""

    def __init__(self, machine: StateMachine, snapshot_threshold: int) -> None:
        self.machine = machine
        self.SNAPSHOT_THRESHOLD = snapshot_threshold

    @property
    def state(self) -> dict[str, Any]:
        return {"machine": plain(self.machine.snapshot(), "The result of your snapshot method")}

    @state.setter
    def state(self, state: dict[str, Any]) -> None:
        # The base class assigns an empty dictionary at startup if there is no snapshot yet.
        if state:
            self.machine.restore(copied(state["machine"]))

    def apply_command(self, command: Any) -> ClientResponse:
        # The state machine gets a copy, so that it cannot modify the log by keeping a part of the command.
        return ClientResponse(self.machine.apply(copied(command)))


class _OnlyReplica(_Replica):
    """The server of a group with one member. It is a majority by itself, so it needs no elections or heartbeats."""

    def on_start(self, ctx: Any) -> None:
        super().on_start(ctx)
        ctx.cancel_timer("election")
        self.role = "leader"
        self._commit_log(ctx)

    def handle_client_request(self, request: Any, command: Any, ctx: Any) -> None:
        if request.read_only:
            ctx.reply(request, self.apply_command(command))
        else:
            super().handle_client_request(request, command, ctx)
            self._commit_log(ctx)

    def _commit_log(self, ctx: Any) -> None:
        self.commit_index = self.log.last_index
        self.apply_committed_entries(ctx)
