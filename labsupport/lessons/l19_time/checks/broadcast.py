"""The check of exercise 19.2: every node delivers every post once, after its causal predecessors and no later.

The monitor derives causality from what each application has published and been delivered. See K. Birman, A. Schiper
and P. Stephenson, *Lightweight Causal and Atomic Group Multicast*, ACM TOCS 9(3), 1991.
"""

from __future__ import annotations

import dataclasses
import itertools
import re

from labsupport.checks.run import situation
from labsupport.checks.trial import Nodes, names_of
from labsupport.checks.weighted import opening, weight
from labsupport.lessons.l19_time.checks.monitored import (
    DELAYS_S,
    LONGEST_DELAY_S,
    STRINGS,
    Monitor,
    MonitoredTrial,
    read_fields,
)
from labsupport.node.faults import NO_FAULT, Link
from labsupport.sim.evidence import Deadline
from labsupport.sim.scripted import BrokenInvariant, Interference, Packet, ScriptedWorld

APP = "app"
BACKLOG = 300  # With 1,000 posts, an answer with nested scans of its queue would need minutes.
PROMPT_S = 0.05001
STEP_S = 0.15  # This is enough to send a post, carry it over a healthy link and deliver it.
LABEL = re.compile(r"post-\d{4}")  # Every text but the empty one contains a label, which survives escaping.


@dataclasses.dataclass
class Post:
    """A published text.

    Attributes:
        predecessors: Of the texts that its origin had published or delivered before, the last of each node.
        sent_to: The peers to which the origin has sent the text in time.
        arrived_s: When each node received the first such message, or the origin received the request.
    """

    origin: str
    predecessors: list[str]
    arrived_s: dict[str, float]
    sent_to: set[str] = dataclasses.field(default_factory=set)

    @property
    def published_s(self) -> float:
        return self.arrived_s[self.origin]


