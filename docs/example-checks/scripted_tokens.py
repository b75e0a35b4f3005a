"""An example of a check that scripts the network: it crashes the token server of exercise 50.1 right after a reply.

To use it, save it beside that exercise's lesson.py (see docs/writing-an-exercise.md), and set `checked_by` to
"labsupport.lessons.l50_tokens.scripted_tokens:ScriptedTokenCheck".

`TokenMonitor` is a monitor: an `Observer` that judges every step of the run. In a check of your own:

- Let time pass with `self.wait(duration_s)`, or with `self.wait_until(condition, timeout_s)`.
- Wait with `self.reach("the follower has the entry", condition)` for a situation that a right answer may never produce.
  If it returns false, try another way or end the case, which is then not applicable and costs no points.
  `self.world.reached` records such a goal without waiting.
- Fail from a monitor or a helper with `raise BrokenInvariant(...)`. Its `nodes` select the events to show, unless you
  override `select_evidence`.
- If only one case can explain such a failure, diagnose it there with `self.blaming(misconception, kind)`. To cite
  another requirement for it, use `self.citing(requirement, kind)`.
- A case runs once. For several seeds, name its method `random_…`, or add `@weight(10)` for ten times the runs.
- Play one of the learner's nodes with `self.world.take_over`. Delay its timers with `hold_timers` and `release_timers`.
"""

from labsupport.authoring import BrokenInvariant, Observer, ScriptedTrial, StandIn, message, situation


@message
class NextToken:
    pass


class TokenMonitor(Observer):
    def __init__(self):
        self.tokens = []

    def sent(self, packet):
        token = packet.fields.get("token")
        if not isinstance(token, int):
            raise BrokenInvariant(f"n1 sent {packet.fields}, which has no integer token", requirement=1)
        if self.tokens and token <= self.tokens[-1]:
            raise BrokenInvariant(f"n1 issued {token} after {self.tokens[-1]}", kind="reuse", requirement=2)
        self.tokens.append(token)


class ScriptedTokenCheck(ScriptedTrial):
    passed = "the tokens kept increasing, even after a crash"

    @situation("the server crashes right after a reply", requirement=1)
    def crash_after_reply(self) -> None:
        self.play(1, 0.0, clients={"c1": StandIn})
        self.monitor = TokenMonitor()
        self.world.observers.append(self.monitor)
        self.request_token()
        self.request_token()
        self.world.reboot("n1")
        self.wait(0.1)
        with self.blaming("forgets_on_restart", "reuse"):
            self.request_token()

    def request_token(self) -> None:
        count = len(self.monitor.tokens)
        self.world.send("c1", "n1", NextToken())
        is_answered = self.wait_until(lambda: len(self.monitor.tokens) > count, timeout_s=1.0)
        self.must(is_answered, misconception="", sentence="n1 did not reply within 1 s")
