"""The check of exercise 10.5: clients must see linearizable results, even from a leader that has been deposed."""

from __future__ import annotations

from labsupport.checks.run import situation
from labsupport.lessons.l10_raft.checks.client_model import MODEL_GOAL, ClientConversation
from labsupport.lessons.l10_raft.checks.scripted import CLUSTER_CASE, CONVERSATION_CASE, RaftTrial, supporters
from labsupport.lessons.l10_raft.log import Entry
from labsupport.lessons.l10_raft.messages import AppendEntries, CompareAndSet, ReadKey, WriteKey
from labsupport.lessons.l10_raft.raft import PRECONDITION_FAILED
from labsupport.node.faults import Link
from labsupport.node.messages import ERROR_CODES
from labsupport.sim.evidence import Deadline, Last
from labsupport.workloads import Step

FOLLOWERS = ("n2", "n3")
AT_ONCE_S = 0.00001  # A message that is sent this much later than another arrives right after it.

# These are the relative frequencies of the methods of `Conversation`.
STEPS = {
    "lead": 3,
    "regain": 2,
    "serve": 1,
    "new_leader": 2,
    "replicate": 4,
    "catch_up": 3,
    "snapshot": 1,
    "later_term": 1,
    "time_out": 1,
    "duplicate": 1,
    "restart": 1,
}