class CausalityMonitor(Monitor):
    """Checks each delivery against the causal order of the run."""

    def __init__(self, world: ScriptedWorld) -> None:
        super().__init__(world)
        self.posts: dict[str, Post] = {}
        self._delivered_s: dict[str, dict[str, float]] = {node: {} for node in world.servers}
        self._latest: dict[str, dict[str, str]] = {node: {} for node in world.servers}
        self._own_undelivered: dict[str, Post] = {}
        self._by_label: dict[str, Post] = {}
        self._by_carrier: dict[int, list[Post]] = {}

    def delivered(self, packet: Packet) -> None:
        node = packet.receiver
        if packet.sender == APP:
            text = packet.fields["text"]
            known = sorted(self._latest[node].values(), key=lambda earlier: self.posts[earlier].published_s)
            post = self.posts[text] = self._own_undelivered[text] = Post(node, known, {node: self.world.now_s})
            self._latest[node][node] = text
            self._by_label.update(dict.fromkeys(LABEL.findall(text), post))
        for post in self._by_carrier.pop(packet.number, ()):
            post.arrived_s.setdefault(node, self.world.now_s)

    def sent(self, packet: Packet) -> None:
        if packet.receiver == APP:
            (text,) = read_fields(packet, "deliver", text=str, requirement=3)
            self._judge_delivery(packet.sender, text)
            return
        for label in LABEL.findall(str(packet.fields)):
            post = self._by_label.get(label)
            if not post or post.origin != packet.sender or packet.receiver in post.sent_to:
                continue
            if self.world.now_s <= post.published_s + PROMPT_S:
                post.sent_to.add(packet.receiver)
                self._by_carrier.setdefault(packet.number, []).append(post)

    def _judge_delivery(self, node: str, text: str) -> None:
        delivered_s = self._delivered_s[node]
        if text not in self.posts:
            raise BrokenInvariant(
                f"{node} delivered {text!r}, which no application has published", nodes=[node], requirement=3
            )
        if text in delivered_s:
            raise BrokenInvariant(
                f"{node} delivered {text!r} twice",
                misconception={"delivers_twice": self._arrivals(node, text) > 1},
                nodes=[node],
                requirement=3,
            )
        self._require_own_posts(node)
        post = self.posts[text]
        if missing := [earlier for earlier in post.predecessors if earlier not in delivered_s]:
            is_own = self.posts[missing[-1]].origin == post.origin
            raise BrokenInvariant(
                f"{node} delivered {text!r} before {missing[-1]!r}, which {post.origin} had "
                f"{'published' if is_own else 'delivered'} before it published {text!r}",
                misconception="skips_origins_order" if is_own else "skips_other_origins",
                nodes=[node, post.origin],
            )
        ready_s = self._ready_s(node, post)
        if ready_s is not None and self.world.now_s > ready_s + PROMPT_S:
            raise BrokenInvariant(
                f"{node} had {text!r} and had delivered all its predecessors at {ready_s:.3f} s, but delivered it only "
                f"at {self.world.now_s:.3f} s",
                misconception={
                    "left_in_queue": ready_s > post.arrived_s[node],
                    "waits_for_concurrent_post": any(
                        at_s == self.world.now_s == self.posts[other].arrived_s.get(node)
                        for other, at_s in delivered_s.items()
                    ),
                },
                nodes=[node],
                requirement=5,
            )
        delivered_s[text] = self.world.now_s
        if node == post.origin:
            del self._own_undelivered[text]
        else:
            self._latest[node][post.origin] = text

    def _arrivals(self, node: str, text: str) -> int:
        """Return how many messages have brought a text to a node."""
        label = next(iter(LABEL.findall(text)), repr(text))
        return sum(event.node == node and label in str(event.fields) for event in self.world.trace.of_kind("deliver"))

    def _require_own_posts(self, node: str) -> None:
        for text, post in self._own_undelivered.items():
            if post.origin == node and self.world.now_s > post.published_s + PROMPT_S:
                raise BrokenInvariant(
                    f"{node} did not deliver its own {text!r} within 50 ms",
                    misconception="own_post_not_delivered",
                    nodes=[node],
                    about=Deadline(post.published_s + PROMPT_S),
                )

    def _ready_s(self, node: str, post: Post) -> float | None:
        """Return when a post became deliverable at a node that has delivered its predecessors, if it has arrived."""
        if node not in post.arrived_s:
            return None
        return max([post.arrived_s[node], *(self._delivered_s[node][text] for text in post.predecessors)])

    def allows_pause(self) -> bool:
        for (text, post), (node, delivered_s) in itertools.product(self.posts.items(), self._delivered_s.items()):
            is_ready = node in post.arrived_s and all(earlier in delivered_s for earlier in post.predecessors)
            if self.world.now_s <= post.published_s + PROMPT_S or (is_ready and text not in delivered_s):
                return False
        return True

    def is_complete(self) -> bool:
        """Return whether every node has delivered every post."""
        return all(len(delivered) == len(self.posts) for delivered in self._delivered_s.values())

    def _require_sent(self, text: str, post: Post, node: str) -> None:
        if text and node != post.origin and node not in post.sent_to:
            raise BrokenInvariant(
                f"{post.origin} did not send {text!r} to {node} within 50 ms",
                nodes=[post.origin],
                about=Deadline(post.published_s + PROMPT_S),
                requirement=1,
            )

    def require_published(self) -> None:
        """Require that each origin has delivered its posts, and has sent them to its peers."""
        for (text, post), node in itertools.product(self.posts.items(), self.world.servers):
            self._require_own_posts(node)
            self._require_sent(text, post, node)

    def require_progress(self) -> None:
        # The posts are in causal order, so the first missing one has no missing predecessor.
        for (text, post), node in itertools.product(self.posts.items(), self.world.servers):
            self._require_sent(text, post, node)
            if text not in self._delivered_s[node]:
                ready_s = self._ready_s(node, post)
                # The monitor cannot tell which message carries the empty text, or whether any does.
                cause = f"{post.origin} published it and {node}" if ready_s is None else "it received it and"
                raise BrokenInvariant(
                    f"{node} never delivered {text!r}, although {cause} delivered all its predecessors",
                    misconception={
                        "own_post_not_delivered": node == post.origin,
                        "left_in_queue": ready_s is not None and ready_s > post.arrived_s[node],
                    },
                    nodes=[node, post.origin] if ready_s is None else [node],
                    about=Deadline() if ready_s is None else Deadline(ready_s + PROMPT_S),
                    requirement=5,
                )


