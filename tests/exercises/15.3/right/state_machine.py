"""A state machine with timers, and balances that are computed from a ledger.

This answer is model-written from the notebook alone.
"""

from labsupport import Node
from labsupport.lessons.l15_transactions.shop import (
    ChargeAccount,
    Funds,
    OrderResult,
    RefundAccount,
    ReleaseStock,
    ReserveStock,
    ShipOrder,
    StepResult,
)


class Payments(Node):
    def on_start(self, ctx):
        self.charges = ctx.load("charges", {})
        self.closed = ctx.load("closed", [])

    def balance(self, customer):
        return 100 - sum(
            amount
            for order_id, (payer, amount) in self.charges.items()
            if payer == customer and order_id not in self.closed
        )

    def on_charge_account(self, message, sender, ctx):
        if message.order_id not in self.charges and message.order_id not in self.closed:
            if message.amount <= self.balance(message.customer):
                self.charges[message.order_id] = [message.customer, message.amount]
                ctx.save(charges=self.charges)
            else:
                self.close(message.order_id, ctx)
        ctx.reply(message, StepResult(message.order_id, "charge", message.order_id not in self.closed))

    def close(self, order_id, ctx):
        if order_id not in self.closed:
            self.closed.append(order_id)
            ctx.save(closed=self.closed)

    def on_refund_account(self, message, sender, ctx):
        self.close(message.order_id, ctx)
        ctx.reply(message, StepResult(message.order_id, "refund", True))

    def on_get_funds(self, message, sender, ctx):
        ctx.reply(message, Funds(self.balance(message.customer)))


NEXT = {
    "reserve": ("charge", "canceled"),
    "charge": ("ship", "release"),
    "ship": ("completed", "refund"),
    "refund": ("release", "refund"),
    "release": ("canceled", "release"),
}


class Orchestrator(Node):
    def on_start(self, ctx):
        self.orders = ctx.load("orders", {})
        self.steps = ctx.load("steps", {})
        self.waiting = {}
        self.since = {}
        for order_id, step in list(self.steps.items()):
            if step in NEXT:
                self.enter(order_id, step, ctx)

    def on_submit_order(self, message, sender, ctx):
        order_id = message.order_id
        self.waiting.setdefault(order_id, []).append(message)
        if order_id not in self.orders:
            self.orders[order_id] = [message.customer, message.item, message.amount, message.address]
            self.enter(order_id, "reserve", ctx)
        elif self.steps[order_id] not in NEXT:
            self.act(order_id, ctx)

    def enter(self, order_id, step, ctx):
        self.steps[order_id] = step
        self.since[order_id] = ctx.now()
        ctx.save(orders=self.orders, steps=self.steps)
        self.act(order_id, ctx)

    def act(self, order_id, ctx):
        step = self.steps[order_id]
        if step not in NEXT:
            ctx.cancel_timer(order_id)
            for request in self.waiting.pop(order_id, []):
                ctx.reply(request, OrderResult(order_id, step == "completed"))
            return
        customer, item, amount, address = self.orders[order_id]
        node, request = {
            "reserve": ("inventory", ReserveStock(order_id, item)),
            "charge": ("payments", ChargeAccount(order_id, customer, amount)),
            "ship": ("shipping", ShipOrder(order_id, address)),
            "refund": ("payments", RefundAccount(order_id)),
            "release": ("inventory", ReleaseStock(order_id)),
        }[step]
        ctx.send(node, request)
        ctx.set_timer(order_id, 1.0)

    def on_step_result(self, message, sender, ctx):
        step = self.steps[message.order_id]
        if step == message.step:
            self.enter(message.order_id, NEXT[step][0 if message.ok else 1], ctx)

    def on_timer(self, name, ctx):
        step = self.steps[name]
        if step in ("reserve", "charge") and ctx.now() - self.since[name] > 3:
            self.enter(name, "release" if step == "reserve" else "refund", ctx)
        else:
            self.act(name, ctx)
