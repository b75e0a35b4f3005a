"""Remembers one task for each worker, and gives it to the next one when that worker asks again."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.question, self.texts, self.tasks, self.results, self.counts = None, 0, [], {}, None
        self.busy = {}  # worker -> (number of its task, since when)

    def on_count(self, message, sender, ctx):
        if self.question is None:
            self.question, self.texts = message, len(message.texts)
            self.tasks = [("map", text) for text in message.texts]

    def on_free(self, message, sender, ctx):
        if self.counts is not None:
            ctx.reply(message, Leave())
            return
        self.busy.pop(sender, None)  # it has nothing to do
        taken = {number for number, since in self.busy.values() if ctx.now() - since < 2}
        free = set(range(len(self.tasks))) - taken - self.results.keys()
        if free:
            number = min(free)
            self.busy[sender] = number, ctx.now()
            ctx.reply(message, Task(number, *self.tasks[number]))

    def on_done(self, message, sender, ctx):
        self.results.setdefault(message.id, message.data)
        if self.counts is None and len(self.results) == len(self.tasks):
            self.go_on(ctx)

    def go_on(self, ctx):
        if len(self.tasks) == self.texts:
            found = [self.results[number] for number in range(self.texts)]
            self.tasks += [("reduce", [three[part] for three in found]) for part in range(3)]
        else:
            self.counts = {}
            for part in range(3):
                self.counts.update(self.results[self.texts + part])
            ctx.reply(self.question, Counted(self.counts))