class BroadcastCheck(MonitoredTrial):
    """Publish posts while the network delays, reorders and duplicates messages."""

    passed = "every node delivered every post once, in causal order and without needless waiting"
    monitor: CausalityMonitor
    texts: list[str]

    @situation("a node publishes a post, which has not reached its peers yet", requirement=1)
    @opening
    def origin_alone(self) -> None:
        self.start(3)
        for peer in ("n2", "n3"):
            self.hold("n1", peer)
        self.publish("n1")
        self.monitor.require_published()

    @situation("the nodes publish in turn on a healthy network", requirement=1)
    def healthy(self) -> None:
        self.start(3)
        self.publish("n1", "n2", "n3", "n1", "n1")
        self.finish()
        self.texts += ["", self.texts.pop() + " long" * 250]
        self.publish("n3", "n2")
        self.monitor.require_progress()

    @situation("two posts of one node arrive in reverse order", requirement=4)
    def one_origin_reversed(self) -> None:
        self.start(2)
        self.reverse_at("n2", origins=["n1", "n1"])

    @situation("an answer overtakes its question", requirement=4)
    def answer_first(self) -> None:
        self.start(3)
        self.reverse_at("n3", origins=["n1", "n2"])

    @situation("one post answers two concurrent posts", requirement=4)
    def two_predecessors(self) -> None:
        for late in ("n1", "n2"):
            self.start(4)
            self.hold("n1", "n2")
            self.hold("n3", "n2")
            self.hold("n4", "n2")
            for origin in ("n1", "n2", "n3"):
                if origin == late:
                    self.hold_next_post("n4")
                self.publish(origin)
            self.finish()

    @situation("a long conversation arrives in reverse order", requirement=4)
    def chain_reversed(self) -> None:
        self.start(4)
        self.reverse_at("n4", origins=["n3", "n2", "n1", "n2", "n3", "n1"] * 2)

    @situation("messages are duplicated before and after their delivery", requirement=3)
    def duplicates(self) -> None:
        self.start(3, Link(duplicate=1.0))
        self.reverse_at("n3", origins=["n1", "n2", "n1"], copies=2)

    @situation("one node is isolated while all nodes publish", requirement=5)
    def concurrent_posts(self) -> None:
        for isolated in ("n1", "n3"):
            self.start(3)
            for other in self.world.hosts[isolated].peers:
                self.hold(isolated, other)
                self.hold(other, isolated)
            self.publish(isolated, "n2", "n1", "n3", "n2")
            self.finish()

    @situation("a node publishes while it holds back a post", requirement=5)
    def publishes_while_holding(self) -> None:
        self.start(4)
        self.hold("n1", "n3")
        self.hold("n1", "n4")
        self.publish("n1", "n2", "n3", "n4")
        self.finish()

    @situation("many posts overtake one, and old duplicates follow", requirement=5)
    def long_backlog(self) -> None:
        self.start(2, posts=BACKLOG + 4)
        self.hold_next_post("n1")
        self.publish("n2", "n1", "n1")
        self.hold_next_post("n2")
        for _ in self.affordable_steps(BACKLOG):
            self.publish("n1", gap_s=0.004)
        self.finish()

    @situation("a post is delayed for weeks, and a long conversation depends on it", requirement=4)
    def long_delay(self) -> None:
        # Post 11 of n1 and post 1 of n11 wait together, so a key that joins the name and the number is ambiguous.
        self.start(("n1", "n11", "n3"), posts=80)
        self.hold_next_post("n3")
        self.publish("n1", "n1", "n1", "n11")
        self.world.reached("weeks pass", self.wait_long(LONGEST_DELAY_S, effort=4000))
        self.publish("n11", "n3")  # A node may expire its state only when a message arrives.
        for _ in self.affordable_steps(35, effort=3000):
            self.publish("n1", "n11", gap_s=PROMPT_S)
        self.finish()

    @situation("random posts, delays and duplicates", requirement=4)
    @weight(20)
    def search(self) -> None:
        random = self.random
        nodes = self.random_names(random.choice((2, 3, 3, 4, 4, 5)))
        self.start(nodes, Link(delay_ms=random.choice((2, 2, 20, 80)), duplicate=random.choice((0, 0.2))))
        if random.random() < 0.4:
            self.texts = [random.choice(STRINGS) + text + random.choice(STRINGS) for text in self.texts]
            self.texts[-random.randint(1, 6)] = ""
        gap_s = random.choice((0.01, 0.05, 0.2))
        activity = [random.choice((1, 4)) for _ in nodes]
        faults = {"overtake": 3, "hold link": 2, "release": 2, "duplicate": 1, "burst": 1, "idle": 1}
        held: list[Interference] = []
        for action in self.random_actions(18, {"publish": 10}, faults):
            (node,) = random.choices(nodes, activity)
            peer = random.choice(self.world.hosts[node].peers)
            if action == "hold link":
                held.append(self.hold(node, peer))
            elif action == "release" and held:
                self.world.lift(held.pop(random.randrange(len(held))))
            elif action == "duplicate":
                self.duplicate_earlier(peer)
            elif action == "burst":
                self.publish(*[node] * 3, gap_s=0.0)
            elif action == "idle":
                self.wait_long(random.choice(DELAYS_S))
            else:
                if action == "overtake":
                    held.append(self.hold_next_post(peer))
                self.publish(node, gap_s=0.0)
            self.wait(random.uniform(0.0, gap_s))
        # Ending one delay at a time exposes a node that waits for a concurrent post.
        for fault in random.sample(held, len(held)):
            self.world.lift(fault)
            self.wait(STEP_S)
        self.finish()

    def start(self, nodes: Nodes, link: Link | None = None, posts: int = 60) -> None:
        # A node may deliver its own post by sending it to itself, which does not involve the network.
        loopback = {(name, name): NO_FAULT for name in names_of(nodes)}
        self.create_world(nodes, client=APP, link=link or self.link, links=loopback)
        self.world.interfere(description="", selects=lambda packet: packet.sender == packet.receiver, link=NO_FAULT)
        self.monitor = CausalityMonitor(self.world)
        # The numbers are shuffled, so that a text reveals nothing about the order.
        self.texts = [f"post-{number}" for number in self.random.sample(range(1000, 10_000), posts)]
        self.wait(0.01)

    def publish(self, *origins: str, gap_s: float = STEP_S) -> None:
        for origin in origins:
            self.request(origin, "publish", text=self.texts.pop())
            self.wait(gap_s)

    def hold(self, sender: str, receiver: str) -> Interference:
        return self.world.hold(
            what=f"the messages from {sender} to {receiver}",
            selects=lambda packet: (packet.sender, packet.receiver) == (sender, receiver),
        )

    def hold_next_post(self, receiver: str) -> Interference:
        """Keep the next post from a node, even if other nodes relay it."""
        text = self.texts[-1]
        return self.world.hold(
            what=f"the messages with {text!r} to {receiver}",
            selects=lambda packet: packet.receiver == receiver and text in str(packet.fields),
        )

    def duplicate_earlier(self, node: str) -> None:
        """Give a node duplicates of the first and the last message from its peers, and of a random one."""
        packets = [one for one in self.world.packets.values() if one.receiver == node and one.sender not in (APP, node)]
        if packets:
            chosen = [packets[0], self.random.choice(packets), packets[-1]]
            self.world.redeliver(what=f"earlier messages to {node}", packets=chosen)

    def reverse_at(self, node: str, origins: list[str], copies: int = 1) -> None:
        """Let the origins publish in turn, and then give their messages to `node` with the latest first."""
        fault = self.world.hold(what=f"the messages to {node}", selects=lambda packet: packet.receiver == node)
        self.publish(*origins)
        packets = [packet for packet in reversed(fault.held) for _ in range(copies)]
        fault.held.clear()
        self.world.lift(fault)
        self.world.redeliver(what="", packets=packets, gap_s=0.002)
        self.wait(0.002 * len(packets))
        self.finish()

    def finish(self) -> None:
        """Let every message arrive, and require all deliveries, including those of one more post."""
        self.world.end_faults()
        self.wait(2 * STEP_S)
        # The time limit applies to each post in a chain of dependencies separately.
        self.wait_until(self.monitor.is_complete, 1.0 + PROMPT_S * len(self.monitor.posts))
        self.monitor.require_progress()
        for node in self.random.sample(self.world.servers, 2):
            self.duplicate_earlier(node)
        self.publish(self.random.choice(self.world.servers), gap_s=2 * STEP_S)
        self.monitor.require_progress()
