"""The four cases of the paper, with the two parts saved separately.

This answer is model-written, with knowledge of the check.
"""

from labsupport import Error, Node, message


@message
class Stamp:
    after: list  # The new event happens after this timestamp. For a local event, it is [0, 0].


@message
class Stamped:
    timestamp: list  # This is [millis, counter].


class HybridClock(Node):
    def on_stamp(self, message, sender, ctx):
        physical = round(ctx.now() * 1000)
        old, counter = ctx.load("millis", 0), ctx.load("counter", 0)
        theirs, their_counter = message.after
        if theirs - physical > 500:
            return ctx.reply(message, Error(22, "too far in the future"))
        millis = max(old, theirs, physical)
        if millis == old == theirs:
            counter = max(counter, their_counter) + 1
        elif millis == old:
            counter += 1
        elif millis == theirs:
            counter = their_counter + 1
        else:
            counter = 0
        ctx.save(millis=millis)
        ctx.save(counter=counter)
        ctx.reply(message, Stamped([millis, counter]))
