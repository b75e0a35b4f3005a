"""Check every reply to a client in a random conversation against the log that the cluster has committed."""

from __future__ import annotations

import contextlib
import dataclasses
from collections.abc import Mapping, Sequence

from labsupport.lessons.l10_raft.checks.model import KEYS, STEP_S, Conversation, state_after
from labsupport.lessons.l10_raft.checks.scripted import RaftTrial, acknowledgement
from labsupport.lessons.l10_raft.log import Entry
from labsupport.lessons.l10_raft.messages import InstallSnapshot
from labsupport.lessons.l10_raft.raft import KEY_DOES_NOT_EXIST, PRECONDITION_FAILED
from labsupport.node.messages import ERROR_CODES
from labsupport.sim.scripted import Packet

ROUND_TRIP_S = 0.04
MODEL_GOAL = "the model judges a reply or the whole conversation"


@dataclasses.dataclass
class Request:
    """A client's request, with n1's term and the lengths of its log and of the committed log when it was sent."""

    command: list
    term: int
    last_index: int
    commit_index: int
    sent_s: float
    is_answered: bool = False


class BeyondModel(Exception):
    """Ends a conversation without a failure, because n1 has appended an entry that the model cannot attribute."""


class ClientConversation(Conversation):
    """A conversation in which n1 may append entries of its own, or share one entry among several reads."""

    false_leader_requirement = 4

    def __init__(self, trial: RaftTrial, nodes: int) -> None:
        super().__init__(trial, nodes)
        self.requests: dict[int, Request] = {}
        self.replies: list[Packet] = []
        self.reported: set[int] = set()  # These are the indexes of the updates whose result a client has received.
        self.appended: list[Entry] = []
        self.is_beyond_model = False

    def run(self, frequencies: Mapping[str, int]) -> None:
        """Take random steps for as long as the model applies. The cases with whole clusters judge any design."""
        with contextlib.suppress(BeyondModel):
            super().run(frequencies)
        has_judged_reply = any(request.is_answered for request in self.requests.values())
        self.world.reached(MODEL_GOAL, has_judged_reply or not self.is_beyond_model)

    def wait(self, duration_s: float) -> None:
        """Let time pass, and end the conversation if the model no longer applies."""
        super().wait(duration_s)
        if self.is_beyond_model:
            raise BeyondModel

    def _is_attributable(self, entry: Entry) -> bool:
        """Return False for a command in n1's own format, and for one that may have waited since an earlier term."""
        match entry.command:
            case ["read", _]:
                return True
            case ["write", _, _] | ["cas", _, _, _]:
                terms = [one.term for one in self.requests.values() if one.command == entry.command]
                earlier = (term for term in terms if term < entry.term)
                return all(terms.count(term) <= self.appended.count(Entry(term, entry.command)) for term in earlier)
        return False

    def sent(self, packet: Packet) -> None:
        """Collect the replies, which are checked once the model has taken its step."""
        known = len(self.log)
        super().sent(packet)
        for entry in self.log[known:]:
            self.is_beyond_model |= not self._is_attributable(entry)
            self.appended.append(entry)
        if packet.receiver == "ann":
            self.replies.append(packet)

    def command(self, log: Sequence[Entry]) -> list:
        """Return an update, a read, or the previous command again."""
        previous = [request.command for request in self.requests.values()][-1:]
        return self.random.choice(
            [super().command(log), super().command(log), ["read", self.random.choice(KEYS)], *previous]
        )

    def request(self, command: list) -> int:
        """Send a request, and remember it."""
        request = Request(command, self.term, len(self.log), len(self.committed), self.world.now_s)
        request_id = super().request(command)
        self.requests[request_id] = request
        self._check_replies()
        return request_id

    def deliver(self, sender: str, message: object) -> None:
        """Deliver a server's message, and check the replies before and after it."""
        self._check_replies()
        super().deliver(sender, message)
        self._check_replies()

    def _check_replies(self) -> None:
        while self.replies:
            reply = self.replies.pop(0)
            if request := self.requests.get(reply.in_reply_to or 0):
                self.require(not request.is_answered, f"replied twice to {request.command}", requirement=1)
                request.is_answered = True
                self._check_reply(request, reply)

    def _check_reply(self, request: Request, reply: Packet) -> None:
        operation, key, *values = request.command
        code = reply.fields.get("code")
        answered = f"answered {request.command} with {reply.type} {reply.fields}"
        if reply.type == "error" and code not in (KEY_DOES_NOT_EXIST, PRECONDITION_FAILED):
            _, is_definite = ERROR_CODES.get(code or 0, ("", False))
            may_commit = self.log[request.last_index :][:1] == [Entry(request.term, request.command)]
            self.require(
                not (is_definite and may_commit and values),
                f"{answered}, although its entry can commit,",
                requirement=6,
            )
            return
        if operation == "read":
            indexes = range(request.commit_index, len(self.committed) + 1)
            is_fresh = any(reply.fields == {"value": state_after(self.committed[:index]).get(key)} for index in indexes)
            self.require(
                is_fresh, f"{answered}, which was not the committed value at any time during the read,", requirement=2
            )
            return
        for index, entry in enumerate(self.committed[request.last_index :], request.last_index):
            if entry == (request.term, request.command) and index not in self.reported:
                succeeds = operation == "write" or state_after(self.committed[:index]).get(key) == values[0]
                if reply.type == (f"{operation}_ok" if succeeds else "error"):
                    self.reported.add(index)
                    return
        self.require(
            False,
            f"{answered}, which is not the result of a committed entry for that request,",
            requirement=5 if request.term < self.term else 1,
        )

    def regain(self) -> None:
        """Depose n1 while requests are pending, and elect it again, so that it reuses their indexes."""
        self.win()
        if self.role == "leader":
            for _ in range(self.random.randint(2, 6)):
                self.request(self.command(self.log))
            self.new_leader()
        self.catch_up()
        self.serve()

    def skip_pending_entries(self) -> None:
        """Let n1's successor commit its pending entries, and send it all but the last of them as a snapshot.

        n1 never applies those entries, so their requests are still waiting when it applies the next ones.
        """
        with contextlib.suppress(BeyondModel):
            self.wait(STEP_S)
            self.win()
            for command in (["write", "y", 1], ["cas", "x", 5, 6], ["write", "x", 2]):
                self.request(command)
            self.wait(ROUND_TRIP_S)
            skipped = self.log[:-1]
            self.leader_term = self.term + 1
            self.leader_log = [*self.log, Entry(self.leader_term, ["write", "z", 3])]
            self.committed = list(self.leader_log)
            if skipped:
                snapshot = InstallSnapshot(self.leader_term, len(skipped), skipped[-1].term, state_after(skipped))
                # `deliver` might restart n1 afterward, which would end the requests.
                self.exchange(self._leader(), snapshot)
                self._commit(len(skipped))
            self.catch_up()
            self.serve()

    def serve(self) -> None:
        """Let a follower acknowledge everything, and require a reply to each request of this term."""
        self.lead()
        if self.role != "leader":
            return
        requests = [request for request in self.requests.values() if request.term == self.term]
        follower = self.random.choice(self.peers)
        deadline_s = self.world.now_s + 1.0
        # A request that has waited for a majority for long may have been given up.
        while pending := [one for one in requests if not one.is_answered and one.sent_s > deadline_s - 1.5]:
            self.require(
                self.world.now_s < deadline_s,
                f"reached a majority for 1 s, but had not answered {pending[0].command}",
                requirement=7,
            )
            self.deliver(follower, acknowledgement(self.term, len(self.log)))
            self.wait(ROUND_TRIP_S)
        commands = [request.command for request in requests]
        for command in (request.command for request in self.requests.values() if request.command[0] != "read"):
            count = self.log.count(Entry(self.term, command))
            self.require(
                count <= commands.count(command),
                f"had appended {command} more often than it was requested",
                requirement=4,
            )
