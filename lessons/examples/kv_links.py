"""A link shortener on Redis. The first request to claim a name keeps it, and every request is safe to retry.

    python kv_links.py 8080
    curl -X PUT -d https://raft.github.io/ http://127.0.0.1:8080/raft
    curl -i http://127.0.0.1:8080/raft

LAB_REDIS_URL holds the addresses of the primary and its replicas, separated by commas. Start several instances on
different ports: they share all their state. A query is ignored unless a request has claimed the name with that query.

Limits: links survive a crash of Redis only with `appendonly yes`, a power failure only with `appendfsync always`, and
a full memory only with a `maxmemory` limit and the policy `noeviction`. A failover can lose links. The program trusts
the first server that accepts writes, so it loses every link that it stores on an isolated primary. With at least two
replicas, `min-replicas-to-write 1` limits that loss, unless a replica is isolated too. `redis.Sentinel` would find the
elected primary. Replace http.server with a web framework before you expose the service.
"""

import argparse
import os
import re
import signal
import sys
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import redis

TIMEOUT_S = 2
MAX_URL_BYTES = 2000


def is_temporary(error: Exception) -> bool:
    if isinstance(error, redis.AuthenticationError) or "CERTIFICATE_VERIFY_FAILED" in str(error):
        return False  # redis-py counts these as connection errors.
    if isinstance(error, (redis.ConnectionError, redis.TimeoutError, redis.ReadOnlyError, redis.OutOfMemoryError)):
        return True
    return bool(re.match("BUSY|MISCONF|NOREPLICAS|Link with MASTER", str(error)))


def connect(url: str) -> redis.Redis:
    return redis.from_url(url.strip(), socket_timeout=TIMEOUT_S, socket_connect_timeout=TIMEOUT_S)


def find_primary() -> redis.Redis | None:
    """Return a new client of the first server that accepts writes. Open connections stay with a demoted primary."""
    for url in os.environ["LAB_REDIS_URL"].split(","):
        try:
            client = connect(url)
            client.set("link:/ probe", "", xx=True)  # This stores nothing, because the key does not exist.
            return client
        except (redis.RedisError, TypeError, ValueError) as error:
            print(f"skipping a server: {error}", flush=True)
    return None


class Links(BaseHTTPRequestHandler):
    store: redis.Redis  # Threads can share this client, because each command borrows a connection from its pool.
    timeout = 5  # An idle client must not hold up the shutdown.

    def do_PUT(self) -> None:
        length = self.headers.get("Content-Length", "")
        if not re.fullmatch(r"[0-9]{1,9}", length) or int(length) > MAX_URL_BYTES:
            return self.reply(HTTPStatus.BAD_REQUEST, f"Send a URL of at most {MAX_URL_BYTES} bytes.")
        url = self.rfile.read(int(length))
        if len(url) < int(length) or not re.fullmatch(rb"https?://[!-~]+", url):
            return self.reply(HTTPStatus.BAD_REQUEST, "Send an http or https URL without spaces.")
        try:
            # One atomic command claims the name, or returns the URL that has claimed it before.
            existing = self.store.set(f"link:{self.path}", url, nx=True, get=True)
        except redis.RedisError as error:
            return self.fail(error, "The link may or may not be stored. Please retry.")
        if existing in (None, url):  # A retry finds the URL of its own first attempt.
            return self.reply(HTTPStatus.OK, "Stored.")
        return self.reply(HTTPStatus.CONFLICT, "This name is taken. Choose another one.")

    def do_GET(self) -> None:
        without_query = self.path.partition("?")[0]
        try:
            url = self.store.get(f"link:{self.path}") or self.store.get(f"link:{without_query}")
        except redis.RedisError as error:
            return self.fail(error, "The store is unavailable. Please retry.")
        if url is None:
            return self.reply(HTTPStatus.NOT_FOUND, "There is no such link.")
        return self.reply(HTTPStatus.FOUND, url.decode())

    do_HEAD = do_GET

    def fail(self, error: redis.RedisError, advice: str) -> None:
        self.log_error("%s", error)
        if is_temporary(error):
            Links.store = find_primary() or Links.store
            return self.reply(HTTPStatus.SERVICE_UNAVAILABLE, advice)
        return self.reply(HTTPStatus.INTERNAL_SERVER_ERROR, "The store refused the request. The log has the cause.")

    def reply(self, status: HTTPStatus, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Type", "text/plain")
        if status == HTTPStatus.FOUND:
            self.send_header("Location", text)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(f"{text}\n".encode())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("port", type=int)
    args = parser.parse_args()
    if not os.environ.get("LAB_REDIS_URL"):
        parser.error("LAB_REDIS_URL is not set. Run `labsupport up redis`, and copy the line that it prints.")
    try:
        Links.store = connect(os.environ["LAB_REDIS_URL"].split(",")[0])
        Links.store.get("link:/")  # Detect a wrong password before the first request.
    except (TypeError, ValueError) as error:
        parser.error(f"LAB_REDIS_URL is malformed: {error}")
    except redis.RedisError as error:
        if not is_temporary(error):
            sys.exit(f"Cannot use the server in LAB_REDIS_URL: {error}")

    stopping = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stopping.set())
    try:
        server = ThreadingHTTPServer(("127.0.0.1", args.port), Links)
    except (OSError, OverflowError) as error:
        parser.error(f"cannot listen on port {args.port} ({error}). Choose another port.")
    with server:
        server.daemon_threads = False  # Closing the server then waits for the requests in flight.
        server.timeout = 0.2
        print(f"listening on port {server.server_port}", flush=True)
        while not stopping.is_set():
            server.handle_request()


if __name__ == "__main__":
    main()
