"""An accept loop of its own; the caller keeps its client, and keeps the connection if an exception came as a whole
reply."""

import threading

from thrift.protocol import TBinaryProtocol, TCompactProtocol, TJSONProtocol
from thrift.protocol.TProtocol import TProtocolException
from thrift.Thrift import TException
from thrift.transport import TSocket, TTransport

PROTOCOLS = {
    "binary": TBinaryProtocol.TBinaryProtocolFactory(),
    "compact": TCompactProtocol.TCompactProtocolFactory(),
    "JSON": TJSONProtocol.TJSONProtocolFactory(),
}
TRANSPORTS = {"buffered": TTransport.TBufferedTransportFactory(), "framed": TTransport.TFramedTransportFactory()}


def serve(processor, listener, protocol, transport):
    def talk(connection):
        stack = TRANSPORTS[transport].getTransport(connection)
        reader, writer = PROTOCOLS[protocol].getProtocol(stack), PROTOCOLS[protocol].getProtocol(stack)
        try:
            while True:
                processor.process(reader, writer)
        except Exception:
            pass  # this client has gone, or talks nonsense
        finally:
            stack.close()

    listener.listen()
    while True:
        threading.Thread(target=talk, args=(listener.accept(),), daemon=True).start()


class Caller:
    def __init__(self, service, port, protocol, transport, timeout_s):
        self.service, self.port, self.timeout_s = service, port, timeout_s
        self.protocol, self.transport, self.stack = PROTOCOLS[protocol], TRANSPORTS[transport], None

    def close(self):
        if self.stack is not None:
            self.stack.close()
        self.stack = None

    def connect(self):
        socket = TSocket.TSocket("127.0.0.1", self.port)
        socket.setTimeout(self.timeout_s * 1000)
        stack = self.transport.getTransport(socket)
        stack.open()
        self.stack, self.client = stack, self.service.Client(self.protocol.getProtocol(stack))

    def call(self, method, *arguments):
        if self.stack is None:
            self.connect()
        try:
            return getattr(self.client, method)(*arguments)
        except BaseException as error:
            broken = isinstance(error, (TTransport.TTransportException, TProtocolException))
            if broken or not isinstance(error, TException):
                self.close()
            raise
