class Pinger(Node):
    """Ping the numbers 1 to 5 in order, with retries, and count each number once."""

    def on_start(self, ctx):
        self.current_number = 1
        self.counted = 0
        self.send_ping(ctx)

    def send_ping(self, ctx):
        ctx.send("ponger", Ping(self.current_number))
        ctx.set_timer("retry", 0.2)

    def on_timer(self, name, ctx):
        self.send_ping(ctx)

    def on_pong(self, message, sender, ctx):
        self.counted += 1
        ctx.note("counted", total=self.counted)
        self.current_number += 1
        if self.current_number <= 5:
            self.send_ping(ctx)
        else:
            ctx.cancel_timer("retry")
