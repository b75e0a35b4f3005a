"""A pool of 256 threads serves; a context manager lends the connection under a lock and takes it back only after a
clean call."""

import contextlib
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
    server = TServer.TThreadPoolServer(processor, listener, TRANSPORTS[transport], PROTOCOLS[protocol], daemon=True)
    server.setNumThreads(256)
    server.serve()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport, self.stack = PROTOCOLS[protocol], TRANSPORTS[transport], None
        self.lock = threading.Lock()

    def close(self):
        if self.stack is not None:
            self.stack.close()
        self.stack = None

    @contextlib.contextmanager
    def borrowed(self):
        with self.lock, contextlib.ExitStack() as undo:
            undo.callback(self.close)
            if self.stack is None:
                line = TSocket.TSocket(host="127.0.0.1", port=self.port)
                line.setTimeout(self.timeout_s * 1000)
                line.open()
                self.stack = self.transport.getTransport(line)
            yield self.service.Client(self.protocol.getProtocol(self.stack))
            undo.pop_all()

    def call(self, method, *arguments):
        with self.borrowed() as client:
            return getattr(client, method)(*arguments)
