"""A socket with one deadline for the whole call, so that a reply that trickles in is also given up in time."""

import time

from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
from thrift.server import TServer
from thrift.transport import TSocket, TTransport

PROTOCOLS = {
    "binary": TBinaryProtocol.TBinaryProtocolFactory(),
    "compact": TCompactProtocol.TCompactProtocolFactory(),
    "JSON": TJSONProtocol.TJSONProtocolFactory(),
}
TRANSPORTS = {"buffered": TTransport.TBufferedTransportFactory(), "framed": TTransport.TFramedTransportFactory()}


class DeadlineSocket(TSocket.TSocket):
    deadline = 0.0

    def allow(self, seconds):
        self.deadline = time.monotonic() + seconds
        self.setTimeout(1000 * seconds)

    def read(self, size):
        left = self.deadline - time.monotonic()
        if left <= 0:
            raise TTransport.TTransportException(TTransport.TTransportException.TIMED_OUT, "the time is up")
        self.setTimeout(1000 * left)
        return super().read(size)


def serve(processor, listener, protocol, transport):
    layers = TRANSPORTS[transport], TRANSPORTS[transport], PROTOCOLS[protocol], PROTOCOLS[protocol]
    server = TServer.TThreadedServer(processor, listener, *layers, daemon=True)
    server.serve()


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
            self.socket = DeadlineSocket("127.0.0.1", self.port)
            self.stack = self.transport.getTransport(self.socket)
        self.socket.allow(self.timeout_s)
        try:
            if self.socket.handle is None:
                self.stack.open()
            return getattr(self.service.Client(self.protocol.getProtocol(self.stack)), method)(*arguments)
        except BaseException:
            self.close()
            raise
