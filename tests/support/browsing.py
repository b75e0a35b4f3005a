"""Keep a page in Chromium from using processor time while a test waits for a server or a kernel."""

# Without a GPU, one spinner makes Chromium draw 60 frames a second for as long as a busy machine makes the test wait.
# Animations that end still run, because a notification closes when its animation ends.
PAUSE_ENDLESS_ANIMATIONS = """addEventListener("animationstart", () => {
    for (const animation of document.getAnimations()) {
        if (animation.effect.getTiming().iterations === Infinity) animation.pause();
    }
}, { capture: true });"""
