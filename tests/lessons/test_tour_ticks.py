"""The obvious attempt earns each tick of the tour, and an attempt that only comes close earns nothing."""

import pytest

from labsupport.lessons import catalogue
from tests.lessons import tour_attempts
from tests.lessons.kernel import opened, scratch  # noqa: F401

pytestmark = [pytest.mark.long, pytest.mark.usefixtures("scratch")]


def play(number, attempt, cells=("live",), before=""):
    """Run `before` at the start of the last of the cells, and the attempt at its end."""
    path = catalogue.solved_notebook(catalogue.TOUR[number - 1])
    with opened(path, path.parent) as book:
        indexes = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        last = book.nb.cells[indexes[cells[-1]]]
        call = f"from tests.lessons import tour_attempts\ntour_attempts.{attempt.__name__}(**globals())"
        last.source = f"{before}\n{last.source}\n{call}"
        book.execute_cell([indexes[name] for name in (*tour_attempts.NEEDS[number].split(), *cells, "cleanup")])


@pytest.mark.parametrize(
    ("number", "attempt"),
    [
        (1, tour_attempts.more_workers_keep_up_but_a_break_in_the_orders_does_not),
        (2, tour_attempts.a_late_reply_repeats_a_greeting_but_a_refused_call_does_not),
        (3, tour_attempts.a_killed_auditor_skips_a_card_but_a_paused_one_does_not),
        (3, tour_attempts.the_numbers_on_a_readers_own_cards_earn_nothing),
        (4, tour_attempts.switching_replicas_goes_back_in_time_but_a_stale_read_does_not),
        (4, tour_attempts.a_failover_shows_the_writes_that_it_has_lost),
        (5, tour_attempts.a_short_lease_gives_two_leaders_but_a_pause_does_not_count),
        (6, tour_attempts.only_two_of_the_four_crashes_harm_a_card),
        (7, tour_attempts.a_crash_counts_only_while_the_worker_has_an_order),
        (7, tour_attempts.a_readers_repeated_order_counts_but_a_mistyped_one_does_not),
    ],
)
def test_an_experiment_shows_what_came_true(number, attempt):
    play(number, attempt)


def test_the_finale_ticks_a_redelivery_to_the_right_answer():
    play(7, tour_attempts.a_crash_counts_only_while_the_worker_has_an_order, ("x-T-7", "check-T-7", "finale"))


@pytest.mark.parametrize("save", ["store.rpush('cards', card)", "None"], ids=["duplicates", "loses"])
def test_the_finale_gives_no_tick_to_an_answer_that_was_broken_after_it_passed(save):
    edit = f"def save_card(store, order_id, card): {save}"
    play(7, tour_attempts.a_redelivery_earns_nothing, ("x-T-7", "check-T-7", "finale"), before=edit)
