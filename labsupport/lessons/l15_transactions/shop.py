"""The messages of the order saga, and the two services that exercise 15.3 provides."""

from __future__ import annotations

from typing import Any

from labsupport.node.contract import Node
from labsupport.node.messages import message

OPENING_BALANCE = 100
SOLD_OUT_ITEM = "tandem"
UNSERVED_ADDRESS = "Atlantis"


@message
class SubmitOrder:
    """A client's request to run the saga for one order. The reply is an `OrderResult`.

    The node in this example runs no saga. It reports every order as canceled.

    Args:
        order_id: The order's ID. A retry has the same ID.
        customer: The customer to charge.
        item: The item to reserve.
        amount: The price to charge.
        address: The address to ship the item to.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import OrderResult, SubmitOrder
    >>> class ClosedShop(Node):
    ...     def on_submit_order(self, message, sender, ctx):
    ...         ctx.reply(message, OrderResult(message.order_id, completed=False))
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         order = SubmitOrder("o1", customer="ann", item="bicycle", amount=60, address="Oslo")
    ...         print(await ctx.rpc("orders", order))
    >>> World({"orders": ClosedShop, "buyer": Buyer}).run()
    OrderResult(order_id='o1', completed=False)
    """

    order_id: str
    customer: str
    item: str
    amount: int
    address: str


@message
class OrderResult:
    """The reply to `SubmitOrder`, whose example sends one.

    Args:
        order_id: The ID of the finished order.
        completed: True if the order was shipped, and False if it was canceled.
    """

    order_id: str
    completed: bool


@message
class ReserveStock:
    """The step "reserve": set an item aside for an order.

    The example uses `Inventory`, the service that the check of exercise 15.3 provides. Its tandem is sold out.

    Args:
        order_id: The order's ID.
        item: The item to reserve.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import Inventory, ReserveStock
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("inventory", ReserveStock("o1", item="bicycle")))
    ...         print(await ctx.rpc("inventory", ReserveStock("o2", item="tandem")))
    >>> World({"inventory": Inventory, "buyer": Buyer}).run()
    StepResult(order_id='o1', step='reserve', ok=True)
    StepResult(order_id='o2', step='reserve', ok=False)
    """

    order_id: str
    item: str


@message
class ReleaseStock:
    """The step "release", which compensates for `ReserveStock`.

    It succeeds even if the reservation has not arrived. The service then declines that reservation.

    Args:
        order_id: The ID of the order whose reservation is to be released.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import Inventory, ReleaseStock, ReserveStock
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("inventory", ReleaseStock("o1")))
    ...         print(await ctx.rpc("inventory", ReserveStock("o1", item="bicycle")))
    >>> World({"inventory": Inventory, "buyer": Buyer}).run()
    StepResult(order_id='o1', step='release', ok=True)
    StepResult(order_id='o1', step='reserve', ok=False)
    """

    order_id: str


@message
class ChargeAccount:
    """The step "charge": take `amount` from a customer's balance.

    The service in this example has no accounts, so it declines every charge.

    Args:
        order_id: The ID of the order that the customer pays for.
        customer: The customer's name.
        amount: The amount to deduct. The charge is declined if the balance is less than that.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import ChargeAccount, StepResult
    >>> class NoAccounts(Node):
    ...     def on_charge_account(self, message, sender, ctx):
    ...         ctx.reply(message, StepResult(message.order_id, step="charge", ok=False))
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("payments", ChargeAccount("o1", customer="ann", amount=60)))
    >>> World({"payments": NoAccounts, "buyer": Buyer}).run()
    StepResult(order_id='o1', step='charge', ok=False)
    """

    order_id: str
    customer: str
    amount: int


@message
class RefundAccount:
    """The step "refund", which compensates for `ChargeAccount`.

    The service in this example never charges a customer, so it has nothing to return.

    Args:
        order_id: The ID of the order whose charge is to be refunded.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import RefundAccount, StepResult
    >>> class NoAccounts(Node):
    ...     def on_refund_account(self, message, sender, ctx):
    ...         ctx.reply(message, StepResult(message.order_id, step="refund", ok=True))
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("payments", RefundAccount("o1")))
    >>> World({"payments": NoAccounts, "buyer": Buyer}).run()
    StepResult(order_id='o1', step='refund', ok=True)
    """

    order_id: str


