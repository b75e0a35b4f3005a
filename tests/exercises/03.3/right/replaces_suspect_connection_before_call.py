"""Has no except: before it sends anything, a call replaces a connection whose last call did not end well or which
the server has closed."""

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
        self.clean = False

    def close(self):
        if self.stack is not None:
            self.stack.close()
        self.stack = None

    def call(self, method, *arguments):
        usable = self.clean and self.stack is not None and self.stack.isOpen()
        self.clean = False
        if not usable:
            self.close()
            socket = TSocket.TSocket("127.0.0.1", self.port)
            socket.setTimeout(1000 * self.timeout_s)
            self.stack = self.transport.getTransport(socket)
            self.stack.open()
        client = self.service.Client(self.protocol.getProtocol(self.stack))
        result = getattr(client, method)(*arguments)
        self.clean = True
        return result
