"""Throws away what has come before the next call; a reply that is later still is taken for its own."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        """\
                self.stack = self.transport.getTransport(socket)
                self.stack.open()
            client = self.service.Client(self.protocol.getProtocol(self.stack))
            return getattr(client, method)(*arguments)
        except Exception:
            self.close()
""",
        """\
                self.socket = socket
                self.stack = self.transport.getTransport(socket)
                self.stack.open()
                self.client = self.service.Client(self.protocol.getProtocol(self.stack))
            self.socket.handle.settimeout(0)
            try:
                while self.socket.handle.recv(65536):
                    pass
            except BlockingIOError:
                pass
            self.socket.handle.settimeout(self.timeout_s)
            return getattr(self.client, method)(*arguments)
        except TTransport.TTransportException as error:
            if error.type != TTransport.TTransportException.TIMED_OUT:
                self.close()
""",
    ),
)
