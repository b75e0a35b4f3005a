"""One task drives each order and saves every phase.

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
        self.log = ctx.load("log", {})
        self.waiting = {}
        for order_id, saga in self.log.items():
            if saga["phase"] not in ("completed", "canceled"):
                ctx.spawn(self.drive(order_id, ctx))

    def on_submit_order(self, message, sender, ctx):
        order_id = message.order_id
        self.waiting[order_id] = message
        if order_id not in self.log:
            self.log[order_id] = {
                "customer": message.customer,
                "item": message.item,
                "amount": message.amount,
                "address": message.address,
            }
            self.enter(order_id, "reserve", ctx)
            ctx.spawn(self.drive(order_id, ctx))
        self.answer(order_id, ctx)

    def answer(self, order_id, ctx):
        phase = self.log[order_id]["phase"]
        if phase in ("completed", "canceled") and order_id in self.waiting:
            ctx.reply(self.waiting.pop(order_id), OrderResult(order_id, phase == "completed"))

    def enter(self, order_id, phase, ctx):
        self.log[order_id]["phase"] = phase
        ctx.save(log=self.log)

    async def call(self, node, request, ctx, attempts=None):
        while attempts != 0:
            try:
                return (await ctx.rpc(node, request, timeout_s=0.5)).ok
            except TimeoutError:
                if attempts is not None:
                    attempts -= 1
        return None

    async def drive(self, order_id, ctx):
        saga = self.log[order_id]
        if saga["phase"] == "reserve":
            ok = await self.call("inventory", ReserveStock(order_id, saga["item"]), ctx, 6)
            self.enter(order_id, "charge" if ok else "release", ctx)
        if saga["phase"] == "charge":
            request = ChargeAccount(order_id, saga["customer"], saga["amount"])
            ok = await self.call("payments", request, ctx, 6)
            self.enter(order_id, "ship" if ok else "refund", ctx)
        if saga["phase"] == "ship":
            ok = await self.call("shipping", ShipOrder(order_id, saga["address"]), ctx)
            self.enter(order_id, "completed" if ok else "refund", ctx)
        if saga["phase"] == "refund":
            await self.call("payments", RefundAccount(order_id), ctx)
            self.enter(order_id, "release", ctx)
        if saga["phase"] == "release":
            await self.call("inventory", ReleaseStock(order_id), ctx)
            self.enter(order_id, "canceled", ctx)
        self.answer(order_id, ctx)
