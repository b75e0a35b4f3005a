"""The job is one async handler that waits for each step; who asks gets the task that has waited longest."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.all_tasks, self.due, self.answers, self.finished = [], {}, {}, False

    async def do_step(self, step, inputs, ctx):
        numbers = range(len(self.all_tasks), len(self.all_tasks) + len(inputs))
        for number, data in zip(numbers, inputs):
            self.all_tasks.append(Task(number, step, data))
            self.due[number] = ctx.now()
        while self.due:
            await ctx.sleep(0.05)
        return [self.answers[number] for number in numbers]

    async def on_count(self, message, sender, ctx):
        maps = await self.do_step("map", message.texts, ctx)
        parts = await self.do_step("reduce", [[found[part] for found in maps] for part in range(3)], ctx)
        ctx.reply(message, Counted({**parts[0], **parts[1], **parts[2]}))
        self.finished = True

    def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.send(sender, Leave())
        elif self.due:
            number = min(self.due, key=self.due.get)
            if self.due[number] <= ctx.now():
                self.due[number] = ctx.now() + 2
                ctx.send(sender, self.all_tasks[number])

    def on_done(self, message, sender, ctx):
        self.answers.setdefault(message.id, message.data)
        self.due.pop(message.id, None)
