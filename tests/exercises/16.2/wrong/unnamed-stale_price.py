"""Answer with the last price of another item when the database fails."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.2/base/1.py",
    (
        "from labsupport.lessons.l16_overload.prices import UNAVAILABLE, PriceQuery",
        "from labsupport.lessons.l16_overload.prices import UNAVAILABLE, Price, PriceQuery",
    ),
    (
        """\
    def on_start(self, ctx):
""",
        """\
    def on_start(self, ctx):
        self.last_cents = 0
""",
    ),
    (
        """\
            if response is not None:
""",
        """\
            if response is not None:
                self.last_cents = getattr(response, "cents", 0)
""",
    ),
    (
        'ctx.reply(message, Error(UNAVAILABLE, "the database is unavailable"))',
        "ctx.reply(message, Price(message.item, self.last_cents))",
    ),
)
