"""Draw operations on a timeline in plain text, one per row, so that terminals and notebooks can both show it."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from labsupport.node.history import Operation

MIN_GAP_COLUMNS = 2  # This many columns separate consecutive events, so that adjacent boxes do not touch.


def draw(operations: Iterable[Operation]) -> str:
    """Return a timeline with one box per operation.

    The time axis is not to scale: it shows only the order of invocations and responses. The box of an operation without
    a response is open on the right.

    >>> from labsupport.node.history import Ending
    >>> print(draw([
    ...     Operation("a", "write", value=1, called=0, returned=90),
    ...     Operation("b", "read", result=1, called=20, returned=30),
    ...     Operation("b", "write", value=2, called=95, ending=Ending.UNKNOWN),
    ... ]))
    a  |-----write(1)----|
    b     |read() -> 1|
    b                       |write(2) -> ?...
    """
    ordered = sorted(operations, key=lambda operation: operation.called)
    columns = places(ordered, room=lambda operation: len(operation.text) + 1, step=MIN_GAP_COLUMNS + 1)
    label_width = max((len(str(op.client)) for op in ordered), default=0)
    lines = []
    for op in ordered:
        start = columns[op.called, 0]
        prefix = f"{op.client!s:<{label_width}}  {' ' * start}|"
        if op.returned is None:
            lines.append(f"{prefix}{op.text}...")
        else:
            inner_width = columns[op.returned, 1] - start - 1
            lines.append(f"{prefix}{op.text.center(inner_width, '-')}|")
    return "\n".join(lines)


def places(
    operations: Collection[Operation], room: Callable[[Operation], int], step: int
) -> dict[tuple[float, int], int]:
    """Return the horizontal position of each invocation and response, leaving room for the text in every box.

    The key of an invocation is `(time, 0)`, and that of a response is `(time, 1)`. Invocations therefore come first at
    equal times, so that such operations overlap in the picture: they count as concurrent.

    Args:
        operations: The operations to draw.
        room: Returns the minimum width of an operation's box.
        step: The minimum distance between consecutive events.
    """
    invocations = {(op.called, 0) for op in operations}
    responses = {(op.returned, 1) for op in operations if op.returned is not None}
    positions: dict[tuple[float, int], int] = {}
    position = -step
    for event in sorted(invocations | responses):
        box_ends = [positions[op.called, 0] + room(op) for op in operations if (op.returned, 1) == event]
        position = max([position + step, *box_ends])
        positions[event] = position
    return positions
