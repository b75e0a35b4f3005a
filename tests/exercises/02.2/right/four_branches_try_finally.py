"""Two wrappers with try and finally that assume the worst until the method is through, and an if for each of the
four kinds."""

import grpc


def why_gone(context):
    """The caller's clock runs out a moment before ours."""
    left = context.time_remaining()
    return grpc.StatusCode.DEADLINE_EXCEEDED if left is not None and left < 0.05 else grpc.StatusCode.CANCELLED


class Guard(grpc.ServerInterceptor):
    def __init__(self, token, log, record):
        self.token, self.log, self.record = token, log, record

    def admit(self, call, context):
        metadata = dict(call.invocation_metadata)
        if metadata.get("authorization") != "Bearer " + self.token:
            context.abort(grpc.StatusCode.UNAUTHENTICATED, "who are you?")

    def finish(self, call, context, code):
        if not context.is_active():
            code = why_gone(context)
        elif context.code() is not None:
            code = context.code()
        self.log("call to " + call.method + " ended with " + code.name)
        self.record(call.method, code)

    def one_reply(self, function, call):
        def wrapper(request, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                self.admit(call, context)
                reply = function(request, context)
                code = grpc.StatusCode.OK
                return reply
            finally:
                self.finish(call, context, code)

        return wrapper

    def many_replies(self, function, call):
        def wrapper(request, context):
            code = grpc.StatusCode.UNKNOWN
            try:
                self.admit(call, context)
                for reply in function(request, context):
                    yield reply
                code = grpc.StatusCode.OK
            except GeneratorExit:
                code = grpc.StatusCode.CANCELLED
                raise
            finally:
                self.finish(call, context, code)

        return wrapper

    def intercept_service(self, continuation, call):
        handler = continuation(call)
        if handler is None:
            return None
        codecs = handler.request_deserializer, handler.response_serializer
        if handler.unary_unary:
            return grpc.unary_unary_rpc_method_handler(self.one_reply(handler.unary_unary, call), *codecs)
        if handler.unary_stream:
            return grpc.unary_stream_rpc_method_handler(self.many_replies(handler.unary_stream, call), *codecs)
        if handler.stream_unary:
            return grpc.stream_unary_rpc_method_handler(self.one_reply(handler.stream_unary, call), *codecs)
        return grpc.stream_stream_rpc_method_handler(self.many_replies(handler.stream_stream, call), *codecs)
