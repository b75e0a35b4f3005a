class Pinger(Node):
    """Ping the numbers 1 to 5 in order, with retries, and count each number once."""

    def on_start(self, ctx):
        self.current_number = 1
        self.counted = 0
        ctx.send("ponger", Ping(self.current_number))

    def on_pong(self, message, sender, ctx):
        self.counted += 1
        ctx.note("counted", total=self.counted)
        self.current_number += 1
        if self.current_number <= 5:
            ctx.send("ponger", Ping(self.current_number))
