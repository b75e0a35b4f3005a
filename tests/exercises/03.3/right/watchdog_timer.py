"""The caller opens a plain socket, and a timer shuts it down when a call takes too long."""

import contextlib
import socket
import threading

from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
from thrift.server import TServer
from thrift.transport import TSocket, TTransport

PROTOCOLS = {
    "binary": TBinaryProtocol.TBinaryProtocolFactory(),
    "compact": TCompactProtocol.TCompactProtocolFactory(),
    "JSON": TJSONProtocol.TJSONProtocolFactory(),
}
TRANSPORTS = {"buffered": TTransport.TBufferedTransportFactory(), "framed": TTransport.TFramedTransportFactory()}


def serve(processor, listener, protocol, transport):
    TServer.TThreadedServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True).serve()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport, self.stack = PROTOCOLS[protocol], TRANSPORTS[transport], None

    def close(self):
        if self.stack is not None:
            self.stack.close()
        self.stack = None

    def call(self, method, *arguments):
        if self.stack is None:
            self.raw = socket.create_connection(("127.0.0.1", self.port), self.timeout_s)
            self.raw.settimeout(None)
            wrapped = TSocket.TSocket()
            wrapped.setHandle(self.raw)
            self.stack = self.transport.getTransport(wrapped)
        cut, done = threading.Event(), False

        def cut_the_line():
            cut.set()
            with contextlib.suppress(OSError):
                self.raw.shutdown(socket.SHUT_RDWR)

        watchdog = threading.Timer(self.timeout_s, cut_the_line)
        watchdog.start()
        try:
            result = getattr(self.service.Client(self.protocol.getProtocol(self.stack)), method)(*arguments)
            done = True
            return result
        finally:
            watchdog.cancel()
            watchdog.join()
            if cut.is_set() or not done:
                self.close()
