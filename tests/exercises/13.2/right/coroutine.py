"""The job is one coroutine that reads like the task's text: all maps, then all reduces, then the reply; it looks every
50 ms whether a step is complete.
"""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.tasks, self.due, self.results = {}, {}, {}
        self.started = self.finished = False

    async def run_step(self, step, pieces, ctx):
        first = len(self.tasks)
        numbers = list(range(first, first + len(pieces)))
        for number, data in zip(numbers, pieces, strict=True):
            self.tasks[number] = Task(number, step, data)
            self.due[number] = float("-inf")
        while any(number not in self.results for number in numbers):
            await ctx.sleep(0.05)
        return [self.results[number] for number in numbers]

    async def on_count(self, message, sender, ctx):
        if self.started:
            return
        self.started = True
        mapped = await self.run_step("map", message.texts, ctx)
        reduced = await self.run_step("reduce", [[each[part] for each in mapped] for part in (0, 1, 2)], ctx)
        counts = {}
        for part in reduced:
            counts |= part
        ctx.reply(message, Counted(counts))
        self.finished = True

    async def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.send(sender, Leave())
            return
        number = min(self.due, key=self.due.get, default=None)
        if number is not None and self.due[number] <= ctx.now():
            self.due[number] = ctx.now() + 2
            ctx.send(sender, self.tasks[number])

    async def on_done(self, message, sender, ctx):
        self.results.setdefault(message.id, message.data)
        self.due.pop(message.id, None)
