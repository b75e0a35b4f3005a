"""Keeps the snapshot as one JSON text of key and value pairs, so that it shares nothing with the live store."""

import json

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def compact(self, ctx):
        self.freeze(self.applied, self.log.term_at(self.applied), self.log[self.applied :], ctx)

    def restore(self, ctx):
        text = ctx.load("snapshot", None)
        if text is None:
            self.state, self.applied, self.commit = {}, 0, 0
            return
        count, term, pairs = json.loads(text)
        self.state, self.applied, self.commit = dict(pairs), count, count
        self.log = Log(list(self.log), count, term)

    def install(self, message, ctx):
        if message.count <= self.commit:
            return
        fits = len(self.log) >= message.count and self.log.term_at(message.count) == message.last_term
        self.state, self.applied, self.commit = dict(message.state), message.count, message.count
        self.freeze(message.count, message.last_term, self.log[message.count :] if fits else [], ctx)

    def freeze(self, count, term, rest, ctx):
        self.log = Log(rest, count, term)
        ctx.save(snapshot=json.dumps([count, term, list(self.state.items())]), log=list(self.log))
