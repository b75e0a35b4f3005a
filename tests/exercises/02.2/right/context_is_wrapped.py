"""Hands the method a context of its own, which notes abort and set_code."""

import hmac
import time

import grpc


class Noting:
    """A context that remembers the code which the method chose, and is the real one in all else."""

    def __init__(self, context):
        self._context, self.chosen = context, None

    def __getattr__(self, name):
        return getattr(self._context, name)

    def abort(self, code, details):
        self.chosen = code
        self._context.abort(code, details)

    def abort_with_status(self, status):
        self.chosen = status.code
        self._context.abort_with_status(status)

    def set_code(self, code):
        self.chosen = code
        self._context.set_code(code)


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        header = dict(call.invocation_metadata).get("authorization", "")
        known = hmac.compare_digest(header.encode(), f"Bearer {self.token}".encode())

        def refuse(argument, context):
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "say who you are")

        def end(context, code):
            if handler.request_streaming:
                time.sleep(0.02)  # a leaver's stream may look finished just now
            if not context.is_active():
                code = grpc.StatusCode.CANCELLED
            self.record(call.method, code)
            self.log(f"{call.method} -> {code.name}")

        def guard_reply(method):
            def guarded(argument, context):
                context = Noting(context)
                try:
                    reply = method(argument, context)
                except Exception:
                    end(context, context.chosen or grpc.StatusCode.UNKNOWN)
                    raise
                end(context, context.chosen or grpc.StatusCode.OK)
                return reply

            return guarded

        def guard_replies(method):
            def guarded(argument, context):
                context = Noting(context)
                try:
                    yield from method(argument, context)
                except GeneratorExit:
                    end(context, grpc.StatusCode.CANCELLED)
                    raise
                except Exception:
                    end(context, context.chosen or grpc.StatusCode.UNKNOWN)
                    raise
                end(context, context.chosen or grpc.StatusCode.OK)

            return guarded

        for kind, guard in [
            ("unary_unary", guard_reply),
            ("stream_unary", guard_reply),
            ("unary_stream", guard_replies),
            ("stream_stream", guard_replies),
        ]:
            method = getattr(handler, kind)
            if method:
                make = getattr(grpc, kind + "_rpc_method_handler")
                return make(
                    guard(method if known else refuse), handler.request_deserializer, handler.response_serializer
                )
