"""Compute the neighbors that the broadcast workload suggests to each node. Nodes can still message any other node."""

from __future__ import annotations

import math
from collections.abc import Sequence

Neighbors = dict[str, list[str]]


def grid(nodes: Sequence[str]) -> Neighbors:
    """Return each node's neighbors in a square grid that is filled row by row.

    >>> grid(["a", "b", "c", "d", "e"])["b"]
    ['e', 'a', 'c']
    """
    side = math.ceil(math.sqrt(len(nodes)))
    neighbors = {}
    for index, name in enumerate(nodes):
        row, column = divmod(index, side)
        adjacent_cells = [(row + 1, column), (row - 1, column), (row, column - 1), (row, column + 1)]
        adjacent_indexes = [i * side + j for i, j in adjacent_cells if i >= 0 and 0 <= j < side]
        neighbors[name] = [nodes[other] for other in adjacent_indexes if other < len(nodes)]
    return neighbors


def tree(nodes: Sequence[str], width: int) -> Neighbors:
    """Return each node's neighbors in a tree with `width` children per node that is filled level by level.

    >>> tree(["a", "b", "c", "d"], 2)
    {'a': ['b', 'c'], 'b': ['a', 'd'], 'c': ['a'], 'd': ['b']}
    """
    neighbors: Neighbors = {}
    for index, name in enumerate(nodes):
        parent = [nodes[(index - 1) // width]] if index else []
        first_child = index * width + 1
        neighbors[name] = [*parent, *nodes[first_child : first_child + width]]
    return neighbors


TOPOLOGIES = {
    "grid": grid,
    "line": lambda nodes: tree(nodes, 1),
    "total": lambda nodes: {name: [other for other in nodes if other != name] for name in nodes},
    "tree": lambda nodes: tree(nodes, 2),
    "tree2": lambda nodes: tree(nodes, 2),
    "tree3": lambda nodes: tree(nodes, 3),
    "tree4": lambda nodes: tree(nodes, 4),
}
