"""A queue of waiting tasks, and a timer for each that is handed out; when it rings, the task goes to the front of the
queue.
"""

from collections import deque

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.waiting = deque()
        self.tasks = {}
        self.results = {}
        self.request = None
        self.step = None

    def begin(self, step, pieces):
        self.step = step
        self.numbers = range(len(self.tasks), len(self.tasks) + len(pieces))
        for number, data in zip(self.numbers, pieces, strict=True):
            self.tasks[number] = Task(number, step, data)
            self.waiting.append(number)

    def on_count(self, message, sender, ctx):
        if self.request is not None:
            return
        self.request = message
        self.begin("map", message.texts)
        self.check_step(ctx)

    def on_free(self, message, sender, ctx):
        if self.step == "over":
            ctx.send(sender, Leave())
        elif self.waiting:
            number = self.waiting.popleft()
            ctx.send(sender, self.tasks[number])
            ctx.set_timer(f"late {number}", 2.0)

    def on_timer(self, name, ctx):
        number = int(name.split()[1])
        if number not in self.results:
            self.waiting.appendleft(number)

    def on_done(self, message, sender, ctx):
        if message.id in self.results or message.id not in self.tasks:
            return
        self.results[message.id] = message.data
        ctx.cancel_timer(f"late {message.id}")
        if message.id in self.waiting:
            self.waiting.remove(message.id)
        self.check_step(ctx)

    def check_step(self, ctx):
        if not all(number in self.results for number in self.numbers):
            return
        found = [self.results[number] for number in self.numbers]
        if self.step == "map":
            self.begin("reduce", [[parts[part] for parts in found] for part in range(3)])
        elif self.step == "reduce":
            self.step = "over"
            ctx.reply(self.request, Counted({word: count for part in found for word, count in part.items()}))
