"""The server answers one call, and closes the connection."""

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


def answer(processor, client, protocol, transport):
    stack = TRANSPORTS[transport].getTransport(client)
    try:
        processor.process(PROTOCOLS[protocol].getProtocol(stack), PROTOCOLS[protocol].getProtocol(stack))
    except TTransport.TTransportException:
        pass  # it left without a call
    finally:
        stack.close()


def serve(processor, listener, protocol, transport):
    listener.listen()
    while True:
        try:
            client = listener.accept()
        except OSError:
            continue
        threading.Thread(target=answer, args=(processor, client, protocol, transport), daemon=True).start()


def answered(error):
    """Whether this exception came from the server, as a whole reply."""
    return isinstance(error, TException) and not isinstance(error, (TTransport.TTransportException, TProtocolException))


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
        socket.setTimeout(1000 * self.timeout_s)
        stack = self.transport.getTransport(socket)
        stack.open()
        self.stack = stack

    def call(self, method, *arguments):
        if self.stack is None:
            self.connect()
        client = self.service.Client(self.protocol.getProtocol(self.stack))
        try:
            return getattr(client, method)(*arguments)
        except BaseException as error:
            if not answered(error):
                self.close()
            raise
