"""Replies to Free with the head of a queue; a timer for each task puts it at the back again after two seconds."""

from collections import deque

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.finished = None, False
        self.todo, self.waiting, self.maps, self.sums = {}, deque(), [], []

    def add(self, task):
        self.todo[task.id] = task
        self.waiting.append(task.id)

    def add_reduces(self):
        for part in range(3):
            self.add(Task(len(self.job.texts) + part, "reduce", [found[part] for found in self.maps]))

    def on_count(self, message, sender, ctx):
        self.job = message
        for number, text in enumerate(message.texts):
            self.add(Task(number, "map", text))
        if not message.texts:
            self.add_reduces()

    def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.reply(message, Leave())
        elif self.waiting:
            number = self.waiting.popleft()
            ctx.reply(message, self.todo[number])
            ctx.set_timer(str(number), 2)

    def on_timer(self, name, ctx):
        if int(name) in self.todo:
            self.waiting.append(int(name))

    def on_done(self, message, sender, ctx):
        task = self.todo.pop(message.id, None)
        if task is None:
            return
        ctx.cancel_timer(str(task.id))
        if task.id in self.waiting:
            self.waiting.remove(task.id)
        if task.step == "map":
            self.maps.append(message.data)
            if not self.todo:
                self.add_reduces()
        else:
            self.sums.append(message.data)
            if not self.todo:
                self.finished = True
                ctx.reply(self.job, Counted({word: n for sums in self.sums for word, n in sums.items()}))
