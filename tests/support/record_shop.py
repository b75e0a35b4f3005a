"""Record the README's animation of the tour's shop in Chromium: ``.venv/bin/python -m tests.support.record_shop``."""

import base64
import io
import itertools

from PIL import Image

from tests.support.given import ROOT
from tests.view.in_jupyterlab.playing import open_shop

TARGET = ROOT / "lessons" / "images" / "shop.gif"
MAX_BYTES = 2_000_000
FRAME_S = 0.1
MARGIN = 6
# Each button is clicked, and then the shop runs for this many seconds.
SCRIPT = [("Kill worker", 4), ("Restart worker", 2), ("Add a worker", 3), ("Kill ann", 10)]


def main():
    shots = []
    with open_shop() as player:
        page = player.page
        page.emulate_media(reduced_motion="no-preference")
        page.wait_for_timeout(4000)
        player.center()
        area = player.view.bounding_box()
        session = page.context.new_cdp_session(page)

        def keep(frame):
            session.send("Page.screencastFrameAck", {"sessionId": frame["sessionId"]})
            at = frame["metadata"]["timestamp"]
            if not shots or at - shots[-1][0] >= FRAME_S:
                shots.append((at, base64.b64decode(frame["data"])))

        session.on("Page.screencastFrame", keep)
        session.send("Page.startScreencast", {"format": "png", "everyNthFrame": 2})
        page.wait_for_timeout(2500)
        for button, seconds in SCRIPT:
            player.button(button).click(delay=300)
            page.wait_for_timeout(1000 * seconds)
        session.send("Page.stopScreencast")

    edges = (area["x"] - MARGIN, area["y"], area["x"] + area["width"] + MARGIN, area["y"] + area["height"])
    frames = [Image.open(io.BytesIO(data)).convert("RGB").crop(edges) for _, data in shots[:-1]]
    palette = frames[-1].quantize(128, method=Image.Quantize.FASTOCTREE)
    first, *others = (frame.quantize(palette=palette, dither=Image.Dither.NONE) for frame in frames)
    durations = [round(1000 * (later[0] - earlier[0])) for earlier, later in itertools.pairwise(shots)]
    first.save(TARGET, save_all=True, append_images=others, duration=durations, loop=0, optimize=True)
    assert TARGET.stat().st_size < MAX_BYTES, f"{TARGET} is too large"


if __name__ == "__main__":
    main()
