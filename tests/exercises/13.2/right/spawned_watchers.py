"""Each task has a coroutine of its own that offers it, and offers it again two seconds after it was taken."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.offered, self.open, self.answers = {}, set(), []
        self.next_id, self.step = 0, "waiting"

    def begin(self, step, inputs):
        self.step, self.answers = step, []
        for data in inputs:
            self.next_id += 1
            self.open.add(self.next_id)
            self.offered[self.next_id] = Task(self.next_id, step, data)

    async def watch(self, task, ctx):
        await ctx.sleep(2)
        if task.id in self.open:
            self.offered[task.id] = task

    def on_count(self, message, sender, ctx):
        self.job = message
        if message.texts:
            self.begin("map", message.texts)
        else:
            self.begin("reduce", [[], [], []])

    def on_free(self, message, sender, ctx):
        if self.step == "over":
            ctx.send(sender, Leave())
        elif self.offered:
            task = self.offered.pop(min(self.offered))
            ctx.send(sender, task)
            ctx.spawn(self.watch(task, ctx))

    def on_done(self, message, sender, ctx):
        if message.id not in self.open:
            return
        self.open.remove(message.id)
        self.offered.pop(message.id, None)
        self.answers.append(message.data)
        if self.open:
            return
        if self.step == "map":
            self.begin("reduce", [list(part) for part in zip(*self.answers)])
        else:
            self.step = "over"
            ctx.reply(self.job, Counted({word: n for part in self.answers for word, n in part.items()}))
