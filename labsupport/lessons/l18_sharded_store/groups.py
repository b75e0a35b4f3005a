"""Run several Raft groups in one network, and send commands to them. Any Raft with lesson 17's contract will do."""

from __future__ import annotations

import functools
from typing import Any

from labsupport.errors import LearnerError
from labsupport.lessons.l17_raft_project.contract import ClientRequest, StateMachine
from labsupport.lessons.l18_sharded_store.contract import group_of, replicas_of
from labsupport.node.contract import Node

RPC_TIMEOUT_S = 0.25
ELECTION_PAUSE_S = 0.05
SNAPSHOT_THRESHOLD = 10


class GroupMember(Node):
    """A mixin that makes a Raft server a replica of the group that its name indicates.

    List it before the Raft class, and override `create_state_machine`. It sets the three attributes of lesson 17's
    contract before the Raft class's `on_start` runs. Snapshots are frequent, so that short tests exercise them.

    Raises:
        LearnerError: A subclass lists this class after its Raft class.

    >>> from labsupport.lessons.l17_raft_project.contract import KeyValueStore
    >>> from labsupport.lessons.l18_sharded_store.deployment import Deployment
    >>> from labsupport.lessons.l18_sharded_store.groups import GroupMember
    >>> from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft
    >>> class Server(GroupMember, SuppliedRaft):
    ...     def create_state_machine(self, group):
    ...         return KeyValueStore()
    >>> store = Deployment(server=Server, replicas=3)
    >>> store.submit("g1", ["write", "x", 1])
    >>> store.submit("g1", ["read", "x"]), store.submit("g2", ["read", "x"])
    (1, None)
    """

    snapshot_threshold = SNAPSHOT_THRESHOLD

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        # In the wrong order, the Raft class would ignore the settings, and all nodes would silently form one group.
        rafts = [
            base for base in cls.__mro__ if hasattr(base, "on_client_request") and not issubclass(base, GroupMember)
        ]
        if rafts and cls.__mro__.index(rafts[-1]) < cls.__mro__.index(GroupMember):
            raise LearnerError(
                f"{cls.__name__} lists GroupMember after its Raft class, so it would not join its group.",
                do=f"write `class {cls.__name__}(GroupMember, {rafts[0].__name__}):`",
            )

    def on_start(self, ctx: Any) -> Any:
        group = group_of(ctx.me)
        self.initial_members = replicas_of(group, ctx)
        self.state_machine = functools.partial(self.create_state_machine, group)
        return super().on_start(ctx)

    def create_state_machine(self, group: str) -> StateMachine:
        """Return a new, empty state machine for a replica of `group`."""
        raise NotImplementedError("write create_state_machine")


class GroupClient:
    """A node's client for all Raft groups. It finds and remembers each group's leader.

    Args:
        ctx: The context of the node that uses the client. Several coroutines of that node can share one client.

    Raises:
        LearnerError: `ctx` is not a context.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l18_sharded_store.groups import GroupClient
    >>> from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft
    >>> class Reader(Node):
    ...     async def on_start(self, ctx):
    ...         self.value = await GroupClient(ctx).submit("g1", ["cas", "x", None, 1])
    >>> world = World({"g1-a": SuppliedRaft}, clients={"c1": Reader})
    >>> world.run(1.0)
    >>> world["c1"].value
    True
    """

    def __init__(self, ctx: Any) -> None:
        if not hasattr(ctx, "rpc"):
            raise LearnerError(
                f"GroupClient needs a node's context, but it got an object of type {type(ctx).__name__}.",
                do="write GroupClient(ctx) in on_start",
            )
        self._ctx = ctx
        self._leaders: dict[str, str] = {}

    async def submit(self, group: str, command: Any, *, read_only: bool = False) -> Any:
        """Have `group` apply `command` to its state machine, and return the result.

        The request has no Raft session. The network can duplicate it, and this method tries several replicas, so the
        command may be applied more than once, even long after the call has ended.

        Args:
            group: The name of the group.
            command: The argument for the state machine's `apply`, a JSON value.
            read_only: A promise that the command changes nothing, so that it needs no log entry.

        Raises:
            TimeoutError: No replica returned a result. The command may have been applied, or may still be applied.
            LearnerError: There is no such group.
        """
        replicas = replicas_of(group, self._ctx)
        if not replicas:
            raise LearnerError(
                f"{self._ctx.me} submitted a command to {group!r}, but there is no group with that name.",
                cause="in configuration 0, the owner of every shard is None" if group is None else "",
                do="pass CONTROLLER or the name of a group from a configuration",
            )
        replica = self._leaders.get(group, replicas[0])
        for _ in replicas:
            hint = None
            try:
                response = await self._ctx.rpc(replica, ClientRequest(command, read_only=read_only), RPC_TIMEOUT_S)
            except TimeoutError:
                pass
            else:
                if response.wire_type == "client_response":
                    self._leaders[group] = replica
                    return response.result
                hint = response.leader_hint
                if hint is None:
                    await self._ctx.sleep(ELECTION_PAUSE_S)
            following = replicas[(replicas.index(replica) + 1) % len(replicas)]
            replica = hint if hint in replicas else following
            self._leaders[group] = replica
        raise TimeoutError(f"no replica of {group} returned a result")
