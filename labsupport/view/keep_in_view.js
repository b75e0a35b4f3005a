// Bring a new result into the window of a Jupyter notebook, and likewise each of its sections that the learner opens.
// After Shift+Enter, Jupyter keeps the next cell in place, so a growing output pushes its own first line out of sight.
(() => {
  const MARGIN_PX = 12;
  // A result that is farther than this from the window belongs to a place that the learner has left.
  const NEAR_PX = 80;
  // A widget can carry no script, so a hidden output holds the whole area for it. A widget also takes longer to appear.
  const area = "forWidget" in document.currentScript.dataset && document.currentScript.closest(".jp-OutputArea");
  const SETTLE_FRAMES = area ? 240 : 60;
  const ROOM_BELOW_PX = area ? 72 : MARGIN_PX; // An experiment adds its results at the bottom.
  const output = area || document.currentScript.parentElement;
  const cell = output.closest(".jp-Cell");
  const scroller = output.closest(".jp-WindowedPanel-outer");
  if (!cell || !scroller) return;

  // Return the shortest scroll that shows all of `target`, or its top if it is taller than the window.
  function distanceTo(target) {
    const inner = target.getBoundingClientRect();
    const outer = scroller.getBoundingClientRect();
    const toTop = inner.top - outer.top - MARGIN_PX;
    if (area && area.querySelector(".lab-system")) return toTop; // A map needs room for the processes that join it.
    return Math.min(toTop, Math.max(0, inner.bottom - outer.bottom + ROOM_BELOW_PX));
  }

  const isRunning = () => cell.querySelector(".jp-InputPrompt")?.textContent.includes("*");

  // Jupyter scrolls too while the output settles. Hold `target` in view until then, or until the learner acts.
  function hold(target) {
    const done = new AbortController();
    for (const type of ["wheel", "pointerdown", "keydown", "lab-hold"]) {
      addEventListener(type, () => done.abort(), { capture: true, passive: true, signal: done.signal });
    }
    const stopAtControl = event => event.target.closest("[data-do], .widget-hbox") && done.abort();
    if (area) area.addEventListener("pointermove", stopAtControl, { signal: done.signal });
    let quietFrames = 0;
    requestAnimationFrame(function follow() {
      if (!target.offsetParent || quietFrames > SETTLE_FRAMES) done.abort();
      if (done.signal.aborted) return;
      const distance = distanceTo(target);
      if (Math.abs(distance) > 1) scroller.scrollTop += distance;
      quietFrames = isRunning() ? 0 : quietFrames + 1;
      requestAnimationFrame(follow);
    });
  }

  function isNear() {
    const inner = cell.getBoundingClientRect();
    const outer = scroller.getBoundingClientRect();
    return inner.bottom > outer.top - NEAR_PX && inner.top < outer.bottom;
  }

  // Shift+Enter in the last cell puts the cursor into a new, empty one, which does not count as typing.
  function isTyping() {
    const focused = document.activeElement;
    return focused.matches(":read-write") && !(focused.isContentEditable && focused.textContent === "");
  }

  output.addEventListener("click", event => {
    const section = event.target.closest("summary")?.parentElement;
    if (section && !section.open) hold(section);
  });
  // The cell of a saved result is not running.
  if (isRunning() && isNear() && !isTyping()) {
    dispatchEvent(new Event("lab-hold")); // An earlier result must stop holding the page.
    hold(output);
  }
})();
