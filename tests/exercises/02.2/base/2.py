"""The code that several wrong answers to 02.2 share. Each adds its own mistake with `edited_answer`."""

import hmac

import grpc


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def allowed(self, call):
        given = dict(call.invocation_metadata).get("authorization", "")
        return hmac.compare_digest(given.encode(), f"Bearer {self.token}".encode())

    def over(self, method, code):
        self.record(method, code)
        self.log(f"{method} {code.name}")

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        allowed = self.allowed(call)

        def code_of(context, otherwise):
            if not context.is_active():
                return grpc.StatusCode.CANCELLED if context.time_remaining() else grpc.StatusCode.DEADLINE_EXCEEDED
            return context.code() or otherwise

        def enter(context):
            if not allowed:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "no valid token")

        def one(inner):
            def method(argument, context):
                code = grpc.StatusCode.UNKNOWN
                try:
                    enter(context)
                    reply = inner(argument, context)
                    code = grpc.StatusCode.OK
                    return reply
                finally:
                    self.over(call.method, code_of(context, code))

            return method

        def many(inner):
            def method(argument, context):
                code = grpc.StatusCode.UNKNOWN
                try:
                    enter(context)
                    yield from inner(argument, context)
                    code = grpc.StatusCode.OK
                finally:
                    self.over(call.method, code_of(context, code))

            return method

        more = handler.request_deserializer, handler.response_serializer
        if handler.unary_unary:
            return grpc.unary_unary_rpc_method_handler(one(handler.unary_unary), *more)
        if handler.stream_unary:
            return grpc.stream_unary_rpc_method_handler(one(handler.stream_unary), *more)
        if handler.unary_stream:
            return grpc.unary_stream_rpc_method_handler(many(handler.unary_stream), *more)
        return grpc.stream_stream_rpc_method_handler(many(handler.stream_stream), *more)
