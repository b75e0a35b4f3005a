"""The timer of a revoked lease ends the holder's next lease."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        '        ctx.reply(message, Fill(self.data.get(message.key, ""), term))\n',
        """\
            ctx.spawn(self.expire(message.key, sender, ctx))
        ctx.reply(message, Fill(self.data.get(message.key, ""), term))

    async def expire(self, key, holder, ctx):
        self.grants[key, holder] += 1
        number = self.grants[key, holder]
        await ctx.sleep(ORIGIN_LEASE_S)
        if self.grants[key, holder] == number:
            self.leases[key].pop(holder, None)
""",
    ),
    ("        self.leases = {}\n", "        self.leases = {}\n        self.grants = Counter()\n"),
    (
        "                    holders.pop(holder, None)\n",
        """\
                    holders.pop(holder, None)
                    del self.grants[message.key, holder]
""",
    ),
)
