// Provide the buttons, the slider and the keys that move through a run.

const PLAY_INTERVAL_MS = 600;

// Handle the keys that `actions` names. Any other key or combination is left to the notebook and the browser.
function onKeys(target, actions) {
  function onKey(event) {
    const path = event.composedPath();
    // Typing a character such as "+" may need Shift.
    const isCombination = event.ctrlKey || event.metaKey || event.altKey || (event.shiftKey && event.key.length > 1);
    if (!path.includes(target) || isCombination || !Object.hasOwn(actions, event.key)) return;
    event.stopPropagation();
    if (path[0].matches("pre")) return; // The browser scrolls the text.
    event.preventDefault();
    actions[event.key]();
  }
  // Notebook 7 captures its shortcuts on the document, so only a listener on the window comes earlier.
  target.addEventListener("focusin", () => addEventListener("keydown", onKey, true));
  target.addEventListener("focusout", () => removeEventListener("keydown", onKey, true));
}

// The view keeps the position, and calls `draw` when it changes. `view` has these members:
// - stops() returns the positions that the controls visit, in ascending order.
// - position() returns the current position, or null if there is none yet.
// - go(position) moves there.
// - status() describes the current position.
// - failure is the position of the failure, if the run has one. failureName replaces the label of its button.
// - isNeutral marks that position with a flag instead of a cross.
class Controls {
  constructor(view, keyTarget) {
    this.view = view;
    this.timer = null;
    const names = ["First", "Back", "Play", "Next", "Last", ...(view.failure === undefined ? [] : ["Failure"])];
    const press = name => () => (name === "Play" ? this.togglePlay() : this.go(this.targets()[name]));
    this.buttons = Object.fromEntries(names.map(name => [name, button("", name, press(name), {}, name)]));
    if (view.failureName) this.buttons.Failure.textContent = view.failureName;
    const oninput = () => this.go(view.stops()[this.slider.value]);
    this.slider = element("input", { type: "range", min: 0, value: 0, "aria-label": "Position in the run", oninput });
    this.status = element("span.lab-position", { role: "status" });
    const group = element("span.lab-buttons", {}, Object.values(this.buttons));
    this.mark = view.failure !== undefined && element(view.isNeutral ? "span.lab-start-mark" : "span.lab-failure-mark", { "aria-hidden": "true" });
    this.element = element("div.lab-controls", {}, group, element("span.lab-slider", {}, this.slider, this.mark), this.status);
    onKeys(keyTarget, { ArrowLeft: press("Back"), ArrowRight: press("Next"), Home: press("First"), End: press("Last") });
  }

  targets() {
    const stops = this.view.stops();
    const position = this.view.position() ?? -1;
    return {
      First: stops[0],
      Back: stops.findLast(stop => stop < position),
      Next: stops.find(stop => stop > position),
      Last: stops.at(-1),
      Failure: this.view.failure,
    };
  }

  go(position) {
    if (position !== undefined) this.view.go(position);
  }

  togglePlay() {
    if (this.timer) this.draw();
    else this.play();
  }

  play() {
    const { Next, First } = this.targets();
    this.go(Next ?? First);
    if (this.targets().Next === undefined || !this.element.offsetWidth) return;
    this.timer = setTimeout(() => this.play(), PLAY_INTERVAL_MS);
    this.buttons.Play.textContent = "Pause";
  }

  // Show the view's position. This also pauses, so that any action of the user ends the playback.
  draw() {
    clearTimeout(this.timer);
    this.timer = null;
    this.buttons.Play.textContent = "Play";
    const position = this.view.position();
    for (const [name, target] of Object.entries(this.targets())) {
      // A button with the `disabled` attribute would lose the keyboard focus.
      this.buttons[name]?.setAttribute("aria-disabled", target === undefined || target === position);
    }
    const stops = this.view.stops();
    this.slider.max = stops.length - 1;
    this.slider.value = stops.findLastIndex(stop => stop <= position);
    if (this.mark) {
      const earlier = stops.filter(stop => stop < this.view.failure).length;
      this.mark.style.setProperty("--fraction", Math.min(1, earlier / Math.max(1, stops.length - 1)));
    }
    this.status.textContent = this.view.status();
    this.slider.ariaValueText = this.status.textContent;
  }
}
