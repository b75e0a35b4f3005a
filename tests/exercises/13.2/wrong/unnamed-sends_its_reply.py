"""Answers by ctx.send, and the client, which awaits a reply, gets none."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.number, self.open, self.given, self.over = 0, {}, {}, False

    def begin(self, step, inputs):
        self.step, self.results = step, []
        for data in inputs:
            self.number += 1
            self.open[self.number] = Task(self.number, step, data)

    def on_count(self, message, sender, ctx):
        self.client = sender
        self.begin("map", message.texts)

    def on_free(self, message, sender, ctx):
        if self.over:
            ctx.send(sender, Leave())
        for number, task in self.open.items():
            if ctx.now() - self.given.get(number, -2) >= 2:
                self.given[number] = ctx.now()
                ctx.send(sender, task)
                break

    def on_done(self, message, sender, ctx):
        if self.open.pop(message.id, None):
            self.results.append(message.data)
            if not self.open and self.step == "map":
                self.begin("reduce", [list(part) for part in zip(*self.results, strict=True)])
            elif not self.open:
                self.over = True
                counts = {word: count for part in self.results for word, count in part.items()}
                ctx.send(self.client, Counted(counts))
