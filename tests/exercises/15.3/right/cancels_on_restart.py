"""A restart cancels every order that has not reached the pivot.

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
            ctx.spawn(self.drive(order_id, ctx, is_new=True))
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
                return (await ctx.rpc(node, request, timeout_s=1)).ok
            except TimeoutError:
                if attempts is not None:
                    attempts -= 1
        return None

    async def drive(self, order_id, ctx, is_new=False):
        saga = self.log[order_id]
        charge = ChargeAccount(order_id, saga["customer"], saga["amount"])
        if (
            is_new
            and await self.call("inventory", ReserveStock(order_id, saga["item"]), ctx, 3)
            and await self.call("payments", charge, ctx, 3)
        ):
            self.enter(order_id, "ship", ctx)
        if saga["phase"] == "ship" and await self.call("shipping", ShipOrder(order_id, saga["address"]), ctx):
            self.enter(order_id, "completed", ctx)
        else:
            await self.call("inventory", ReleaseStock(order_id), ctx)
            await self.call("payments", RefundAccount(order_id), ctx)
            self.enter(order_id, "canceled", ctx)
        self.answer(order_id, ctx)
