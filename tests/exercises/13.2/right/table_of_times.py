"""Keeps the open tasks and when each was given out; who asks gets the first that is new or overdue."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.step, self.finished = None, "map", False
        self.open, self.given, self.results = {}, {}, []

    def on_count(self, message, sender, ctx):
        self.job = message
        self.open = dict(enumerate(message.texts))
        self.advance(ctx)

    def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.send(sender, Leave())
            return
        for number, data in self.open.items():
            if number not in self.given or ctx.now() - self.given[number] > 2:
                self.given[number] = ctx.now()
                ctx.send(sender, Task(number, self.step, data))
                return

    def on_done(self, message, sender, ctx):
        if message.id in self.open:
            del self.open[message.id]
            self.results.append(message.data)
            self.advance(ctx)

    def advance(self, ctx):
        if self.open:
            return
        if self.step == "map":
            first = len(self.job.texts)
            self.open = {first + part: [found[part] for found in self.results] for part in range(3)}
            self.step, self.given, self.results = "reduce", {}, []
        else:
            self.finished = True
            ctx.reply(self.job, Counted({word: n for part in self.results for word, n in part.items()}))
