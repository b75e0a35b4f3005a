"""A driver's own failure gives *unknown*, but an answer that makes its driver raise still fails.

The answers are model-written.
"""

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.lessons import catalogue
from labsupport.node.verdict import Cause, Outcome
from labsupport.observe.child import own_work
from tests.checks.own_exercises import once_known, own
from tests.lessons.tour_answers import source_of
from tests.notebook.test_slips import preamble
from tests.support import judging
from tests.support.climbing import steps

judge = judging.judge

# This renames a name throughout one module of a library, in the child process only.
RENAME = """
import inspect, nats, {module} as library
exec(compile(inspect.getsource(library).replace("{name}", "{name}_2"), library.__file__, "exec"), vars(library))
nats.NATS = nats.aio.client.Client
"""


def verdict_on(judge, exercise_id, addition):
    exercise = catalogue.find(exercise_id)
    right = source_of("T.6", {}) if exercise_id == "T.6" else preamble(exercise_id) + steps(exercise)[-1]
    return judge.verdict(exercise, Answer(exercise.takes, "source", f"{right}\n{addition}".encode()), seed=1)


@pytest.mark.parametrize(
    ("exercise_id", "module", "name"),
    [
        ("04.2", "nats.aio.client", "_process_pong"),
        pytest.param("04.1", "nats.aio.client", "_resp_map", marks=pytest.mark.long),
        pytest.param("T.6", "pika.adapters.select_connection", "_PollerBase", marks=pytest.mark.long),
    ],
)
def test_a_renamed_private_name_gives_unknown(judge, exercise_id, module, name):
    renaming = RENAME.format(module=module, name=name) + f"vars(library).pop({name!r}, None)"
    verdict = verdict_on(judge, exercise_id, renaming)
    assert (verdict.outcome, verdict.cause) == (Outcome.UNKNOWN, Cause.CHECK_RAISED), verdict.summary
    assert name in verdict.summary and "your code raised" not in verdict.summary.lower()


@pytest.mark.parametrize(
    "mistake",
    [
        "def serve(nc, subject, compute): return None",
        "def serve(nc, subject, compute): return 7",
        "async def serve(nc): pass",
        "async def serve(nc, subject, compute): await nc.close()",
        "async def serve(nc, subject, compute): nc._absent",
        "class DriverError(Exception): pass\nasync def serve(nc, subject, compute): raise DriverError",
    ],
)
def test_an_answer_that_breaks_its_driver_fails(judge, mistake):
    assert once_known(lambda: verdict_on(judge, "04.2", mistake)).outcome is Outcome.FAIL


def use_absent_name(given, tell):
    with own_work(tell):
        return pytest._absent


@pytest.mark.parametrize("holds", [False, True])
def test_a_drivers_failure_overrules_what_the_case_concludes(holds):
    class Concluding(Stage):
        @situation("the only one")
        def only(self):
            self.launch("worker", use_absent_name).wait(SERVERS_S)
            self.must(holds, misconception="", sentence="no message arrived")

    verdict = run_check(own(Concluding.check, takes=("work",)), Answer((), "source", b""), seed=1)
    assert verdict.outcome is Outcome.UNKNOWN and "_absent" in verdict.summary
