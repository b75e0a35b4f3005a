"""Start the incident of a lesson, or return the one that is already running."""

from __future__ import annotations

from labsupport.errors import LearnerError
from labsupport.incidents.outage import Incident
from labsupport.incidents.scenario import Scenario
from labsupport.incidents.scenarios.election import Election
from labsupport.incidents.scenarios.pipeline import Pipeline
from labsupport.incidents.scenarios.rpc import Rpc
from labsupport.incidents.scenarios.work_queue import WorkQueue

SCENARIOS: dict[str, type[Scenario]] = {kind.lesson: kind for kind in (Rpc, Pipeline, Election, WorkQueue)}

_latest: dict[str, Incident] = {}


def incident(lesson: str, seed: int = 1) -> Incident:
    """Start a small system on real servers with a hidden fault, for you to diagnose and repair.

    Calling this again with the same seed returns the running incident, with your edits. Another seed replaces it.
    The programs and logs are in incident-files/ beside the notebook, where your edits outlive the kernel.

    Args:
        lesson: "02" for gRPC, "05" for Kafka, "09" for an election with etcd, or "12" for RabbitMQ.
        seed: An integer that selects the cause. Consecutive seeds have different causes.

    Raises:
        LearnerError: The lesson has no incident, or the seed is not an integer.

    >>> from labsupport import incident
    >>> outage = incident("02", seed=1)
    >>> outage.resolve().outcome.value
    'not started'
    >>> outage.stop()
    """
    number = str(lesson).zfill(2)
    if number not in SCENARIOS:
        raise LearnerError(
            f"There is no incident for lesson {lesson!r}.", do=f"choose from {', '.join(map(repr, SCENARIOS))}"
        )
    if not isinstance(seed, int) or isinstance(seed, bool):
        raise LearnerError(
            f"The seed must be an integer, but it is {seed!r}.", do=f'write incident("{number}", seed=1)'
        )
    if earlier := _latest.get(number):
        if earlier.seed == seed and earlier.is_running:
            return earlier
        earlier._system.stop()
    _latest[number] = Incident(SCENARIOS[number](seed))
    _latest[number]._start()
    return _latest[number]
