"""Counts all entries on the disk as carried out when it starts. Breaks "`self.last_applied` and
`self.commit_index`, which count what is in `self.state`": the entries behind the snapshot are never carried out."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        last_term = self.log.term_at(self.last_applied)
        self.log = Log(self.log[self.last_applied :], self.last_applied, last_term)
        ctx.save(log=list(self.log), start=self.last_applied, last_term=last_term, state=self.state)

    def load_snapshot(self, ctx):
        start = ctx.load("start", 0)
        self.log = Log(self.log, start, ctx.load("last_term", 0))
        self.state = ctx.load("state", {})
        self.last_applied = self.commit_index = len(self.log)

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.last_applied:
            return
        rest = []
        if self.log.term_at(message.last_included_index) == message.last_included_term:
            rest = self.log[message.last_included_index :]
        self.log = Log(rest, message.last_included_index, message.last_included_term)
        self.state = message.state
        self.last_applied = self.commit_index = message.last_included_index
        ctx.save(
            log=list(rest), start=message.last_included_index, last_term=message.last_included_term, state=message.state
        )
