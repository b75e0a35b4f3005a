"""A queue of tasks that wait; a timer for each one given out puts it back at the front after two seconds."""

from collections import deque

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.tasks, self.results, self.waiting, self.over = [], {}, deque(), False

    def add(self, step, data):
        self.waiting.append(len(self.tasks))
        self.tasks.append(Task(len(self.tasks), step, data))

    def on_count(self, message, sender, ctx):
        self.job, self.maps = message, len(message.texts)
        for text in message.texts:
            self.add("map", text)
        self.go_on(ctx)

    def on_free(self, message, sender, ctx):
        if self.over:
            ctx.send(sender, Leave())
        elif self.waiting:
            number = self.waiting.popleft()
            ctx.send(sender, self.tasks[number])
            ctx.set_timer(str(number), 2)

    def on_timer(self, name, ctx):
        if int(name) not in self.results:
            self.waiting.appendleft(int(name))

    def on_done(self, message, sender, ctx):
        if message.id in self.results:
            return
        self.results[message.id] = message.data
        if message.id in self.waiting:
            self.waiting.remove(message.id)
        self.go_on(ctx)

    def go_on(self, ctx):
        if len(self.results) == self.maps:
            for part in range(3):
                self.add("reduce", [self.results[number][part] for number in range(self.maps)])
        elif len(self.results) == self.maps + 3:
            counts = {}
            for part in range(3):
                counts.update(self.results[self.maps + part])
            self.over = True
            ctx.reply(self.job, Counted(counts))
