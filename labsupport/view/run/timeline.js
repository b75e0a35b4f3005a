// List the steps. Only the visible rows exist, so a long run scrolls as fast as a short one.

const ROW_PX = 22;
const FAULTS = ["crash", "restart", "pause", "resume", "partition", "heal", "lose", "note", "finding"];
const QUIET = ["line", "fold"];

const isAny = () => true;
const isCause = step => step.is_cause;
const isEvent = step => step.is_cause && !(step.kind === "fold" && step.peer); // Such a fold holds routine messages.
const isOutput = step => ["output", "exception"].includes(step.kind);

class Timeline {
  constructor(viewer) {
    this.viewer = viewer;
    this.rows = element("div.rows");
    this.scroll = fill(scroller("Steps"), this.rows);
    this.scroll.onscroll = () => this.drawRows();
    this.choices = element("span.choices", { role: "group", "aria-label": "Steps to list" });
    this.element = pane("timeline", "Steps", viewer.run.is_real ? this.choices : this.causesCheckbox(), this.scroll);
  }

  count(stepFilter) {
    return this.viewer.run.steps.filter(stepFilter).length.toLocaleString("en");
  }

  causesCheckbox() {
    return element(
      "label",
      { title: "Show the faults, and the steps that could influence the failure and changed more than a clock" },
      element("input", { type: "checkbox", onchange: event => this.viewer.filter(event.target.checked ? isCause : isAny) }),
      ` Only causes (${this.count(isCause)})`,
    );
  }

  drawChoices() {
    const { viewer } = this;
    const choice = (label, stepFilter, title) =>
      button(".chip", label, () => viewer.filter(stepFilter), { title, "aria-pressed": `${viewer.stepFilter === stepFilter}` }, label);
    fill(
      this.choices,
      choice("Events", isEvent, "Messages, output, exceptions and faults"),
      viewer.run.steps.some(isOutput) && choice(`Output (${this.count(isOutput)})`, isOutput, "What your code printed, logged or raised"),
      choice("All", isAny, "Also each line of your code, and routine messages"),
    );
  }

  draw() {
    if (this.viewer.run.is_real) this.drawChoices();
    this.listed = this.viewer.listedSteps();
    this.rows.style.paddingTop = 0; // The padding of a longer list would keep a filtered one scrolled past its end.
    this.rows.style.height = `${this.listed.length * ROW_PX}px`;
    const top = this.listed.indexOf(this.viewer.cursor.index) * ROW_PX;
    const { scrollTop, clientHeight } = this.scroll;
    if (top < scrollTop || top + ROW_PX > scrollTop + clientHeight) this.scroll.scrollTop = top - Math.floor(0.7 * clientHeight / ROW_PX) * ROW_PX;
    this.first = null;
    this.drawRows();
  }

  drawRows() {
    const first = Math.floor(this.scroll.scrollTop / ROW_PX);
    if (first === this.first) return;
    this.first = first;
    this.rows.style.paddingTop = `${first * ROW_PX}px`;
    const count = Math.ceil(Math.max(screen.height, innerHeight) / ROW_PX); // The list can fill the window.
    fill(this.rows, this.listed.slice(first, first + count).map(index => this.row(index)));
  }

  row(index) {
    const { run, cursor } = this.viewer;
    const step = run.steps[index];
    const [sentence] = step.events[0];
    const depth = run.is_real ? 2 : 1; // Local variables are grouped by their function.
    const changed = new Set(step.changes.filter(({ path }) => path[depth]?.[0] === ".").map(({ path }) => nameOf(path[depth])));
    const words = run.is_real ? sentence.replace(" -> ", " → ") : sentence.replace(/\(.*\)(?= (from|to) )/, "");
    const isFailure = this.viewer.failedSteps().includes(index);
    const isStart = run.is_start && index === run.opening;
    const is = { current: index === cursor.index, fault: FAULTS.includes(step.kind), quiet: QUIET.includes(step.kind), output: isOutput(step) };
    return element(
      "div.row",
      { is, title: sentence, onclick: () => this.viewer.go(index) },
      element("span.number", { is: { failed: isFailure, start: isStart } }, `${isFailure ? "✗ " : isStart ? "⚑ " : ""}${this.viewer.numberOf(index)}`),
      element("span.words", {}, words, element("small", {}, [...changed].join(", "))),
    );
  }
}
