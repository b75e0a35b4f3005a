"""Requests wait briefly in a queue. A deposed leader appends the remaining ones when it leads again."""

from tests.lessons.edited_solution import edited

Clients = edited(
    "x-10-5",
    "Clients",
    ("self.waiting = {}", "self.waiting = {}\n        self.queue = []"),
    (
        "        index = self.propose(command, ctx)\n        self.waiting[index] = (self.current_term, request)",
        "        self.queue.append((request, command))\n"
        "        ctx.spawn(self.flush(ctx))\n"
        "    async def flush(self, ctx):\n"
        "        await ctx.sleep(0.01)\n"
        '        while self.queue and self.role == "leader":\n'
        "            request, command = self.queue.pop(0)\n"
        "            self.waiting[self.propose(command, ctx)] = (self.current_term, request)",
    ),
)
