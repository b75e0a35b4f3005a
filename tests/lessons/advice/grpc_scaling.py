"""Scale two services from one server to three, and print how many servers an open `round_robin` channel then uses.

Only the servers of one service limit the age of their connections. The channels query this program's own DNS server.
"""

import contextlib
import json
import socket
import struct
import threading
from concurrent.futures import ThreadPoolExecutor

import grpc

from tests.support.waiting import LIMIT_S, until

HOSTS = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
TYPE_A = b"\x00\x01"


def answer_queries(listener, listed):
    """Respond to a query for IPv4 addresses with the hosts in `listed`, and to any other query with no records."""
    while True:
        query, client = listener.recvfrom(512)
        question = query[12 : query.index(b"\x00", 12) + 5]
        hosts = list(listed) if question[-4:-2] == TYPE_A else []
        header = query[:2] + struct.pack("!5H", 0x8180, 1, len(hosts), 0, 0)
        records = [struct.pack("!3HIH", 0xC00C, 1, 1, 0, 4) + socket.inet_aton(host) for host in hosts]
        listener.sendto(header + question + b"".join(records), client)


def start_service(stack, options):
    """Start a server on each host that responds with that host. Return their common port."""
    port = 0
    for host in HOSTS:
        method = grpc.unary_unary_rpc_method_handler(lambda request, context, host=host: host.encode())
        handler = grpc.method_handlers_generic_handler("Service", {"Host": method})
        server = grpc.server(ThreadPoolExecutor(1), [handler], options=[("grpc.so_reuseport", 0), *options])
        port = server.add_insecure_port(f"{host}:{port}")
        server.start()
        stack.callback(server.stop, None)
    return port


def main(stack):
    listed = [HOSTS[0]]
    listener = socket.socket(type=socket.SOCK_DGRAM)
    listener.bind(("127.0.0.1", 0))
    threading.Thread(target=answer_queries, args=(listener, listed), daemon=True).start()
    resolver = f"dns://127.0.0.1:{listener.getsockname()[1]}"

    config = json.dumps({"loadBalancingConfig": [{"round_robin": {}}]})
    channel_options = [("grpc.service_config", config), ("grpc.enable_http_proxy", 0)]
    methods = {}
    for name, options in {"unlimited": [], "limited": [("grpc.max_connection_age_ms", 5000)]}.items():
        target = f"{resolver}/service.test.:{start_service(stack, options)}"
        methods[name] = stack.enter_context(grpc.insecure_channel(target, channel_options)).unary_unary("/Service/Host")
    used = {name: set() for name in methods}

    def call_both():
        for name, method in methods.items():
            used[name].add(method(b"", timeout=LIMIT_S, wait_for_ready=True))
        return len(used["limited"]) == len(HOSTS)

    call_both()
    listed.extend(HOSTS[1:])
    until(call_both, "a channel to find the new servers")
    print(json.dumps({name: len(hosts) for name, hosts in used.items()}))


if __name__ == "__main__":
    with contextlib.ExitStack() as servers_and_channels:
        main(servers_and_channels)
