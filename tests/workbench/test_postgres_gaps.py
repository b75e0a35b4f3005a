"""However a cell reaches PostgreSQL, its watch has a note exactly if a query is not drawn."""

import asyncio
import contextlib
import random

import pytest

from labsupport import PostgreSQL, Proxy, spawn, watch_messages
from labsupport.processes import platforms
from labsupport.workbench import watch as watch_module

pytestmark = pytest.mark.skipif(platforms.PORTABLE, reason="only Linux lists closed connections")


@pytest.fixture(autouse=True)
def _no_settling(monkeypatch):
    monkeypatch.setattr(watch_module, "SETTLED_S", 0)


@pytest.fixture(scope="module")
def postgres():
    with PostgreSQL().start(external=False) as server:
        yield server


@pytest.mark.parametrize("seed", range(2))
def test_generated_cells_get_a_note_exactly_if_a_query_is_missing(postgres, monkeypatch, seed):
    import psycopg

    choose = random.Random(seed)
    monkeypatch.setenv("PGPORT", str(postgres.port))
    ways = [
        lambda url: psycopg.connect(url),
        lambda url: psycopg.connect(conninfo=url),
        lambda url: psycopg.connect(host="127.0.0.1", user="lab", password=postgres.password),
        psycopg.connect,
        psycopg.Connection.connect,
    ]
    kept = []
    outcomes = set()
    with Proxy(postgres) as proxy, contextlib.ExitStack() as closing:
        for cell in range(20):
            with watch_messages() as watch:
                if not kept or choose.random() < 0.6:
                    kept.append(choose.choice(ways)(choose.choice([postgres.url, proxy.url])))
                    closing.callback(kept[-1].close)
                assert kept[-1].execute(f"SELECT {cell}").fetchone() == (cell,)
                if choose.random() < 0.4:
                    kept.pop().close()
            is_drawn = f"SELECT {cell}" in str(watch.messages)
            assert ["PostgreSQL" in note for note in watch.notes] == [True] * (not is_drawn), (cell, watch)
            outcomes.add(is_drawn)
            choose.shuffle(kept)
    assert outcomes == {True, False}


def test_a_brief_connection_of_a_process_is_named(postgres):
    async def query(url):
        import psycopg

        async with await psycopg.AsyncConnection.connect(url) as connection:
            await connection.execute("SELECT 1")

    for run in (lambda url: spawn(query, url).wait(), lambda url: asyncio.run(query(url))):
        with watch_messages() as watch:
            run(postgres.url)
        assert "A connection to PostgreSQL is not shown" in watch.notes[0]


@pytest.mark.usefixtures("postgres")  # This installs the client.
@pytest.mark.parametrize("is_drawn", [True, False])
def test_a_server_may_start_and_stop_within_the_watch(is_drawn):
    import psycopg

    with watch_messages() as watch, PostgreSQL().start(external=False) as server:
        connect = psycopg.connect if is_drawn else psycopg.Connection.connect
        with connect(server.url) as connection:
            connection.execute("SELECT 1")
    assert (bool(watch.messages), bool(watch.notes)) == (is_drawn, not is_drawn)


@pytest.mark.parametrize("is_used", [True, False])
@pytest.mark.parametrize("is_replaced", [True, False])
def test_an_older_connection_that_closes_is_named_only_if_used(postgres, is_used, is_replaced):
    import psycopg

    connection = psycopg.connect(postgres.url)
    with watch_messages() as watch:
        if is_used:
            connection.pgconn.exec_(b"SELECT 1")  # Like psycopg2, this passes no hook.
        connection.close()
        if is_replaced:
            psycopg.connect(postgres.url).close()
    assert len(watch.notes) == is_used
    assert ("No messages" in repr(watch)) != is_used


def test_a_server_that_the_course_does_not_know_is_named(postgres, monkeypatch):
    import psycopg

    monkeypatch.setattr("labsupport.observe.wiretap.lenient.running_services", list)
    with psycopg.connect(postgres.url) as connection:
        for count in (1, 0):
            with watch_messages() as watch:
                for _ in range(count):
                    connection.execute("SELECT 1")
            assert sum("does not lead directly" in note for note in watch.notes) == count


def test_a_system_that_cannot_look_says_so(postgres, monkeypatch):
    import psycopg

    monkeypatch.setattr(platforms, "PORTABLE", True)
    with watch_messages() as watch:
        psycopg.pq.PGconn.connect(postgres.url.encode()).finish()
    assert "can go unnoticed" in watch.notes[0]
    with watch_messages() as watch, psycopg.Connection.connect(postgres.url) as connection:
        connection.execute("SELECT 1")
    assert "is not shown" in watch.notes[0]
