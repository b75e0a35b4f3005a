"""Each handing out has a new id; the first answer to any attempt at a piece of work counts."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Coordinator(Node):
    def on_start(self, ctx):
        self.work, self.attempts, self.over = [], [], False

    def add(self, step, inputs):
        self.work += [{"step": step, "data": data, "at": None, "result": None} for data in inputs]

    def on_count(self, message, sender, ctx):
        self.job = message
        self.add("map", message.texts)
        self.go_on(ctx)

    def on_free(self, message, sender, ctx):
        if self.over:
            ctx.send(sender, Leave())
            return
        for piece in self.work:
            if piece["result"] is None and (piece["at"] is None or ctx.now() > piece["at"] + 2):
                piece["at"] = ctx.now()
                self.attempts.append(piece)
                ctx.send(sender, Task(len(self.attempts), piece["step"], piece["data"]))
                return

    def on_done(self, message, sender, ctx):
        piece = self.attempts[message.id - 1]
        if piece["result"] is None:
            piece["result"] = message.data
            self.go_on(ctx)

    def go_on(self, ctx):
        results = [piece["result"] for piece in self.work]
        if None in results:
            return
        if len(results) == len(self.job.texts):
            self.add("reduce", [[found[part] for found in results] for part in range(3)])
        else:
            self.over = True
            ctx.reply(self.job, Counted({word: n for part in results[-3:] for word, n in part.items()}))
