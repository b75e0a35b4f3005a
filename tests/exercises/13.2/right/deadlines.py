"""A queue of what waits, and a deadline for each task that somebody has; tasks are known by step and place."""

from collections import deque

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.waiting, self.deadlines, self.over = deque(), {}, False

    def on_count(self, message, sender, ctx):
        self.client = message
        self.maps = self.enqueue("map", message.texts, 0)
        self.reduces = None

    def enqueue(self, step, inputs, first):
        tasks = [Task(first + place, step, data) for place, data in enumerate(inputs)]
        self.waiting.extend(tasks)
        return {task.id: None for task in tasks}

    def on_free(self, message, sender, ctx):
        if self.over:
            return ctx.send(sender, Leave())
        for number, (task, deadline) in list(self.deadlines.items()):
            if ctx.now() > deadline:
                del self.deadlines[number]
                self.waiting.appendleft(task)
        if self.waiting:
            task = self.waiting.popleft()
            self.deadlines[task.id] = (task, ctx.now() + 2)
            ctx.send(sender, task)

    def on_done(self, message, sender, ctx):
        self.deadlines.pop(message.id, None)
        self.waiting = deque(task for task in self.waiting if task.id != message.id)
        if message.id in self.maps:
            self.maps[message.id] = message.data
            if self.reduces is None and None not in self.maps.values():
                parts = zip(*self.maps.values(), strict=True)
                self.reduces = self.enqueue("reduce", [list(part) for part in parts], 1_000)
        elif not self.over:
            self.reduces[message.id] = message.data
            if None not in self.reduces.values():
                self.over = True
                ctx.reply(self.client, Counted({word: n for part in self.reduces.values() for word, n in part.items()}))
