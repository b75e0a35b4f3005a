"""Accepts an answer only from the worker that got the task last: if all are slower than two seconds, each is replaced
before it answers, and the job does not end.
"""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.over = None, False
        self.open, self.since, self.results = {}, {}, {}
        self.owner = {}

    def on_count(self, message, sender, ctx):
        self.job = message
        self.maps = len(message.texts)
        self.open = {number: Task(number, "map", text) for number, text in enumerate(message.texts)}

    def on_free(self, message, sender, ctx):
        if self.over:
            ctx.send(sender, Leave())
            return
        for number, task in self.open.items():
            if number not in self.since or ctx.now() - self.since[number] >= 2:
                self.since[number] = ctx.now()
                self.owner[number] = sender
                ctx.send(sender, task)
                return

    def on_done(self, message, sender, ctx):
        if message.id not in self.open or self.owner.get(message.id) != sender:
            return
        del self.open[message.id]
        self.results[message.id] = message.data
        if len(self.results) == self.maps:
            for part in range(3):
                pieces = [self.results[number][part] for number in range(self.maps)]
                self.open[self.maps + part] = Task(self.maps + part, "reduce", pieces)
        elif len(self.results) == self.maps + 3:
            self.over = True
            counts = {}
            for part in range(3):
                counts.update(self.results[self.maps + part])
            ctx.reply(self.job, Counted(counts))
