"""It assigns the Example's tasks, whatever the job is."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.tasks = []
        self.results = 0

    def on_count(self, message, sender, ctx):
        self.tasks = [Task(1, "map", "a rose is a rose"), Task(2, "map", "is it a rose")]

    def on_free(self, message, sender, ctx):
        if self.tasks:
            ctx.send(sender, self.tasks.pop())

    def on_done(self, message, sender, ctx):
        self.results += 1
        if self.results == 2:
            self.tasks = [
                Task(3, "reduce", [{"a": 2}, {"a": 1}]),
                Task(4, "reduce", [{"rose": 2}, {"it": 1, "rose": 1}]),
                Task(5, "reduce", [{"is": 1}, {"is": 1}]),
            ]
