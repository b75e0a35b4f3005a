"""A Thrift server that follows all of the course's advice, and the proxy that handles TLS for it.

python -m tests.lessons.advice.thrift_checklist serve PORT
python -m tests.lessons.advice.thrift_checklist proxy TLS_PORT PORT
"""

import asyncio
import contextlib
import sqlite3
import ssl
import sys
from pathlib import Path

from labsupport import load_thrift
from tests.lessons.advice.rpc_servers import CERTIFICATE, KEY, suffer_faults
from tests.lessons.copied import cell

IDL = """
// This service uses the compact protocol and the framed transport.
exception Declined { 1: string reason }
service Till { string pay(1: string key, 2: i32 cents) throws (1: Declined declined) }
"""


def load_api():
    return load_thrift(Path("till.thrift"))


def solution():
    """Return the names that the reference solution of exercise 03.3 defines."""
    names = {}
    exec(cell("03", "x-03-3"), names)
    return names


def server_context():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(CERTIFICATE, KEY)
    return context


class Till:
    def __init__(self, api):
        self.api = api

    def pay(self, key, cents):
        if not key or cents is None or cents <= 0:
            raise self.api.Declined("a payment needs a key and a positive amount")
        with contextlib.closing(sqlite3.connect("till.sqlite", timeout=0.2)) as database, database:
            database.execute("PRAGMA synchronous = EXTRA")
            if database.execute("INSERT OR IGNORE INTO keys VALUES (?)", (key,)).rowcount:
                database.execute("INSERT INTO payments VALUES (?, ?)", (key, cents))
        suffer_faults(key)
        return f"receipt for {key}"


def serve(port):
    api = load_api()
    names = solution()
    listener = names["TSocket"].TServerSocket("127.0.0.1", port)
    names["serve"](api.Till.Processor(Till(api)), listener, "compact", "framed")


async def proxy(tls_port, port):
    async def copy(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)
                await writer.drain()

    async def forward(client_reader, client_writer):
        with contextlib.closing(client_writer), contextlib.suppress(OSError):
            server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port)
            await asyncio.gather(copy(client_reader, server_writer), copy(server_reader, client_writer))

    server = await asyncio.start_server(forward, "127.0.0.1", tls_port, ssl=server_context())
    print("listening")
    await server.serve_forever()


if __name__ == "__main__":
    ports = [int(port) for port in sys.argv[2:]]
    if sys.argv[1] == "serve":
        serve(*ports)
    else:
        asyncio.run(proxy(*ports))
