"""Each handing out has an id of its own; the first answer to any attempt at a piece of work counts."""

from labsupport import Node
from labsupport.lessons.l13_task_frameworks.map_reduce import Counted, Leave, Task


class Piece:
    def __init__(self, step, data):
        self.step, self.data = step, data
        self.given_at = self.result = None


class Coordinator(Node):
    def on_start(self, ctx):
        self.job, self.finished = None, False
        self.maps, self.reduces, self.attempts = [], [], []

    def on_count(self, message, sender, ctx):
        self.job = message
        self.maps = [Piece("map", text) for text in message.texts]
        self.advance(ctx)

    def on_free(self, message, sender, ctx):
        if self.finished:
            ctx.send(sender, Leave())
            return
        undone = [piece for piece in self.maps + self.reduces if piece.result is None]
        fresh = [piece for piece in undone if piece.given_at is None]
        ready = fresh or [piece for piece in undone if ctx.now() - piece.given_at > 2]
        if ready:
            piece = ctx.random.choice(ready)
            piece.given_at = ctx.now()
            self.attempts.append(piece)
            ctx.send(sender, Task(len(self.attempts), piece.step, piece.data))

    def on_done(self, message, sender, ctx):
        piece = self.attempts[message.id - 1]
        if piece.result is None:
            piece.result = message.data
            self.advance(ctx)

    def advance(self, ctx):
        if any(piece.result is None for piece in self.maps + self.reduces):
            return
        if not self.reduces:
            self.reduces = [Piece("reduce", [piece.result[part] for piece in self.maps]) for part in range(3)]
            return
        counts = {}
        for piece in self.reduces:
            counts.update(piece.result)
        ctx.reply(self.job, Counted(counts))
        self.finished = True
