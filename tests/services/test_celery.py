"""Test Celery workers on RabbitMQ and Redis, including which tasks run again after a worker or its pool is killed."""

from __future__ import annotations

import importlib.util
import threading

import celery
import celery.app.control
import pytest

from labsupport import environment
from labsupport.errors import LearnerError, ServiceError
from labsupport.notebook import outages
from labsupport.processes import platforms
from labsupport.services import CeleryWorkers, RabbitMQ, Redis, running_services, start_all
from tests.support.waiting import until

WAIT_S = 90.0
# `hold` appends its process ID to the file "ran", and then waits until the file "go" exists.
TASKS = """
import os, pathlib, time
from celery import Celery

app = Celery("tasks")

@app.task
def add(a, b):
    return a + b

@app.task
def describe():
    return os.getpid(), os.environ.get("REGION")

def hold(folder):
    with open(pathlib.Path(folder) / "ran", "a") as file:
        file.write(f"{os.getpid()}\\n")
    end = time.monotonic() + 90
    while not (pathlib.Path(folder) / "go").exists() and time.monotonic() < end:
        time.sleep(0.01)
    return "done"

@app.task(acks_late=True)
def late(folder):
    return hold(folder)

@app.task
def early(folder):
    return hold(folder)
"""


@pytest.fixture(scope="module")
def file(tmp_path_factory):
    environment.add("celery")
    path = tmp_path_factory.mktemp("tasks") / "tasks_of_a_test.py"
    path.write_text(TASKS)
    return path


@pytest.fixture(scope="module")
def servers():
    rabbit, redis = start_all(RabbitMQ(), Redis())
    yield {"broker": rabbit, "backend": redis}
    rabbit.stop()
    redis.stop()


@pytest.fixture(scope="module")
def workers(file, servers):
    with CeleryWorkers(file, **servers) as service:
        yield service


@pytest.fixture
def tasks(file, workers):
    spec = importlib.util.spec_from_file_location("tasks_of_a_test", file)
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    workers.connect(module.app)
    yield module
    module.app.close()


def runners(folder):
    """Return the IDs of the processes that have started the task, in order."""
    file = folder / "ran"
    return [int(line) for line in file.read_text().split()] if file.exists() else []


def worker_of(workers, pid):
    return next(node for node in workers.nodes if pid in node.pool)


def test_a_variable_that_overrides_the_workers_servers_gives_a_warning_and_still_works(servers, monkeypatch):
    monkeypatch.setenv("CELERY_BROKER_URL", f"py{servers['broker'].url}")  # pyamqp:// is another name for amqp://.
    monkeypatch.setenv("CELERY_RESULT_BACKEND", "cache+memory://")
    with pytest.warns(RuntimeWarning) as caught, CeleryWorkers(**servers, nodes=1) as workers:
        workers.connect(celery.Celery(set_as_current=False))
    named = [str(each.message).split()[0] for each in caught if each.category is RuntimeWarning]
    assert named == ["CELERY_BROKER_URL", "CELERY_BROKER_URL", "CELERY_RESULT_BACKEND"]


def test_a_task_runs_and_returns_its_result(tasks):
    assert [tasks.add.delay(number, 2).get(timeout=WAIT_S) for number in range(3)] == [2, 3, 4]


def test_a_task_with_late_acknowledgement_is_redelivered_after_a_worker_crash(workers, tasks, tmp_path):
    result = tasks.late.delay(str(tmp_path))
    (first,) = until(lambda: runners(tmp_path))
    victim = worker_of(workers, first)
    victim.kill()
    assert victim.state == "stopped" and victim.pool == []
    until(lambda: len(runners(tmp_path)) == 2)
    (tmp_path / "go").touch()
    assert result.get(timeout=WAIT_S) == "done"
    victim.restart()
    assert victim.state == "running" and len(victim.pool) == 1


def test_a_task_with_early_acknowledgement_is_lost_in_a_worker_crash(workers, servers, tasks, tmp_path):
    result = tasks.early.delay(str(tmp_path))
    (first,) = until(lambda: runners(tmp_path))
    # The worker's main process sends the acknowledgement, independently of the pool process that runs the task.
    until(lambda: servers["broker"].queue_depth("celery") == (0, 0), "the acknowledgement")
    victim = worker_of(workers, first)
    victim.kill()
    (tmp_path / "go").touch()
    victim.restart()
    # These tasks give both workers time to receive the first task again, if it were redelivered.
    for _ in range(4):
        tasks.add.delay(1, 1).get(timeout=WAIT_S)
    assert len(runners(tmp_path)) == 1 and not result.ready()


def test_a_worker_whose_pool_is_killed_fails_the_task_and_keeps_running(workers, tasks, tmp_path):
    import billiard.exceptions

    result = tasks.late.delay(str(tmp_path))
    (first,) = until(lambda: runners(tmp_path))
    worker = worker_of(workers, first)
    worker.kill_pool()
    with pytest.raises(billiard.exceptions.WorkerLostError):
        result.get(timeout=WAIT_S)
    assert worker.state == "running"
    until(lambda: worker.pool and first not in worker.pool)
    assert runners(tmp_path) == [first], "the task must not run again, even with late acknowledgement"


