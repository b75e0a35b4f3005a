"""One periodic sweep sends all requests, compensates in parallel and gives up after 8 seconds.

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
        self.balances = ctx.load("balances", {})
        self.orders = ctx.load("orders", {})

    def on_charge_account(self, message, sender, ctx):
        order_id = message.order_id
        if order_id not in self.orders:
            balance = self.balances.get(message.customer, 100)
            if balance >= message.amount:
                self.balances[message.customer] = balance - message.amount
                self.orders[order_id] = ["charged", message.customer, message.amount]
            else:
                self.orders[order_id] = ["declined"]
            ctx.save(balances=self.balances, orders=self.orders)
        ctx.reply(message, StepResult(order_id, "charge", self.orders[order_id][0] == "charged"))

    def on_refund_account(self, message, sender, ctx):
        record = self.orders.get(message.order_id, ["unseen"])
        if record[0] == "charged":
            self.balances[record[1]] += record[2]
        self.orders[message.order_id] = ["refunded"]
        ctx.save(orders=self.orders, balances=self.balances)
        ctx.reply(message, StepResult(message.order_id, "refund", True))

    def on_get_funds(self, message, sender, ctx):
        ctx.reply(message, Funds(self.balances.get(message.customer, 100)))


class Orchestrator(Node):
    def on_start(self, ctx):
        self.sagas = ctx.load("sagas", {})
        self.waiting = {}
        self.ticks = {}
        self.on_timer("sweep", ctx)

    def on_submit_order(self, message, sender, ctx):
        self.waiting[message.order_id] = message
        if message.order_id not in self.sagas:
            order = [message.customer, message.item, message.amount, message.address]
            self.sagas[message.order_id] = {"order": order, "done": [], "undo": False}
            ctx.save(sagas=self.sagas)

    def todo(self, saga):
        if saga["undo"]:
            return [step for step in ("release", "refund") if step not in saga["done"]]
        return [step for step in ("reserve", "charge", "ship") if step not in saga["done"]][:1]

    def on_step_result(self, message, sender, ctx):
        saga = self.sagas[message.order_id]
        if message.step in self.todo(saga):
            if message.ok:
                saga["done"].append(message.step)
            else:
                saga["undo"] = True
            self.ticks[message.order_id] = 0
            ctx.save(sagas=self.sagas)

    def on_timer(self, name, ctx):
        for order_id, saga in self.sagas.items():
            self.ticks[order_id] = self.ticks.get(order_id, 0) + 1
            if self.todo(saga) in (["reserve"], ["charge"]) and self.ticks[order_id] > 20:
                saga["undo"] = True
                ctx.save(sagas=self.sagas)
            customer, item, amount, address = saga["order"]
            requests = {
                "reserve": ("inventory", ReserveStock(order_id, item)),
                "charge": ("payments", ChargeAccount(order_id, customer, amount)),
                "ship": ("shipping", ShipOrder(order_id, address)),
                "refund": ("payments", RefundAccount(order_id)),
                "release": ("inventory", ReleaseStock(order_id)),
            }
            for step in self.todo(saga):
                ctx.send(*requests[step])
            if not self.todo(saga) and order_id in self.waiting:
                ctx.reply(self.waiting.pop(order_id), OrderResult(order_id, not saga["undo"]))
        ctx.set_timer("sweep", 0.4)
