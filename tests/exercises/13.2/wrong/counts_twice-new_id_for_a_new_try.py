"""Gives a task a new id when it hands it out again, and takes both answers, since both ids are known. Breaks 'the
counts are right, although workers are slow': the slow one's words count twice."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.client, self.finished, self.step = None, False, None
        self.last_id, self.open, self.given = 0, [], {}
        self.results = {}

    def on_count(self, message, sender, ctx):
        self.client = message
        self.begin("map", message.texts)

    def begin(self, step, pieces):
        self.step, self.open, self.wanted = step, list(pieces), len(pieces)
        self.given, self.results = {}, {}

    def on_free(self, message, sender, ctx):
        if self.finished:
            return ctx.send(sender, Leave())
        for id, (data, at) in list(self.given.items()):
            if id not in self.results and ctx.now() - at >= 2:
                self.given[id] = data, float("inf")  # it goes on under another number
                self.open.append(data)
        if self.open:
            self.last_id += 1
            data = self.open.pop(0)
            self.given[self.last_id] = data, ctx.now()
            ctx.send(sender, Task(self.last_id, self.step, data))

    def on_done(self, message, sender, ctx):
        if message.id not in self.given or message.id in self.results:
            return
        self.results[message.id] = message.data
        if len(self.results) < self.wanted or self.open:
            return
        results = list(self.results.values())
        if self.step == "map":
            self.begin("reduce", [[parts[i] for parts in results] for i in range(3)])
        else:
            self.finished = True
            ctx.reply(self.client, Counted({word: n for part in results for word, n in part.items()}))
