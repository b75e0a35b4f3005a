"""The code that several wrong answers to 13.2 share. Each adds its own mistake with `edited_answer`."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.number, self.open, self.given, self.counts = 0, {}, {}, None

    def begin(self, step, inputs):
        self.step, self.results = step, []
        for data in inputs:
            self.number += 1
            self.open[self.number] = Task(self.number, step, data)

    def on_count(self, message, sender, ctx):
        self.job = message
        self.begin("map", message.texts)

    def on_free(self, message, sender, ctx):
        if self.counts is not None:
            ctx.send(sender, Leave())
        for number, task in self.open.items():
            if number not in self.given or ctx.now() - self.given[number] >= 2:
                self.given[number] = ctx.now()
                ctx.send(sender, task)
                break

    def on_done(self, message, sender, ctx):
        if self.open.pop(message.id, None) is None:
            return
        self.results.append(message.data)
        if not self.open and self.step == "map":
            self.begin("reduce", [list(part) for part in zip(*self.results, strict=True)])
        elif not self.open:
            self.counts = {word: count for part in self.results for word, count in part.items()}
            ctx.reply(self.job, Counted(self.counts))
