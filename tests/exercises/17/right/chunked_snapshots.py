"""Timeouts of 150 to 300 ms, snapshots in chunks, catch-up before joining, and a saved commit index."""

import copy
import json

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

HEARTBEAT_S = 0.05
TIMEOUT_S = (0.15, 0.3)
PER_MESSAGE = 64
ALWAYS_NO_OP = True


class Core(Node):
    state_machine = KeyValueStore
    initial_members = None
    snapshot_threshold = 100

    def on_start(self, ctx):
        self.machine = self.state_machine()
        self.term, self.vote, self.log = ctx.load("term", 0), ctx.load("vote"), ctx.load("log", [])
        first = sorted(self.initial_members or [ctx.me, *ctx.peers])
        self.adopt(ctx.load("snap", {"index": 0, "term": 0, "members": first, "sessions": {}}))
        self.role, self.leader, self.heard, self.waiting = "follower", None, None, {}
        self.wind(ctx)

    def adopt(self, snap):
        self.snap, self.sessions = snap, copy.deepcopy(snap["sessions"])
        self.commit = self.base = snap["index"]
        if self.base:
            self.machine.restore(copy.deepcopy(snap["machine"]))

    def wind(self, ctx):
        ctx.set_timer("election", ctx.random.uniform(*TIMEOUT_S))

    def last(self):
        return self.base + len(self.log)

    def term_at(self, i):
        if i == self.base:
            return self.snap["term"]
        return self.log[i - self.base - 1]["term"] if self.base < i <= self.last() else None

    def members(self, upto=None):
        entries = self.log if upto is None else self.log[: upto - self.base]
        return next((e["members"] for e in reversed(entries) if "members" in e), self.snap["members"])

    def changing(self):
        return any("members" in e for e in self.log[self.commit - self.base :])

    def most(self, names):
        return 2 * len(set(names) & set(self.members())) > len(self.members())

    def targets(self, ctx):
        return [n for n in self.members() if n != ctx.me]

    def see(self, term, ctx):
        if term > self.term:
            if self.role == "leader":
                self.wind(ctx)
            self.term, self.vote, self.role, self.leader = term, None, "follower", None
            ctx.save(term=term, vote=None)

    def on_timer(self, name, ctx):
        if name == "beat":
            if self.role == "leader":
                for peer in self.targets(ctx):
                    self.push(peer, ctx)
                ctx.set_timer("beat", HEARTBEAT_S)
            return
        self.wind(ctx)
        if self.role != "leader" and (ctx.me in self.members() or ctx.me in self.members(self.commit)):
            self.term, self.vote, self.role, self.leader, self.votes = (
                self.term + 1,
                ctx.me,
                "candidate",
                None,
                {ctx.me},
            )
            ctx.save(term=self.term, vote=self.vote)
            for peer in self.targets(ctx):
                ctx.send(peer, RequestVote(self.term, self.term_at(self.last()), self.last()))
            self.count(ctx)

    def count(self, ctx):
        if self.most(self.votes):
            self.role, self.leader, self.match = "leader", ctx.me, {}
            self.next = {peer: self.last() + 1 for peer in self.targets(ctx)}
            self.on_timer("beat", ctx)
            if ALWAYS_NO_OP:
                self.add({}, None, ctx)

    def on_request_vote(self, m, sender, ctx):
        if m.term >= self.term and (
            self.role == "leader" or (self.heard is not None and ctx.now() - self.heard < TIMEOUT_S[0])
        ):
            return
        self.see(m.term, ctx)
        yes = (
            m.term == self.term
            and self.vote in (None, sender)
            and (m.last_log_term, m.last_log_index) >= (self.term_at(self.last()), self.last())
        )
        if yes:
            self.vote = sender
            ctx.save(vote=sender)
            self.wind(ctx)
        ctx.send(sender, RequestVoteResponse(self.term, yes))

    def on_request_vote_response(self, m, sender, ctx):
        self.see(m.term, ctx)
        if self.role == "candidate" and m.term == self.term and m.vote_granted:
            self.votes.add(sender)
            self.count(ctx)

    def push(self, peer, ctx):
        prev = self.next.setdefault(peer, self.last() + 1) - 1
        if prev < self.base:
            return self.push_snapshot(peer, ctx)
        entries = self.log[prev - self.base :][:PER_MESSAGE]
        ctx.send(peer, AppendEntries(self.term, prev, self.term_at(prev), entries, self.commit))

    def push_snapshot(self, peer, ctx):
        ctx.send(peer, InstallSnapshot(self.term, self.base, self.snap["term"], self.snap))

    def obey(self, m, sender, ctx):
        self.see(m.term, ctx)
        if m.term < self.term:
            ctx.send(sender, AppendEntriesResponse(self.term, False, None, self.last()))
            return False
        self.role, self.leader, self.heard = "follower", sender, ctx.now()
        self.wind(ctx)
        return True

    def on_append_entries(self, m, sender, ctx):
        if not self.obey(m, sender, ctx):
            return
        if m.prev_log_index >= self.base and self.term_at(m.prev_log_index) != m.prev_log_term:
            return ctx.send(sender, AppendEntriesResponse(self.term, False, None, m.prev_log_index - 1))
        for i, entry in enumerate(m.entries, m.prev_log_index + 1):
            if i > self.base and self.term_at(i) != entry["term"]:
                self.log[i - self.base - 1 :] = [entry]
                ctx.save(log=self.log)
        reach = m.prev_log_index + len(m.entries)
        ctx.send(sender, AppendEntriesResponse(self.term, True, reach, self.last()))
        self.commit_to(min(reach, m.leader_commit), ctx)

    def on_install_snapshot(self, m, sender, ctx):
        if self.obey(m, sender, ctx):
            self.install(m.state, sender, ctx)

    def install(self, snap, sender, ctx):
        if snap["index"] > self.commit:
            self.log = self.log[snap["index"] - self.base :] if self.term_at(snap["index"]) == snap["term"] else []
            ctx.save(log=self.log, snap=snap)
            self.adopt(snap)
        ctx.send(sender, AppendEntriesResponse(self.term, True, snap["index"], self.last()))

    def on_append_entries_response(self, m, sender, ctx):
        self.see(m.term, ctx)
        if self.role != "leader" or m.term != self.term or sender not in self.next:
            return
        known = self.match.get(sender, 0)
        if m.success and m.match_index > known:
            self.match[sender], self.next[sender] = m.match_index, m.match_index + 1
            if m.match_index < self.last():
                self.push(sender, ctx)
            self.advance(ctx)
        elif not m.success and known <= m.last_log_index < self.next[sender] - 1:
            self.next[sender] -= 1
            self.push(sender, ctx)

    def advance(self, ctx):
        for i in range(self.last(), self.commit, -1):
            if self.term_at(i) == self.term and self.most([ctx.me] + [n for n in self.match if self.match[n] >= i]):
                self.commit_to(i, ctx)
                break
        if ctx.me not in self.members() and not self.changing():
            self.role, self.leader = "follower", None

    def commit_to(self, index, ctx):
        while self.commit < index:
            entry = self.log[self.commit - self.base]
            self.commit += 1
            request = self.waiting.pop((self.commit, entry["term"]), None)
            if "members" in entry and request is not None:
                ctx.reply(request, MembershipChanged(entry["members"]))
            if "command" in entry:
                who, number = entry["who"]
                seen, result = self.sessions.get(who, [0, None])
                if who is None or number > seen:
                    result = self.machine.apply(copy.deepcopy(entry["command"]))
                    if who is not None:
                        self.sessions[who] = [number, copy.deepcopy(result)]
                if request is not None and (who is None or number >= seen):
                    ctx.reply(request, result_response(request, result))
        if self.commit - self.base >= self.snapshot_threshold:
            self.snap = {
                "index": self.commit,
                "term": self.term_at(self.commit),
                "members": self.members(self.commit),
                "sessions": copy.deepcopy(self.sessions),
                "machine": self.machine.snapshot(),
            }
            self.log, self.base = self.log[self.commit - self.base :], self.commit
            ctx.save(log=self.log, snap=self.snap)

    def add(self, fields, request, ctx):
        self.log.append({"term": self.term, **fields})
        ctx.save(log=self.log)
        self.waiting[self.last(), self.term] = request
        for peer in self.targets(ctx):
            if self.next.setdefault(peer, self.last()) == self.last():
                self.push(peer, ctx)
        self.advance(ctx)

    def on_client_request(self, m, sender, ctx):
        if self.role != "leader":
            return ctx.reply(m, not_leader_response(m, self.leader))
        r = as_client_request(m)
        self.add({"command": r.command, "who": [r.client_id, r.sequence]}, m, ctx)

    on_read = on_write = on_cas = on_client_request

    def change(self, m, wanted, ctx):
        if self.role != "leader":
            return ctx.reply(m, NotLeader(self.leader))
        if self.term_at(self.last()) != self.term:
            self.add({}, None, ctx)
        if self.changing() or self.term_at(self.commit) != self.term:
            return ctx.reply(m, Error(11, "try again"))
        if wanted == set(self.members()):
            return ctx.reply(m, MembershipChanged(sorted(wanted)))
        self.add({"members": sorted(wanted)}, m, ctx)

    def on_add_server(self, m, sender, ctx):
        self.change(m, {*self.members(), m.server}, ctx)

    def on_remove_server(self, m, sender, ctx):
        self.change(m, set(self.members()) - {m.server}, ctx)


