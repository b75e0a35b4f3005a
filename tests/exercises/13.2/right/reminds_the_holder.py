"""A worker that asks while it holds a task is sent the same task again; anybody else gets it two seconds after the
holder was first given it."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.finished, self.counts = None, False, {}
        self.todo, self.holder, self.parts = {}, {}, [[], [], []]

    def on_count(self, message, sender, ctx):
        self.job = message
        self.todo = {3 + number: Task(3 + number, "map", text) for number, text in enumerate(message.texts)}
        self.reduce_when_mapped()

    def reduce_when_mapped(self):
        if not self.todo:
            self.todo = {part: Task(part, "reduce", self.parts[part]) for part in range(3)}

    def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.send(sender, Leave())
            return
        for number, task in self.todo.items():
            if self.holder.get(number) == sender:
                ctx.send(sender, task)
                return
        for number, task in self.todo.items():
            if number not in self.holder:
                self.holder[number] = sender
                ctx.set_timer(str(number), 2)
                ctx.send(sender, task)
                return

    def on_timer(self, name, ctx):
        self.holder.pop(int(name), None)

    def on_done(self, message, sender, ctx):
        task = self.todo.pop(message.id, None)
        if task is None:
            return
        if task.step == "map":
            for part, found in zip(self.parts, message.data):
                part.append(found)
            self.reduce_when_mapped()
        else:
            self.counts.update(message.data)
            if not self.todo:
                self.finished = True
                ctx.reply(self.job, Counted(self.counts))