def test_a_warm_shutdown_finishes_the_running_task(workers, tasks, tmp_path):
    result = tasks.early.delay(str(tmp_path))
    (first,) = until(lambda: runners(tmp_path))
    worker = worker_of(workers, first)
    ending = threading.Thread(target=worker.terminate, args=(WAIT_S,))
    ending.start()
    until(lambda: "Warm shutdown" in worker.logs())
    (tmp_path / "go").touch()
    assert result.get(timeout=WAIT_S) == "done"
    ending.join(WAIT_S)
    assert worker.state == "stopped"
    worker.restart()


def test_paused_workers_run_no_tasks_until_they_are_resumed(workers, tasks):
    for node in workers.nodes:
        node.pause()
    result = tasks.add.delay(1, 2)
    with pytest.raises(celery.exceptions.TimeoutError) as caught:
        result.get(timeout=0.2)
    shown = outages.advice(caught.value, [workers], {"workers": workers})
    assert "worker-0 is paused" in shown and "workers.nodes[0].resume()" in shown
    for node in workers.nodes:
        node.resume()
    assert result.get(timeout=WAIT_S) == 3


def test_the_workers_hide_the_password_in_their_status_and_have_no_leader(workers, servers):
    shown = repr(workers)
    assert "worker-0 running" in shown and servers["broker"].password not in shown
    with pytest.raises(ServiceError, match="no leader"):
        workers.leader()


def test_the_startup_error_shows_why_the_application_cannot_be_loaded(servers, tmp_path):
    path = tmp_path / "wrong.py"
    path.write_text("import celery\napp = celery.Celery('wrong')\n1 / 0\n")
    with pytest.raises(ServiceError, match=r"exited during startup[\s\S]*ZeroDivisionError"):
        CeleryWorkers(path, **servers, nodes=1).start()


@pytest.mark.long
def test_an_omitted_broker_and_backend_start_and_stop_with_the_workers():
    before = len(running_services())
    with CeleryWorkers(nodes=1) as workers:
        assert len(running_services()) == before + 3 and workers.nodes[0].pid
    assert len(running_services()) == before


def test_workers_accept_a_pool_type_variables_urls_and_a_module_name(file, servers, monkeypatch):
    monkeypatch.chdir(file.parent)
    urls = {role: service.url for role, service in servers.items()}
    # A separate virtual host keeps the shared workers from taking the task.
    with servers["broker"].namespace() as urls["broker"]:
        options = {"nodes": 1, "pool": "threads", "variables": {"REGION": "north"}}
        with (
            CeleryWorkers(f"{file.stem}:app", **urls, **options) as service,
            celery.Celery(set_as_current=False) as app,
        ):
            result = service.connect(app).send_task(f"{file.stem}.describe")
            # A pool of threads runs the task in the worker's own process.
            assert result.get(timeout=WAIT_S) == [service.nodes[0].pid, "north"]


def test_an_application_that_cannot_be_loaded_raises_a_learner_error(servers, tmp_path):
    with pytest.raises(LearnerError, match="There is no file"):
        CeleryWorkers(tmp_path / "missing.py", **servers).start()
    (tmp_path / "broken.py").write_text("1 / 0")
    with pytest.raises(LearnerError, match="cannot load") as caught:
        CeleryWorkers(tmp_path / "broken.py", nodes=1, **servers).start()
    assert "ZeroDivisionError" in caught.value.cause


def test_a_spawned_pool_is_replaced_after_a_kill_and_has_tasks_made_by_a_factory(servers, tmp_path, monkeypatch):
    monkeypatch.setattr(platforms, "START_METHOD", "spawn")
    (tmp_path / "functions.py").write_text(
        "import billiard, os\ndef describe(): return os.getpid(), billiard.get_start_method()"
    )
    (tmp_path / "made.py").write_text(
        "import celery, functions\napp = celery.Celery()\napp.task(name='describe')(functions.describe)"
    )
    with (
        servers["broker"].namespace() as url,
        CeleryWorkers(tmp_path / "made.py", broker=url, backend=servers["backend"], nodes=1) as service,
        service.connect(celery.Celery(set_as_current=False)) as app,
    ):
        (worker,) = service.nodes
        first, method = app.send_task("describe").get(timeout=WAIT_S)
        assert (worker.pool, method) == ([first], "spawn")
        worker.kill_pool()
        until(lambda: worker.pool and first not in worker.pool)
        second, _ = app.send_task("describe").get(timeout=WAIT_S)
        assert worker.pool == [second]


def test_a_worker_is_pinged_where_the_stop_button_cannot_interrupt_the_client(workers, monkeypatch):
    threads = []
    ping = celery.app.control.Control.ping

    def recording_ping(*arguments, **options):
        threads.append(threading.current_thread())
        return ping(*arguments, **options)

    monkeypatch.setattr(celery.app.control.Control, "ping", recording_ping)
    workers.recover()
    assert threads and threading.main_thread() not in threads


@pytest.mark.parametrize("app", [None, "tasks:app", "missing.py"])
def test_deploying_needs_the_file_of_the_application(app):
    with pytest.raises(LearnerError, match="file"):
        CeleryWorkers(app).deploy()