class ClientCheck(RaftTrial):
    """Test the replies to clients, especially from a leader that is partitioned or has been replaced."""

    passed = "every client history was linearizable, including those with crashes, partitions and leader changes"
    restriction = "Define no messages of your own: in this exercise, reads go through the log, exactly like writes"
    reply_requirement = 7

    @property
    def has_reached_goals(self) -> bool:
        """Whether this run has tested its case. A conversation has not if the model could not follow the design."""
        return super().has_reached_goals and self.goals.get(MODEL_GOAL, True)

    @classmethod
    def runs_of(cls, title: str, times: int) -> int:
        """Make half as many runs, because each step of these conversations contains many requests."""
        return (super().runs_of(title, times) + 1) // 2

    @situation("clients write, read and compare-and-set", formerly="clients write, read and compare", requirement=2)
    def no_faults(self) -> None:
        steps = [
            (2.0, "n1", Step("write", "x", 1)),
            (3.0, "n2", Step("read", "x")),
            (4.0, "n3", Step("cas", "x", [1, 2])),
            (5.0, "n1", Step("read", "x")),
        ]
        history = self.ask("lin-kv", 3, steps)
        values = [operation.result for operation in history if operation.kind == "read"]
        self.reject_if(
            values != [1, 2],
            sentence="clients set x to 1 and then to 2, but the reads after these updates did not return 1 and 2",
            expected=[1, 2],
            got=values,
            about=[operation for operation in history if operation.kind == "read"][: 2 if values[:1] == [1] else 1],
        )

    @situation("messages between nodes take about 40 ms", formerly="the network is slow", requirement=7)
    def slow_network(self) -> None:
        steps = [(3.0, "n1", Step("write", "x", 1)), (4.5, "n1", Step("read", "x"))]
        self.ask("lin-kv", 3, steps, link=Link(delay_ms=40.0))

    @situation("32 clients send requests concurrently", formerly="many clients ask at a time", requirement=7)
    def concurrent_clients(self) -> None:
        requests = [Step("read", "x"), Step("read", "x"), Step("write", "y", 1), Step("read", "y")]
        steps = [(3.0, "n1", step) for step in requests * 8]
        self.ask("lin-kv", 3, steps, silent="one_client_only", link=Link(delay_ms=40.0))

    @situation("no follower acknowledges a write", formerly="a leader is alone with a write", requirement=1)
    def write_without_acknowledgements(self) -> None:
        self.run_script([(2.0, "ann", WriteKey("x", 1))], peers=supporters(*FOLLOWERS), for_s=4.0)
        # Other entries are allowed, such as a no-op at the start of the term.
        count = [entry.command for entry in self.log_on_disk()].count(["write", "x", 1])
        self.reject_if(
            count > 1,
            misconception="does_it_twice",
            sentence=f"the client sent one write, but n1 appended it {count} times",
            about=Last("save", "n1"),
        )
        codes = [event.fields["code"] for event in self.sent("error", "ann")]
        # A definite error code tells the client that its request has not taken effect and never will.
        is_definite = any(ERROR_CODES.get(code, ("", False))[1] for code in codes)
        self.reject_if(
            is_definite,
            misconception="refuses_what_may_happen",
            sentence=(
                "n1 told the client that its write had failed, although the entry is in n1's log and can still commit"
            ),
            about=self.sent("error", "ann"),
        )
        self.reject_if(
            self.reply("write_ok"),
            misconception="answers_too_early",
            sentence="n1 acknowledged a write that no follower has stored",
            about=self.sent("write_ok", "ann"),
        )

    @situation("a partitioned leader receives a request", formerly="a leader is cut off, and is asked", requirement=3)
    def request_to_partitioned_leader(self) -> None:
        # The write and the compare-and-set would not change x, which tempts a leader to answer from its local state.
        requests = {"read": ReadKey("x"), "write": WriteKey("x", 1), "compare-and-set": CompareAndSet("x", 5, 6)}
        for operation, request in requests.items():
            script = [(2.0, "ann", WriteKey("x", 1)), (2.5, "ann", request)]
            self.run_script(script, peers=supporters(*FOLLOWERS, storing=FOLLOWERS, until_s=2.3), for_s=4.0)
            self.reject_if(
                not self.reply("write_ok"),
                sentence="n1 did not acknowledge a write that all three nodes store",
                about=["n1", Deadline()],
                requirement=7,
            )
            replies = [event for kind in ("read_ok", "write_ok", "error") for event in self.sent(kind, "ann", 2.4)]
            results = [event.label for event in replies if event.fields.get("code") in (None, PRECONDITION_FAILED)]
            self.reject_if(
                results,
                misconception="believes_it_leads",
                sentence=(
                    f"n1 answered a {operation} while it was partitioned from both followers, although a "
                    "new leader could already have changed x"
                ),
                expected="no result until a majority confirms that n1 is still the leader",
                got=", ".join(results),
                about=replies,
            )

    @situation(
        "a deposed leader receives two reads before it learns of the new term",
        formerly="a leader was replaced, and is asked before it knows",
        requirement=2,
    )
    def two_reads_at_deposed_leader(self) -> None:
        # The new leader n3 has the entry of the first read. It may have set x to 2 before the second read began.
        log = [Entry(1, ["read", "x"]), Entry(90, ["write", "x", 2])]
        script = [(2.0, "ann", ReadKey("x")), (2.1, "ann", ReadKey("x")), (2.2, "n3", AppendEntries(90, 0, 0, log, 2))]
        self.run_script(script, peers=supporters(*FOLLOWERS), for_s=2.4)
        values = [event.fields["value"] for event in self.sent("read_ok", "ann")]
        self.reject_if(
            len(values) > 1,
            sentence=(
                "n1 answered the second read although only the first read's entry was committed, so it may have missed "
                "the new leader's write x = 2"
            ),
            expected="a reply to the first read only",
            got=f"{len(values)} replies, with the values {values}",
            about=self.sent("read_ok", "ann"),
        )
        self.expect_no_entries_as_follower()

    def expect_no_entries_as_follower(self) -> None:
        """Reject the answer if n1 has acted as the leader of n3's term 90."""
        requests = [event for event in self.sent("append_entries") if event.fields["term"] == 90]
        self.reject_if(
            requests,
            sentence="n1 sent AppendEntries in term 90, although n3 is the leader of that term",
            about=requests[:1],
            requirement=4,
        )

    @situation(
        "a new leader receives a read before it has committed an entry",
        formerly="a new leader is asked before it has committed anything",
        requirement=2,
    )
    def read_before_first_commit(self) -> None:
        # The previous leader may have acknowledged this entry, but n1 does not know that it is committed.
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [Entry(1, ["write", "x", 1])], 0)), (2.0, "ann", ReadKey("x"))]
        self.run_script(script, peers=supporters(*FOLLOWERS, storing=FOLLOWERS), for_s=2.6)
        self.reject_if(
            not self.sent("read_ok", "ann"),
            sentence="the leader n1 did not answer a read, although both followers acknowledged all its entries",
            about=["n1", Deadline()],
            requirement=7,
        )
        self.expect_value(
            1,
            sentence=(
                "n1 returned a stale value: it answered a read before it applied the previous leader's write x = 1"
            ),
            misconception="reads_too_early",
        )

    @situation(
        "a new leader overwrites the entry of a pending write",
        formerly="another entry takes a write's place",
        requirement=5,
    )
    def pending_write_overwritten(self) -> None:
        # n1 applies n3's entry either at once or after it has become leader again.
        for leader_commit in (1, 0):
            script = [
                (2.0, "ann", WriteKey("x", 1)),
                (2.2, "n3", AppendEntries(90, 0, 0, [Entry(90, ["write", "x", 2])], leader_commit)),
                (3.5, "ann", ReadKey("x")),
            ]
            self.run_script(script, peers=supporters(*FOLLOWERS, storing=FOLLOWERS, from_s=2.2), for_s=4.5)
            self.reject_if(
                self.reply("write_ok"),
                misconception="answers_for_another",
                sentence="n1 acknowledged the write x = 1, although the new leader n3 had overwritten its entry",
                about=self.sent("write_ok", "ann"),
            )
            self.expect_value(
                2,
                sentence="after its re-election, n1 did not answer a read with the current value within 1 s",
                requirement=2 if self.sent("read_ok", "ann") else 7,
            )

    @situation("a new leader overwrites the entry of a pending read or compare-and-set", requirement=5)
    def pending_read_or_cas_overwritten(self) -> None:
        successful_cas = Entry(90, ["cas", "x", None, 2])
        for operation, request in {"compare-and-set": CompareAndSet("x", 5, 6), "read": ReadKey("x")}.items():
            script = [(2.0, "ann", request), (2.2, "n3", AppendEntries(90, 0, 0, [successful_cas], 1))]
            self.run_script(script, peers=supporters(*FOLLOWERS), for_s=2.4)
            self.reject_if(
                self.sent("cas_ok", "ann"),
                misconception="answers_for_another",
                sentence=(
                    f"n1 answered a {operation} with cas_ok, which is the result of a different entry "
                    "that the new leader n3 had put at the same index"
                ),
                about=self.sent("cas_ok", "ann"),
            )
        ClientConversation(self, 3).skip_pending_entries()

    @situation(
        "clients send requests during crashes, partitions and message loss",
        formerly="clients ask, and everything goes wrong",
        requirement=2,
    )
    def random_faults(self) -> None:
        for _ in range(2):
            self.run_clients(loss=0.02, crashes_per_s=1.0, partitions_per_s=1.0, aim=0.8)

    @situation(CONVERSATION_CASE, requirement=1)
    def random_conversation(self) -> None:
        ClientConversation(self, 3).run(STEPS)

    @situation(CLUSTER_CASE, requirement=2)
    def random_cluster(self) -> None:
        self.run_swarm(sizes=[3])

    @situation("the example: the leader appends Ann's write", requirement="entry")
    def example(self) -> None:
        script = [(0.1, "n2", AppendEntries(1, 0, 0, [], 0)), (2.0, "ann", WriteKey("x", 1))]
        # The write stays uncommitted, because `handle_applied_entry` belongs to the next stage.
        self.run_script(script, peers=supporters(*FOLLOWERS, storing=FOLLOWERS, until_s=2.0), for_s=3.0)
        self.reject_if(
            not self.log_on_disk(),
            sentence="the leader n1 received Ann's write, but it appended no entry to its log",
            about=Last("deliver", "n1", "write"),
        )

    @situation("a leader is deposed right after it receives a write", requirement=4)
    def deposed_after_write(self) -> None:
        # An answer may wait before it appends, for any time up to the limit for a reply. It may drop or forward this.
        heartbeats = [(2.0 + AT_ONCE_S + 0.2 * index, "n3", AppendEntries(90, 0, 0, [], 0)) for index in range(6)]
        script = [(2.0, "ann", WriteKey("x", 1)), *heartbeats]
        self.run_script(script, peers=supporters(*FOLLOWERS), client_link=self.link)
        self.expect_no_entries_as_follower()
