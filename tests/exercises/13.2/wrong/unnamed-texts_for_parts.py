"""A reduce gets all parts of one text, and not one part of all texts."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.request = None
        self.finished = False
        self.tasks, self.given, self.found = {}, {}, {}
        self.reduces = []

    def add(self, step, data):
        number = len(self.tasks)
        self.tasks[number] = Task(number, step, data)
        return number

    def on_count(self, message, sender, ctx):
        self.request = message
        for text in message.texts:
            self.add("map", text)

    def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.send(sender, Leave())
            return
        for number, task in self.tasks.items():
            if number not in self.found and ctx.now() - self.given.get(number, float("-inf")) >= 2:
                self.given[number] = ctx.now()
                ctx.send(sender, task)
                return

    def on_done(self, message, sender, ctx):
        if message.id in self.found:
            return
        self.found[message.id] = message.data
        if len(self.found) < len(self.tasks):
            return
        if not self.reduces:
            maps = list(self.found.values())
            self.reduces = [self.add("reduce", parts) for parts in maps[:3]]
        else:
            counts = {}
            for number in self.reduces:
                counts.update(self.found[number])
            self.finished = True
            ctx.reply(self.request, Counted(counts))
