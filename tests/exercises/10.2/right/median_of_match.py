"""Follows the receiver rules of figure 2, and takes the median of the match indexes as the commit index."""

import logging

from labsupport.lessons.l10_raft.raft import WithoutReplication

logger = logging.getLogger("raft")


class Replication(WithoutReplication):
    @property
    def last_index(self) -> int:
        return len(self.log)

    def is_up_to_date(self, message) -> bool:
        last_term = self.log.term_at(self.last_index)
        if message.last_log_term != last_term:
            return message.last_log_term > last_term
        return message.last_log_index >= self.last_index

    def _find_conflict(self, prev: int, entries) -> int | None:
        for offset, entry in enumerate(entries):
            if self.log.term_at(prev + offset + 1) != entry.term:
                return offset
        return None

    def handle_append_entries(self, message, ctx) -> int | None:
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            logger.debug("%s rejects entries after %d", ctx.me, message.prev_log_index)
            return None
        offset = self._find_conflict(message.prev_log_index, message.entries)
        if offset is not None:
            self.replace_entries_after(message.prev_log_index + offset, message.entries[offset:], ctx)
        last_new = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, last_new))
        return last_new

    def advance_commit_index(self, ctx) -> None:
        matched = sorted([self.last_index, *(self.match_index[peer] for peer in ctx.peers)], reverse=True)
        index = matched[len(matched) // 2]
        if index > self.commit_index and self.log.term_at(index) == self.current_term:
            self.commit_index = index
