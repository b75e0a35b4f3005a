"""Judge what a telethon's reporters show on the screen."""

from __future__ import annotations

import itertools

from labsupport.lessons.l21_telethon.checks.audit import Audit
from labsupport.lessons.l21_telethon.checks.focus import SCREEN
from labsupport.lessons.l21_telethon.checks.processes import SOON_S, STEADY_S, ShowCall
from labsupport.observe.record.scene import Proof

REPORTERS = ("reporter-1", "reporter-2")


def other_than(reporter: str) -> str:
    return REPORTERS[1 - REPORTERS.index(reporter)]


class ScreenAudit(Audit):
    """A check that knows the right total, and which reporter leads."""

    def leader(self) -> str:
        """Return the reporter whose total is on the screen."""
        return next((call.who for call in reversed(self.show_calls) if call.is_accepted), "")

    def must_show_total(self, when: str, by: str = "", at: Proof = None) -> None:
        """Require that the screen soon displays the bank's total, after a new call of the reporter `by` if given."""
        first = len(self.show_calls)

        def new_calls() -> list[ShowCall]:
            return [call for call in self.show_calls[first:] if by in ("", call.who)]

        def is_shown() -> bool:
            has_called = not by or any(call.is_accepted for call in new_calls())
            return has_called and self.screen.cents == self.bank.total

        if self.waits(is_shown):
            return
        calls = new_calls()
        expected = f"Show(cents: {self.bank.total}), accepted by the screen"
        if not calls:
            self.follow(SCREEN)
            sentence = f"{by or 'the reporter'} did not call Show {when}"
            self.must(False, misconception="", sentence=sentence, expected=expected, got="no call", at=at)
        last = calls[-1]
        if not last.is_accepted:
            self.follow(SCREEN)
            self.must(
                False,
                misconception="token_too_low",
                sentence=f"the screen kept refusing the calls of {last.who} {when}",
                expected=f"a token of at least {self.screen.token}",
                got=f"the token {last.token}",
                at=calls[0].event,
            )
        sentence = f"the screen showed {last.cents} cents {when}, but the bank has taken {self.bank.total}"
        self.must(False, misconception="", sentence=sentence, expected=self.bank.total, got=last.cents, at=at)

    def raise_total(self, when: str, by: str, at: Proof = None) -> None:
        """Let a further pledge be paid, and require the reporter `by` to show the new total."""
        pledge = self.new_pledge()
        self.make(pledge)
        self.must_settle(pledge, when)
        self.follow(SCREEN)
        self.must_show_total(when, by, at)

    def must_have_one_caller(self, when: str) -> None:
        """Require that, soon, only one reporter calls `Show` for `STEADY_S`."""
        with self.in_real_time():
            self._must_have_one_caller(when)

    def _must_have_one_caller(self, when: str) -> None:
        first = len(self.show_calls)

        def is_steady() -> bool:
            calls = self.show_calls[first:]
            if not calls:
                return False
            streak = list(itertools.takewhile(lambda call: call.who == calls[-1].who, reversed(calls)))
            return streak[0].event.at - streak[-1].event.at >= STEADY_S

        has_one_caller = self.waits(is_steady, SOON_S + STEADY_S)
        calls = self.show_calls[first:]
        turns = [who for who, _ in itertools.groupby(call.who for call in calls)]
        self.must(has_one_caller or len(turns) > 2, misconception="", sentence=f"no reporter kept calling Show {when}")
        if not has_one_caller:
            self.must(
                False,
                misconception="two_leaders",
                sentence=f"both reporters kept calling Show {when}",
                expected="one caller",
                got=f"{len(turns) - 1} changes of the caller",
                at=next(call.event for call in calls if call.who != calls[0].who),
                requirement="one caller",
            )

    def must_not_have_fallen(self, first: int, former_leader: str, when: str) -> None:
        """Require that no reporter has lowered another's total since the call of `Show` with the index `first`."""
        accepted = [call for call in self.show_calls[first:] if call.is_accepted]
        old_total = max((call.cents for call in self.show_calls[:first] if call.is_accepted), default=0)
        for before, after in itertools.pairwise(accepted):
            # A still lower total is not one that the former leader has kept, but one that it has computed wrongly.
            sends_old_total = after.who == former_leader and after.cents >= old_total
            self.must(
                after.cents >= before.cents or after.who == before.who,
                misconception={
                    "same_token": sends_old_total and after.token == before.token,
                    "token_newer_than_total": sends_old_total,
                },
                sentence=f"the total on the screen fell from {before.cents} to {after.cents} {when}",
                expected=f"no lower total with a token of {before.token} or more",
                got=f"Show(cents: {after.cents} token: {after.token}) from {after.who}",
                at=after.event,
                requirement="never falls",
            )
