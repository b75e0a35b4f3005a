"""The code that several wrong answers to 15.3 share. Each adds its own mistake with `edited_answer`."""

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
    """Charge and refund customers, however often and in whichever order the requests arrive."""

    def on_start(self, ctx):
        self.balances = ctx.load("balances", {})
        self.charges = ctx.load("charges", {})

    def on_charge_account(self, message, sender, ctx):
        if message.order_id not in self.charges:
            balance = self.balances.get(message.customer, 100)
            charge = {"state": "declined", "customer": message.customer, "amount": message.amount}
            if message.amount <= balance:
                self.balances[message.customer] = balance - message.amount
                charge["state"] = "charged"
            self.charges[message.order_id] = charge
            ctx.save(balances=self.balances, charges=self.charges)
        is_charged = self.charges[message.order_id]["state"] == "charged"
        ctx.reply(message, StepResult(message.order_id, "charge", is_charged))

    def on_refund_account(self, message, sender, ctx):
        charge = self.charges.get(message.order_id)
        if charge and charge["state"] == "charged":
            self.balances[charge["customer"]] += charge["amount"]
        # This record is also the tombstone that declines a late charge.
        self.charges[message.order_id] = {"state": "refunded"}
        ctx.save(balances=self.balances, charges=self.charges)
        ctx.reply(message, StepResult(message.order_id, "refund", True))

    def on_get_funds(self, message, sender, ctx):
        ctx.reply(message, Funds(self.balances.get(message.customer, 100)))


class Orchestrator(Node):
    """Run each order's saga to its end, forward or backward."""

    AFTER_SUCCESS = {
        "reserve": "charge",
        "charge": "ship",
        "ship": "completed",
        "refund": "release",
        "release": "canceled",
    }
    AFTER_FAILURE = {"reserve": "release", "charge": "refund", "ship": "refund"}
    FINISHED = ("completed", "canceled")

    def on_start(self, ctx):
        self.sagas = ctx.load("sagas", {})
        self.waiting = {}
        for order_id in self.sagas:
            ctx.spawn(self.run_saga(order_id, ctx))

    def on_submit_order(self, message, sender, ctx):
        order_id = message.order_id
        self.waiting[order_id] = message
        if order_id not in self.sagas:
            self.sagas[order_id] = {
                "step": "reserve",
                "customer": message.customer,
                "item": message.item,
                "amount": message.amount,
                "address": message.address,
            }
            ctx.save(sagas=self.sagas)
            ctx.spawn(self.run_saga(order_id, ctx))
        self.reply_if_finished(order_id, ctx)

    async def run_saga(self, order_id, ctx):
        saga = self.sagas[order_id]
        while saga["step"] not in self.FINISHED:
            ok = await self.run_step(order_id, saga, ctx)
            transitions = self.AFTER_SUCCESS if ok else self.AFTER_FAILURE
            saga["step"] = transitions[saga["step"]]
            ctx.save(sagas=self.sagas)
        self.reply_if_finished(order_id, ctx)

    async def run_step(self, order_id, saga, ctx):
        """Send the current step's request until it is answered, and return whether it succeeded."""
        service, request = {
            "reserve": ("inventory", ReserveStock(order_id, saga["item"])),
            "charge": ("payments", ChargeAccount(order_id, saga["customer"], saga["amount"])),
            "ship": ("shipping", ShipOrder(order_id, saga["address"])),
            "refund": ("payments", RefundAccount(order_id)),
            "release": ("inventory", ReleaseStock(order_id)),
        }[saga["step"]]
        may_give_up = saga["step"] in ("reserve", "charge")
        deadline = ctx.now() + 3.0
        while not may_give_up or ctx.now() < deadline:
            try:
                result = await ctx.rpc(service, request, timeout_s=0.5)
            except TimeoutError:
                continue
            return result.ok
        return False

    def reply_if_finished(self, order_id, ctx):
        step = self.sagas[order_id]["step"]
        if step in self.FINISHED and order_id in self.waiting:
            ctx.reply(self.waiting.pop(order_id), OrderResult(order_id, step == "completed"))
