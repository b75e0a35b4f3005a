"""One fast tick, no no-op unless needed, several commands per entry, backoff by one, and snapshots of the live state.

Model-written from the notebook alone. It was corrected to reject an InstallSnapshot of an earlier term.
"""

from labsupport import Error, Node
from labsupport.lessons.l17_raft_project.contract import (
    AppendEntries,
    AppendEntriesResponse,
    InstallSnapshot,
    KeyValueStore,
    MembershipChanged,
    NotLeader,
    RequestVote,
    RequestVoteResponse,
    as_client_request,
    not_leader_response,
    result_response,
)


class RaftNode(Node):
    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    def on_start(self, ctx):
        self.sm = self.state_machine()
        self.term, self.voted = ctx.load("term", 0), ctx.load("voted", {})
        members = sorted(self.initial_members or [ctx.me, *ctx.peers])
        self.cut = ctx.load("cut", {"index": 0, "term": 0, "members": members, "seen": {}, "sm": self.sm.snapshot()})
        self.rewind()
        # The snapshot and the log are saved separately, so the log may be the older of the two.
        start, entries = ctx.load("log", [0, []])
        self.log = dict(enumerate(entries, start + 1))
        self.trim()
        self.mode, self.boss, self.boss_at = "follower", None, -1.0
        self.inbox, self.owed, self.change = [], {}, None
        self.postpone(ctx)
        self.advance(ctx.load("commit", 0), ctx)
        ctx.set_timer("tick", ctx.random.uniform(0.001, 0.025))

    def rewind(self):
        self.sm.restore(self.cut["sm"])
        self.seen, self.commit = dict(self.cut["seen"]), self.cut["index"]

    def trim(self):
        index = self.cut["index"]
        conflict = index in self.log and self.log[index]["term"] != self.cut["term"]
        self.log = {i: e for i, e in self.log.items() if i > index and not conflict}

    def save_log(self, ctx):
        ctx.save(log=[self.cut["index"], list(self.log.values())], commit=self.commit)

    def save_cut(self, cut, ctx):
        self.cut = cut
        ctx.save(cut=cut)
        self.trim()
        self.save_log(ctx)

    def tip(self):
        return self.cut["index"] + len(self.log)

    def stamp(self, index):
        return self.log[index]["term"] if index in self.log else self.cut["term"]

    def team(self, upto=float("inf")):
        teams = [e["members"] for i, e in self.log.items() if "members" in e and i <= upto]
        return teams[-1] if teams else self.cut["members"]

    def enough(self, servers):
        return len([s for s in self.team() if s in servers]) * 2 > len(self.team())

    def postpone(self, ctx):
        self.deadline = ctx.now() + ctx.random.uniform(0.15, 0.3)

    def current(self, message, ctx):
        if message.term > self.term:
            if self.mode == "leader":
                self.postpone(ctx)
            self.term, self.mode, self.boss = message.term, "follower", None
            ctx.save(term=self.term)
        return message.term == self.term

    def cast(self, candidate, ctx):
        self.voted = {str(self.term): candidate}
        ctx.save(term=self.term, voted=self.voted)
        self.postpone(ctx)

    def on_timer(self, name, ctx):
        ctx.set_timer("tick", 0.025)
        inbox, self.inbox = self.inbox, []
        if self.mode == "leader":
            for start in range(0, len(inbox), 2):
                requests = [as_client_request(m) for m in inbox[start : start + 2]]
                self.owed[self.tip() + 1, self.term] = inbox[start : start + 2]
                self.add({"batch": [[r.client_id, r.sequence, r.command] for r in requests]}, ctx)
            for peer in self.team():
                if peer != ctx.me:
                    self.feed(peer, ctx)
            self.count(ctx)
            return
        for request in inbox:
            ctx.reply(request, not_leader_response(request, self.boss))
        if ctx.now() >= self.deadline and ctx.me in self.team():
            self.term, self.mode, self.boss, self.ayes = self.term + 1, "candidate", None, {ctx.me}
            self.cast(ctx.me, ctx)
            self.elected(ctx)
        if self.mode == "candidate":
            for peer in self.team():
                if peer not in self.ayes:
                    ctx.send(peer, RequestVote(self.term, self.stamp(self.tip()), self.tip()))

    def elected(self, ctx):
        if self.enough(self.ayes):
            self.mode, self.boss, self.cursor, self.acked, self.change = "leader", ctx.me, {}, {}, None
            if self.tip() > self.commit:
                self.add({}, ctx)

    def add(self, fields, ctx):
        self.log[self.tip() + 1] = {"term": self.term, **fields}
        self.save_log(ctx)

    def on_request_vote(self, message, sender, ctx):
        granted = (
            self.mode != "leader"
            and ctx.now() - self.boss_at >= 0.15
            and self.current(message, ctx)
            and self.voted.get(str(self.term), sender) == sender
            and (message.last_log_term, message.last_log_index) >= (self.stamp(self.tip()), self.tip())
        )
        if granted:
            self.cast(sender, ctx)
        ctx.send(sender, RequestVoteResponse(self.term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        if self.current(message, ctx) and self.mode == "candidate" and message.vote_granted:
            self.ayes.add(sender)
            self.elected(ctx)

    def picture(self):
        return {
            "index": self.commit,
            "term": self.stamp(self.commit),
            "members": self.team(self.commit),
            "seen": dict(self.seen),
            "sm": self.sm.snapshot(),
        }

    def feed(self, peer, ctx):
        prev = self.cursor.setdefault(peer, self.tip())
        if prev < self.cut["index"]:
            ctx.send(peer, InstallSnapshot(self.term, self.commit, self.stamp(self.commit), self.picture()))
        else:
            entries = [self.log[i] for i in range(prev + 1, min(self.tip(), prev + 3) + 1)]
            ctx.send(
                peer, AppendEntries(self.term, prev, self.stamp(prev), entries, min(self.commit, prev + len(entries)))
            )

    def obey(self, message, sender, ctx):
        if not self.current(message, ctx):
            return False
        self.mode, self.boss, self.boss_at = "follower", sender, ctx.now()
        self.postpone(ctx)
        return True

    def on_append_entries(self, message, sender, ctx):
        prev = message.prev_log_index
        if (
            not self.obey(message, sender, ctx)
            or prev > self.tip()
            or (prev in self.log and self.stamp(prev) != message.prev_log_term)
        ):
            ctx.send(sender, AppendEntriesResponse(self.term, False, None, prev))  # The hint echoes the request.
            return
        for index, entry in enumerate(message.entries, prev + 1):
            if index in self.log and self.stamp(index) != entry["term"]:
                self.log = {i: e for i, e in self.log.items() if i < index}
                self.save_log(ctx)
            if index > self.tip():
                self.log[index] = entry
                self.save_log(ctx)
        match = prev + len(message.entries)
        ctx.send(sender, AppendEntriesResponse(self.term, True, match, prev))
        self.advance(min(match, message.leader_commit), ctx)

    def on_install_snapshot(self, message, sender, ctx):
        if not self.obey(message, sender, ctx):
            ctx.send(sender, AppendEntriesResponse(self.term, False, None, -1))
            return
        if message.last_included_index > self.commit:
            self.save_cut(message.state, ctx)
            self.rewind()
        ctx.send(sender, AppendEntriesResponse(self.term, True, message.last_included_index, -1))

    def on_append_entries_response(self, message, sender, ctx):
        if not self.current(message, ctx) or self.mode != "leader" or sender not in self.cursor:
            return
        if message.success:
            self.acked[sender] = max(self.acked.get(sender, 0), message.match_index)
            self.cursor[sender] = max(self.cursor[sender], message.match_index)
            self.count(ctx)
        elif message.last_log_index == self.cursor[sender] > self.acked.get(sender, 0):
            self.cursor[sender] -= 1
            self.feed(sender, ctx)

    def count(self, ctx):
        for index in range(self.tip(), self.commit, -1):
            if self.stamp(index) == self.term and self.enough(
                [ctx.me, *(s for s in self.acked if self.acked[s] >= index)]
            ):
                self.advance(index, ctx)
                break
        if self.team() == self.team(self.commit):
            if self.change:
                ctx.reply(self.change, MembershipChanged(self.team()))
                self.change = None
            if ctx.me not in self.team():
                self.mode, self.boss = "follower", None

    def advance(self, index, ctx):
        while self.commit < index:
            self.commit += 1
            entry = self.log[self.commit]
            owed = self.owed.pop((self.commit, entry["term"]), None)
            for position, (client, number, command) in enumerate(entry.get("batch", [])):
                latest, result = self.seen.get(client, (0, None))
                if client is None or number > latest:
                    result = self.sm.apply(command)
                    if client is not None:
                        self.seen[client] = [number, result]
                if owed and (client is None or number >= latest):
                    ctx.reply(owed[position], result_response(owed[position], result))
        if self.commit - self.cut["index"] >= self.snapshot_threshold:
            self.save_cut(self.picture(), ctx)

    def on_client_request(self, message, sender, ctx):
        request = as_client_request(message)
        if self.mode != "leader":
            ctx.reply(message, not_leader_response(message, self.boss))
        elif request.client_id in self.seen and self.seen[request.client_id][0] == request.sequence:
            ctx.reply(message, result_response(message, self.seen[request.client_id][1]))
        else:
            self.inbox.append(message)

    on_read = on_write = on_cas = on_client_request

    def on_add_server(self, message, sender, ctx):
        self.reshape(message, {*self.team(), message.server}, ctx)

    def on_remove_server(self, message, sender, ctx):
        self.reshape(message, set(self.team()) - {message.server}, ctx)

    def reshape(self, message, team, ctx):
        if self.mode != "leader":
            ctx.reply(message, NotLeader(self.boss))
        elif self.stamp(self.commit) != self.term or self.team() != self.team(self.commit):
            if self.stamp(self.tip()) != self.term:
                self.add({}, ctx)
            ctx.reply(message, Error(11, "not yet"))
        else:
            self.change = message
            if team != set(self.team()):
                self.add({"members": sorted(team)}, ctx)
