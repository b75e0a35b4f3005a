"""The job is one async handler that offers the tasks of a step and sleeps until all have results."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.tasks, self.due, self.results, self.over = [], {}, {}, False

    async def do_all(self, ctx, step, inputs):
        tasks = [Task(len(self.tasks) + n, step, data) for n, data in enumerate(inputs)]
        self.tasks += tasks
        while any(task.id not in self.results for task in tasks):
            await ctx.sleep(0.02)
        return [self.results[task.id] for task in tasks]

    async def on_count(self, message, sender, ctx):
        mapped = await self.do_all(ctx, "map", message.texts)
        a, b, c = await self.do_all(ctx, "reduce", [[found[part] for found in mapped] for part in range(3)])
        ctx.reply(message, Counted({**a, **b, **c}))
        self.over = True

    def on_free(self, message, sender, ctx):
        if self.over:
            ctx.reply(message, Leave())
            return
        for task in self.tasks:
            if task.id not in self.results and self.due.get(task.id, float("-inf")) < ctx.now():
                self.due[task.id] = ctx.now() + 2
                ctx.reply(message, task)
                break

    def on_done(self, message, sender, ctx):
        self.results.setdefault(message.id, message.data)
