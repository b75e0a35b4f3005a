"""A socket with a deadline for the whole call, so that a reply in many slow pieces does not outlast it."""

import contextlib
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


class Patient(TSocket.TSocket):
    """A socket whose reads and writes together last no longer than until its deadline."""

    deadline = 0.0

    def _hurry(self):
        left = self.deadline - time.monotonic()
        if left <= 0:
            raise TTransport.TTransportException(TTransport.TTransportException.TIMED_OUT, "the call took too long")
        self.setTimeout(1000 * left)

    def open(self):
        self._hurry()
        super().open()

    def read(self, size):
        self._hurry()
        return super().read(size)

    def write(self, data):
        self._hurry()
        super().write(data)


class Server(TServer.TThreadedServer):
    """A thread for each connection; none of them keeps the process alive."""

    def __init__(self, *layers):
        super().__init__(*layers, daemon=True)


def serve(processor, listener, protocol, transport):
    Server(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol]).serve()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport, self.stack = PROTOCOLS[protocol], TRANSPORTS[transport], None

    def close(self):
        if self.stack is not None:
            self.stack.close()
        self.stack = None

    @contextlib.contextmanager
    def _client(self):
        try:
            if self.stack is None:
                self.socket = Patient("127.0.0.1", self.port)
                self.stack = self.transport.getTransport(self.socket)
            self.socket.deadline = time.monotonic() + self.timeout_s
            if self.socket.handle is None:
                self.stack.open()
            yield self.service.Client(self.protocol.getProtocol(self.stack))
        except BaseException:
            self.close()
            raise

    def call(self, method, *arguments):
        with self._client() as client:
            return getattr(client, method)(*arguments)
