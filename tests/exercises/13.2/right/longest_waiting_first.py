"""Computes what is open from the results alone; gives out new tasks first, then the one that is longest overdue."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.results, self.given = None, {}, {}

    def on_count(self, message, sender, ctx):
        self.job = message

    def missing(self):
        maps = [n for n in range(len(self.job.texts)) if 100 + n not in self.results]
        return [100 + n for n in maps] or [part for part in range(3) if part not in self.results]

    def task(self, number):
        if number >= 100:
            return Task(number, "map", self.job.texts[number - 100])
        return Task(number, "reduce", [self.results[100 + n][number] for n in range(len(self.job.texts))])

    def on_free(self, message, sender, ctx):
        if self.job is None:
            return
        missing = self.missing()
        if not missing:
            ctx.send(sender, Leave())
            return
        since, number = min((self.given.get(number, float("-inf")), number) for number in missing)
        if ctx.now() - since >= 2:
            self.given[number] = ctx.now()
            ctx.send(sender, self.task(number))

    def on_done(self, message, sender, ctx):
        if message.id not in self.results:
            self.results[message.id] = message.data
            if not self.missing():
                ctx.reply(self.job, Counted({**self.results[0], **self.results[1], **self.results[2]}))
