"""The review listens on another address only on request, and then admits the same browser as before."""

import asyncio
import socket
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from labsupport import cli, locations
from labsupport.environment import launch_link
from labsupport.instructor.grading.review import command
from labsupport.instructor.grading.review.server import Server
from tests.grading.downloads import FIRST, PARTLY
from tests.grading.review.serving import Review, request
from tests.support import other_user

pytestmark = pytest.mark.usefixtures("small_course")


@pytest.fixture
def out(grade):
    return grade({f"ada/{FIRST}": PARTLY}).out


def test_a_review_on_another_address_still_needs_its_token_and_a_local_host_name(out):
    async def visit():
        url = Server(Review(out).desk, 0, "127.0.0.2").url
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", urlsplit(url).port))
        inside = url.replace("127.0.0.1", "127.0.0.2")
        published = {"Host": urlsplit(url).netloc}
        visits = [(inside, published), (inside, {}), (inside.replace("/queue", "0/queue"), published)]
        return [(await asyncio.to_thread(request, address, **headers))[0] for address, headers in visits]

    assert asyncio.run(visit()) == [200, 403, 403]


def test_the_launch_link_admits_its_own_user_once(out):
    async def visit():
        link = urlsplit(Server(Review(out).desk, 0).launch_url)
        if other_user.CAN_SWITCH_USER and Path(launch_link.SOCKET_TABLES[0]).exists():
            reply = await asyncio.to_thread(other_user.send, link.port, f"GET {link.path} HTTP/1.0\r\n\r\n".encode())
            assert "Location: /\r\n" in reply
        return [(await asyncio.to_thread(request, link.geturl()))[0] for _ in range(2)]

    assert asyncio.run(visit()) == [200, 403]


@pytest.mark.parametrize("ip", ["127.0.0.2", "::1", "0.0..0"])
def test_an_address_to_which_the_printed_one_would_not_lead_is_refused(ip, tmp_path, capsys):
    with pytest.raises(SystemExit):
        cli.main(["review", str(tmp_path), "--ip", ip])
    assert "0.0.0.0" in capsys.readouterr().err


@pytest.mark.parametrize(("options", "ip"), [([], "127.0.0.1"), (["--ip", "0.0.0.0"], "0.0.0.0")])
def test_a_review_that_no_browser_can_reach_names_the_right_command(options, ip, out, monkeypatch, capsys):
    async def serve(desk, port, opens_browser, ip):
        print("listening on", ip)

    monkeypatch.setattr(command, "_serve", serve)
    monkeypatch.setattr(command, "Desk", lambda folder: Review(folder).desk)
    monkeypatch.setattr(locations, "IN_COMPOSE", True)
    assert cli.main(["review", str(out), *options]) == 0
    printed = capsys.readouterr().out
    assert f"listening on {ip}" in printed and ("docker compose run" in printed) == (not options)
