"""An event-driven orchestrator compensates in parallel, and the payment service derives balances from a ledger."""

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
        self.ledger = ctx.load("ledger", {})

    def balance(self, customer):
        return 100 - sum(entry[1] for entry in self.ledger.values() if entry and entry[0] == customer)

    def on_charge_account(self, message, sender, ctx):
        if message.order_id not in self.ledger:
            is_covered = self.balance(message.customer) >= message.amount
            self.ledger[message.order_id] = [message.customer, message.amount] if is_covered else None
            ctx.save(ledger=self.ledger)
        ctx.reply(message, StepResult(message.order_id, "charge", bool(self.ledger[message.order_id])))

    def on_refund_account(self, message, sender, ctx):
        self.ledger[message.order_id] = None
        ctx.save(ledger=self.ledger)
        ctx.reply(message, StepResult(message.order_id, "refund", True))

    def on_get_funds(self, message, sender, ctx):
        ctx.reply(message, Funds(self.balance(message.customer)))


class Orchestrator(Node):
    def on_start(self, ctx):
        self.orders = ctx.load("orders", {})
        self.attempts = {}
        self.clients = {}
        for order_id in self.orders:
            self.on_timer(order_id, ctx)

    def on_submit_order(self, message, sender, ctx):
        self.clients[message.order_id] = message
        if message.order_id in self.orders:
            self.respond(message.order_id, ctx)
            return
        details = [message.customer, message.item, message.amount, message.address]
        self.orders[message.order_id] = {"details": details, "completed": False}
        self.advance(message.order_id, ["reserve"], ctx)

    def advance(self, order_id, pending, ctx):
        self.orders[order_id]["pending"] = pending
        self.attempts[order_id] = 0
        ctx.save(orders=self.orders)
        self.on_timer(order_id, ctx)
        self.respond(order_id, ctx)

    def on_timer(self, name, ctx):
        order = self.orders[name]
        self.attempts[name] = self.attempts.get(name, 0) + 1
        if self.attempts[name] > 10 and order["pending"] in (["reserve"], ["charge"]):
            self.advance(name, ["refund", "release"], ctx)
            return
        customer, item, amount, address = order["details"]
        requests = {
            "reserve": ("inventory", ReserveStock(name, item)),
            "charge": ("payments", ChargeAccount(name, customer, amount)),
            "ship": ("shipping", ShipOrder(name, address)),
            "refund": ("payments", RefundAccount(name)),
            "release": ("inventory", ReleaseStock(name)),
        }
        for step in order["pending"]:
            ctx.send(*requests[step])
            ctx.set_timer(name, 1.0)

    def on_step_result(self, message, sender, ctx):
        order = self.orders[message.order_id]
        if message.step not in order["pending"]:
            return
        if message.ok:
            order["completed"] = message.step == "ship"
            remaining = [step for step in order["pending"] if step != message.step]
            pending = {"reserve": ["charge"], "charge": ["ship"]}.get(message.step, remaining)
        else:
            pending = ["refund", "release"]
        self.advance(message.order_id, pending, ctx)

    def respond(self, order_id, ctx):
        order = self.orders[order_id]
        if not order["pending"] and order_id in self.clients:
            ctx.reply(self.clients.pop(order_id), OrderResult(order_id, order["completed"]))