@message
class ShipOrder:
    """The step "ship": send the parcel. It cannot be undone.

    The example uses `Shipping`, the service that the check of exercise 15.3 provides. It does not serve Atlantis.

    Args:
        order_id: The order's ID.
        address: The parcel's destination.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import ShipOrder, Shipping
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("shipping", ShipOrder("o1", address="Oslo")))
    ...         print(await ctx.rpc("shipping", ShipOrder("o2", address="Atlantis")))
    >>> World({"shipping": Shipping, "buyer": Buyer}).run()
    StepResult(order_id='o1', step='ship', ok=True)
    StepResult(order_id='o2', step='ship', ok=False)
    """

    order_id: str
    address: str


@message
class StepResult:
    """A service's reply to the request for a step. The example of `ChargeAccount` sends one.

    Args:
        order_id: The order's ID.
        step: "reserve", "release", "charge", "refund" or "ship".
        ok: True if the step succeeded, and False if the service declined it.
    """

    order_id: str
    step: str
    ok: bool


@message
class GetFunds:
    """A query for a customer's balance. The reply is `Funds`.

    Args:
        customer: The customer's name.

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import Funds, GetFunds
    >>> class FixedBalance(Node):
    ...     def on_get_funds(self, message, sender, ctx):
    ...         ctx.reply(message, Funds(amount=100))
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         print(await ctx.rpc("payments", GetFunds(customer="ann")))
    >>> World({"payments": FixedBalance, "buyer": Buyer}).run()
    Funds(amount=100)
    """

    customer: str


@message
class Funds:
    """The reply to `GetFunds`, whose example sends one.

    Args:
        amount: The customer's current balance.
    """

    amount: int


class Inventory(Node):
    """A service that reserves and releases stock. Both steps are idempotent and durable, and a tandem is sold out.

    Attributes:
        orders: Maps each known order ID to "reserved", "declined" or "released".

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import Inventory, ReserveStock
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         self.result = await ctx.rpc("inventory", ReserveStock("o1", "bicycle"))
    >>> world = World({"inventory": Inventory, "buyer": Buyer})
    >>> world.run()
    >>> world["buyer"].result
    StepResult(order_id='o1', step='reserve', ok=True)
    """

    def on_start(self, ctx: Any) -> None:
        """Load the saved orders."""
        self.orders: dict[str, str] = ctx.load("orders", {})

    def on_reserve_stock(self, message: ReserveStock, sender: str, ctx: Any) -> None:
        """Reserve the item, unless it is sold out or the order is already known."""
        if message.order_id not in self.orders:
            self.orders[message.order_id] = "declined" if message.item == SOLD_OUT_ITEM else "reserved"
            ctx.save(orders=self.orders)
        ctx.reply(message, StepResult(message.order_id, "reserve", self.orders[message.order_id] == "reserved"))

    def on_release_stock(self, message: ReleaseStock, sender: str, ctx: Any) -> None:
        """Release the order's reservation, and prevent a later one."""
        if self.orders.get(message.order_id) != "released":
            self.orders[message.order_id] = "released"
            ctx.save(orders=self.orders)
        ctx.reply(message, StepResult(message.order_id, "release", True))


class Shipping(Node):
    """A service that ships each order at most once. It declines the address "Atlantis".

    Attributes:
        orders: Maps each known order ID to "shipped" or "declined".

    >>> from labsupport import Node, World
    >>> from labsupport.lessons.l15_transactions.shop import ShipOrder, Shipping
    >>> class Buyer(Node):
    ...     async def on_start(self, ctx):
    ...         self.result = await ctx.rpc("shipping", ShipOrder("o1", "Atlantis"))
    >>> world = World({"shipping": Shipping, "buyer": Buyer})
    >>> world.run()
    >>> world["buyer"].result.ok
    False
    """

    def on_start(self, ctx: Any) -> None:
        """Load the saved orders."""
        self.orders: dict[str, str] = ctx.load("orders", {})

    def on_ship_order(self, message: ShipOrder, sender: str, ctx: Any) -> None:
        """Ship or decline a new order, and repeat the result for a known one."""
        if message.order_id not in self.orders:
            self.orders[message.order_id] = "declined" if message.address == UNSERVED_ADDRESS else "shipped"
            ctx.save(orders=self.orders)
        ctx.reply(message, StepResult(message.order_id, "ship", self.orders[message.order_id] == "shipped"))
