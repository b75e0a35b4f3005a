"""The contract of the sharded store: its shards, the names of its nodes and the messages of its clients.

The replicas of the group "g1" are called "g1-a", "g1-b" and so on, and its agent is "g1-agent". The controller is the
group "ctl", which has no agent. The routers are "r1" and "r2".
"""

from __future__ import annotations

import zlib
from typing import Any

from labsupport.errors import LearnerError
from labsupport.node.messages import message

NUM_SHARDS = 10
"""The number of shards, which are numbered from 0."""
CONTROLLER = "ctl"
"""The name of the Raft group that stores the configurations."""
AGENT = "agent"


def shard_of(key: str) -> int:
    """Return the shard that `key` belongs to, a number from 0 to ``NUM_SHARDS - 1``.

    Args:
        key: A key of the store. It belongs to the same shard in every process and in every run.

    Raises:
        LearnerError: `key` is not a string.

    >>> from labsupport.lessons.l18_sharded_store.contract import shard_of
    >>> shard_of("x"), shard_of("y")
    (3, 9)
    """
    if not isinstance(key, str):
        raise LearnerError(
            f"shard_of got {key!r}, which is not a key.", do="pass a string, such as the second element of an operation"
        )
    # The built-in `hash` is unsuitable, because it returns different values in different processes.
    return zlib.crc32(key.encode()) % NUM_SHARDS


def group_of(node: str) -> str:
    """Return the group to which a replica or an agent belongs. For any other node, return its own name.

    Args:
        node: A node's name, such as "g2-a" or "r1".

    Raises:
        LearnerError: `node` is not a string.

    >>> from labsupport.lessons.l18_sharded_store.contract import group_of
    >>> group_of("g2-a"), group_of("g2-agent")
    ('g2', 'g2')
    """
    if not isinstance(node, str):
        raise LearnerError(f"group_of got {node!r}, which is not a node's name.", do="pass a name, such as ctx.me")
    return node.partition("-")[0]


def replicas_of(group: str, ctx: Any) -> list[str]:
    """Return the names of the Raft servers of `group`, in alphabetical order.

    Args:
        group: The name of a group, such as "g1" or `CONTROLLER`. An unknown group has no servers.
        ctx: The calling node's context. Only `ctx.me` and `ctx.peers` are used.

    Raises:
        LearnerError: `ctx` is not a context.

    >>> from types import SimpleNamespace
    >>> from labsupport.lessons.l18_sharded_store.contract import replicas_of
    >>> replicas_of("g1", SimpleNamespace(me="r1", peers=("g1-a", "g1-agent", "g1-b", "g2-a")))
    ['g1-a', 'g1-b']
    """
    if not hasattr(ctx, "peers"):
        raise LearnerError(
            f"replicas_of got {ctx!r} as its context.", do="pass the group's name first, and then your handler's ctx"
        )
    return sorted(node for node in (ctx.me, *ctx.peers) if group_of(node) == group and node != f"{group}-{AGENT}")


@message
class StoreRequest:
    """A client's request to a router, to execute `operations` in order and as one transaction.

    Args:
        client: The client's name.
        sequence: The request's number. A client starts at 1, and sends its next request only after it has received
            the response to this one. A retry has the same number, and may go to another router.
        operations: A list of ``["read", key]`` and ``["append", key, value]``.

    >>> from labsupport.lessons.l18_sharded_store.contract import StoreRequest
    >>> StoreRequest("c1", 1, [["append", "x", 7]]).operations
    [['append', 'x', 7]]
    """

    client: str
    sequence: int
    operations: list


@message
class StoreResponse:
    """A router's response to a `StoreRequest` that has taken effect.

    Args:
        results: One result per operation: the key's list of values for a read, and None for an append.

    >>> from labsupport.lessons.l18_sharded_store.contract import StoreResponse
    >>> StoreResponse([None, [7]]).results
    [None, [7]]
    """

    results: list
