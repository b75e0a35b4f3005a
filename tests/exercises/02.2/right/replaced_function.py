"""Replaces one function of the handler and keeps the rest."""

import hmac

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if not handler:
            return handler
        given = dict(call.invocation_metadata).get("authorization", "")
        known = hmac.compare_digest(given.encode(), f"Bearer {self.token}".encode())
        name = (
            ("stream" if handler.request_streaming else "unary")
            + "_"
            + ("stream" if handler.response_streaming else "unary")
        )
        inner = getattr(handler, name)
        watch = self._stream if handler.response_streaming else self._unary
        return handler._replace(**{name: lambda argument, context: watch(inner, known, call.method, argument, context)})

    def _note(self, method, code):
        self.record(method, code)
        self.log(f"{code.name}: {method}")

    def _unary(self, inner, known, method, argument, context):
        code = grpc.StatusCode.UNKNOWN
        try:
            if not known:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "")
            reply = inner(argument, context)
            code = grpc.StatusCode.OK
            return reply
        finally:
            self._note(method, self._seen(context, code))

    def _seen(self, context, code):
        return grpc.StatusCode.CANCELLED if not context.is_active() else context.code() or code

    def _stream(self, inner, known, method, argument, context):
        code = grpc.StatusCode.UNKNOWN
        try:
            if not known:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "")
            yield from inner(argument, context)
            code = grpc.StatusCode.OK
        except GeneratorExit:
            code = grpc.StatusCode.CANCELLED
            raise
        finally:
            self._note(method, self._seen(context, code))
