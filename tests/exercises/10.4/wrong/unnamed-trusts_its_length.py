"""Ignores a snapshot if its own log is as long. Breaks "a node that … was away for long, has the same store as the
others": its log has a long tail of its own from when it led alone, and the leader no longer has the entries to
replace it."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def replace_beginning(self, count, last_term, rest, ctx):
        ctx.save(log=list(rest), snapshot=[count, last_term, self.state])
        self.log = Log(rest, count, last_term)

    def take_snapshot(self, ctx):
        count = self.last_applied
        self.replace_beginning(count, self.log.term_at(count), self.log[count:], ctx)

    def load_snapshot(self, ctx):
        count, last_term, self.state = ctx.load("snapshot", [0, 0, {}])
        self.log = Log(list(self.log), last_included_index=count, last_included_term=last_term)
        self.last_applied = count
        self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > len(self.log):
            known = self.log.term_at(message.last_included_index) == message.last_included_term
            self.state = dict(message.state)
            self.last_applied = self.commit_index = message.last_included_index
            self.replace_beginning(
                message.last_included_index,
                message.last_included_term,
                self.log[message.last_included_index :] if known else [],
                ctx,
            )