class RaftNode(Core):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.pieces, self.learners = (None, {}), []
        self.commit_to(ctx.load("commit", 0), ctx)

    def commit_to(self, index, ctx):
        if index > self.commit:
            ctx.save(commit=index)
        super().commit_to(index, ctx)

    def push_snapshot(self, peer, ctx):
        text = json.dumps(self.snap)
        size = len(text) // 3 + 1
        for n in range(3):
            ctx.send(
                peer,
                InstallSnapshot(self.term, self.base, self.snap["term"], {"n": n, "text": text[n * size :][:size]}),
            )

    def on_install_snapshot(self, m, sender, ctx):
        if not self.obey(m, sender, ctx):
            return
        if self.pieces[0] != (m.term, m.last_included_index):
            self.pieces = ((m.term, m.last_included_index), {})
        parts = self.pieces[1]
        parts[m.state["n"]] = m.state["text"]
        if len(parts) == 3:
            self.pieces = (None, {})
            self.install(json.loads(parts[0] + parts[1] + parts[2]), sender, ctx)

    def targets(self, ctx):
        extra = self.learners if self.role == "leader" else []
        return sorted({*super().targets(ctx), *extra} - {ctx.me})

    async def on_add_server(self, m, sender, ctx):
        """Let the new server catch up as a non-voting member first."""
        if self.role == "leader" and m.server not in self.members() and m.server != ctx.me:
            goal, term, deadline = self.commit, self.term, ctx.now() + 1
            self.learners.append(m.server)
            self.push(m.server, ctx)
            while self.term == term and self.match.get(m.server, 0) < goal and ctx.now() < deadline:
                await ctx.sleep(0.02)
            self.learners.remove(m.server)
            if self.role == "leader" and self.match.get(m.server, 0) < goal:
                return ctx.reply(m, Error(11, "the new server has not caught up"))
        super().on_add_server(m, sender, ctx)
