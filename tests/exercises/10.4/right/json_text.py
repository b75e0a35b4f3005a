"""Keeps the snapshot as one JSON text of key and value pairs, so that it shares nothing with the live store."""

import json

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        self.freeze(self.last_applied, self.log.term_at(self.last_applied), self.log[self.last_applied :], ctx)

    def load_snapshot(self, ctx):
        text = ctx.load("snapshot", None)
        if text is None:
            self.state, self.last_applied, self.commit_index = {}, 0, 0
            return
        count, term, pairs = json.loads(text)
        self.state, self.last_applied, self.commit_index = dict(pairs), count, count
        self.log = Log(list(self.log), count, term)

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.commit_index:
            return
        fits = (
            len(self.log) >= message.last_included_index
            and self.log.term_at(message.last_included_index) == message.last_included_term
        )
        self.state, self.last_applied, self.commit_index = (
            dict(message.state),
            message.last_included_index,
            message.last_included_index,
        )
        self.freeze(
            message.last_included_index,
            message.last_included_term,
            self.log[message.last_included_index :] if fits else [],
            ctx,
        )

    def freeze(self, count, term, rest, ctx):
        self.log = Log(rest, count, term)
        ctx.save(snapshot=json.dumps([count, term, list(self.state.items())]), log=list(self.log))
