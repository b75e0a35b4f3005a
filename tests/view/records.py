"""Build records of runs on real servers by hand, so that the tests of their views need no server."""

from labsupport.node.case_record import CaseEvent, CaseRecord, EventKind, Place, Source
from labsupport.observe.record import folding

WORKER = Source("worker", "your cell", 1, ("def worker(url):", "    print(job)", '    store.incrby("total", 5)'))


def record_of(*events: CaseEvent) -> CaseRecord:
    return CaseRecord("", tuple(folding.folded(events, events[0])), events[0], is_named=False, findings=())


def crashed_worker(name: str = "worker", job: str = "job-1") -> CaseRecord:
    """Return the record of a worker that receives a job, prints it, and is killed before its write arrives."""
    printing, writing = Place(WORKER, 2, 1), Place(WORKER, 3, 1)
    variables = {".url": "'redis://127.0.0.1:6379'", ".store": "<Redis>", ".job": repr(job)}
    return record_of(
        CaseEvent(0.0, EventKind.START, name, f"{name} starts"),
        *(CaseEvent(0.1, EventKind.SEND, name, "PING", "Redis", "PING", is_routine=True) for _ in range(4)),
        CaseEvent(0.2, EventKind.RECEIVE, name, f"basic.deliver {job}", "RabbitMQ", "basic.deliver"),
        CaseEvent(0.3, EventKind.LINE, name, printing.code, place=printing, variables=variables),
        CaseEvent(0.4, EventKind.OUTPUT, name, f"prints: {job}", place=printing),
        CaseEvent(0.5, EventKind.LINE, name, writing.code, place=writing, variables=variables),
        CaseEvent(0.6, EventKind.SEND, name, "INCRBY total 5", "Redis", "INCRBY", place=writing, is_lost=True),
        CaseEvent(0.7, EventKind.KILL, name, f"{name} is killed"),
        CaseEvent(0.8, EventKind.START, name, f"{name} starts"),
    )
