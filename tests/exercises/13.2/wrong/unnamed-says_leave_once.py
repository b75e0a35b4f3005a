"""Tells each worker once that it may leave. If that message is lost, the worker goes on asking and hears nothing;
breaks 'when the job is done, workers that ask are sent away'."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.client, self.finished = None, False
        self.tasks, self.results, self.given = {}, {}, {}
        self.last_id = 0
        self.gone = set()

    def begin(self, step, pieces):
        self.step = step
        self.tasks, self.results, self.given = {}, {}, {}
        for piece in pieces:
            self.last_id += 1
            self.tasks[self.last_id] = piece

    def on_count(self, message, sender, ctx):
        if self.client is None:
            self.client = message
            self.begin("map", message.texts)

    def on_free(self, message, sender, ctx):
        if self.finished:
            if sender not in self.gone:
                self.gone.add(sender)
                ctx.send(sender, Leave())
            return
        for id, data in self.tasks.items():
            overdue = id not in self.given or ctx.now() - self.given[id] >= 2
            if id not in self.results and overdue:
                self.given[id] = ctx.now()
                ctx.send(sender, Task(id, self.step, data))
                return

    def on_done(self, message, sender, ctx):
        if message.id not in self.tasks or message.id in self.results:
            return  # too late, or for the second time
        self.results[message.id] = message.data
        if len(self.results) < len(self.tasks):
            return
        results = list(self.results.values())
        if self.step == "map":
            self.begin("reduce", [list(part) for part in zip(*results, strict=False)])
        else:
            self.finished = True
            counts = {}
            for part in results:
                counts.update(part)
            ctx.reply(self.client, Counted(counts))
