"""The messages and error codes of the simulated price service.

    users  --GetPrice-->  n1  --PriceQuery-->  db

Both requests are answered with a `Price` or an `Error`.
"""

from __future__ import annotations

from labsupport.node.messages import message

UNAVAILABLE = 11
"""The error code of a temporary failure, after which a retry can succeed."""
NOT_FOUND = 20
"""The error code for an item that does not exist. A retry would fail too."""


@message
class GetPrice:
    """A user's request for the price of an item.

    Args:
        item: The item's ID.
        deadline: The time by which the user needs the response, on the clock of `ctx.now`.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l16_overload.prices import GetPrice, Price
    >>> class FixedPrice(Node):
    ...     def on_get_price(self, message, sender, ctx):
    ...         ctx.reply(message, Price(message.item, cents=250))
    >>> class User(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("n1", GetPrice(item=7, deadline=ctx.now() + 1)))
    >>> World({"n1": FixedPrice, "user": User}).run()
    Price(item=7, cents=250)
    """

    item: int
    deadline: float


@message
class PriceQuery:
    """A query to the database, which knows nothing about the user's deadline.

    Args:
        item: The item's ID.

    >>> from labsupport import Node
    >>> from labsupport.lessons.l16_overload.prices import PriceQuery
    >>> from labsupport.lessons.l16_overload.simulation import Phase, simulate
    >>> class Forwarder(Node):
    ...     async def on_get_price(self, message, sender, ctx):
    ...         ctx.reply(message, await ctx.rpc("db", PriceQuery(message.item)))
    >>> report = simulate(Forwarder, [Phase(1, rate=10)])
    >>> len(report.requests), len(report.queries)
    (9, 9)
    """

    item: int


@message
class Price:
    """The successful response to a `GetPrice` or a `PriceQuery`. The example of `GetPrice` sends one.

    Args:
        item: The item's ID.
        cents: Its price.
    """

    item: int
    cents: int
