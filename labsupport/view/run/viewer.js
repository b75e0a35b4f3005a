// Define the viewer's element: the position and the selection that its panes share.
// A shadow root keeps the styles of JupyterLab and the book out, and hides the fallback text.

const DEFAULT_COLUMNS = 3;
const MAX_DEFAULT_LOGS = 6;
const HELP = "Click a value or a log entry to go to the line that wrote it. ";
const REAL_HELP = "Click a value to go to the line that wrote it, or a line to go to the step that ran it. ";
const NO_FAILED_STEP = "The check names no single step as the failure, so none is marked.";
const START_HELP = "⚑ marks where to start reading. That step may be right: the mistake can be in another step, or a step may be missing.";

function roleOf(state) {
  if (state[STATUS] !== "up") return state[STATUS];
  const role = state[".role"] ?? state[".mode"] ?? state[".state"] ?? "";
  return (isBranch(role) ? role[TYPE] : role).toLowerCase().match(/\b(leader|follower|\w*candidate)'?$/)?.[1] ?? "";
}

class RunViewer extends HTMLElement {
  connectedCallback() {
    const fold = this.closest("details");
    const start = () => (this.started ??= this.start());
    // A table of crashes can hold dozens of viewers, so the workbench builds only those that are opened.
    if (!this.closest(".lab-workbench details:not([open])")) start();
    if (!fold) return;
    // The arrow keys would otherwise go to the notebook. A fold that is open from the start must not take the focus.
    let isOpenedByUser = false;
    fold.firstElementChild.onclick = () => { isOpenedByUser = true; };
    fold.ontoggle = async () => {
      if (!fold.open) return;
      await start();
      if (isOpenedByUser) this.frame?.focus({ preventScroll: true });
    };
  }

  async start() {
    try {
      this.run = await unpack(this.dataset.run);
      this.diagramContent = await unpack(this.dataset.diagram);
    } catch (error) {
      this.append(element("p", {}, `This browser could not read the recording: ${error}`));
      return;
    }
    this.cursor = new Cursor(this.run);
    this.nodes = this.run.lanes.filter(node => this.cursor.variables.get(node).size > 1);
    this.pinned = this.nodesNearFailure();
    this.visited = [];
    this.stepFilter = this.run.is_real ? isEvent : isAny;
    this.build();
    this.go(this.run.opening, this.run.focus);
    // A hidden element cannot scroll, so the panes are positioned again whenever the viewer appears.
    let wasVisible = this.offsetWidth > 0;
    new ResizeObserver(() => {
      if (this.offsetWidth > 0 && !wasVisible) requestAnimationFrame(() => this.draw(true));
      wasVisible = this.offsetWidth > 0;
    }).observe(this);
  }

  nodesNearFailure() {
    const { steps, opening, nodes: named = [] } = this.run;
    const recent = steps.slice(0, opening + 1).filter(step => step.is_cause).map(step => step.node).reverse();
    const candidates = new Set([steps[opening].node, ...named, ...recent, ...this.nodes]);
    // The processes of a run on real servers are rarely in the same function, so their variables share no rows.
    return new Set([...candidates].filter(node => this.nodes.includes(node)).slice(0, this.run.is_real ? 1 : DEFAULT_COLUMNS));
  }

  build() {
    const { run } = this;
    this.variables = new Variables(this);
    const overview = [new Timeline(this), new Messages(this, this.diagramContent)];
    const handler = new Handler(this);
    const state = [run.log && new LogGrid(this), this.nodes.length > 0 && this.variables].filter(pane => pane);
    this.panes = [...overview, handler, ...state];
    this.detail = element("div.detail", {}, handler.element, element("div.state", {}, state.map(pane => pane.element)));
    this.selection = element("div.selection");
    // A run that missed its deadline ends there for the learner, although the simulation may have continued.
    const later = run.steps.at(-1).kind === "violation" ? 0 : run.later;
    const omitted = Object.entries({ first: run.earlier, last: later }).filter(([, count]) => count);
    const parts = omitted.map(([end, count]) => (count === 1 ? `the ${end} step` : `the ${end} ${count.toLocaleString("en")} steps`));
    this.frame = element("div.frame", { is: { real: run.is_real, codeless: run.is_real && !run.functions.length }, tabindex: 0, role: "group", "aria-label": this.dataset.title });
    const total = run.earlier + run.steps.length + later;
    const [failure] = this.failedSteps();
    const opensAtCrash = run.is_real && failure === undefined && run.steps[run.opening].kind === "crash";
    const view = {
      stops: () => this.listedSteps(),
      position: () => this.cursor.index,
      go: index => this.go(index, (index === run.opening && run.focus) || this.focused),
      status: () => `Step ${this.numberOf(this.cursor.index)} of ${total}, at ${this.cursor.step.at_s.toFixed(4)} s`,
      ...(opensAtCrash ? { failure: run.opening, failureName: "Crash" } : { failure }),
      ...(run.is_start && { failure: run.opening, failureName: "Go to ⚑", isNeutral: true }),
    };
    this.controls = new Controls(view, this.frame);
    const fullWindow = new FullWindow(this);
    // VS Code's page is as tall as the whole notebook, so a dialog would open out of sight.
    if (!document.body.matches("[class*=vscode-]")) this.controls.element.append(fullWindow.button);
    fill(
      this.frame,
      // A card states the failure itself.
      run.sentence && !this.closest(".lab-card") && element("div.title", {}, run.sentence),
      this.controls.element,
      element("div.overview", {}, overview.map(pane => pane.element)),
      this.detail,
      this.selection,
      run.is_start && element("small.selection", {}, START_HELP),
      parts.length > 0 && element("small.selection", {}, `The recording leaves out ${parts.join(" and ")} of this run.`),
      run.sentence && run.is_fallback && element("small.selection", {}, NO_FAILED_STEP),
    );
    this.attachShadow({ mode: "open" }).append(element("style", {}, STYLE), fullWindow.dialog, this.frame);
  }

  // ---- What the panes show ----

  numberOf(index) {
    return this.run.earlier + index + 1;
  }

  shownNodes() {
    const { node: acting } = this.cursor.step;
    if (this.run.is_real && !this.hasChosenNodes && this.nodes.includes(acting)) this.pinned = new Set([acting]);
    return this.nodes.filter(node => this.pinned.has(node) || node === acting);
  }

  isListed(index) {
    return this.stepFilter(this.run.steps[index]) || index === this.cursor.index || index === this.run.opening;
  }

  listedSteps() {
    return [...this.run.steps.keys()].filter(index => this.isListed(index));
  }

  failedSteps() {
    const { is_fallback: isFallback, is_start: isStart, opening, failure } = this.run;
    return isFallback || isStart ? [] : [...new Set([opening, failure])];
  }

  label(node) {
    const role = roleOf(this.cursor.states[node]);
    const name = element("span.node", { is: { acting: node === this.cursor.step.node } }, node);
    return [name, element("span.role", { is: { failed: role === "down" } }, ` ${role === "leader" ? "★ " : ""}${role}`)];
  }

  // ---- Actions ----

  go(index, focused = this.focused, notice = "") {
    this.focused = focused;
    this.notice = notice;
    this.cursor.moveTo(index);
    this.draw(true);
  }

  // Go to a step in such a way that the Return button leads back.
  jump(index, focused = null) {
    if (index !== this.cursor.index) this.visited.push([this.cursor.index, this.focused]);
    if (focused) this.variables.expandTo(focused.slice(1));
    this.go(index, focused);
  }

  goToWriter(path, from = this.cursor.index) {
    const writer = this.cursor.findChange(path, from, -1);
    if (writer === null) this.go(this.cursor.index, path, "No earlier step of the recording wrote this value.");
    else this.jump(writer, path);
  }

  // On real servers, go to the nearest step that ran this line of the current function, preferably an earlier one.
  goToLine(line) {
    const { steps } = this.run;
    const { index, step } = this.cursor;
    const runsIt = one => one.kind === "line" && one.line === line && one.node === step.node && one.calls[0][0] === step.calls[0][0];
    const earlier = steps.findLastIndex((one, position) => position <= index && runsIt(one));
    const found = earlier >= 0 ? earlier : steps.findIndex(runsIt);
    if (found >= 0) this.jump(found);
    else this.go(index, null, `No recorded step runs line ${line}.`);
  }

  filter(stepFilter) {
    this.stepFilter = stepFilter;
    this.draw();
  }

  toggleNode(node) {
    this.hasChosenNodes = true;
    if (!this.pinned.delete(node)) this.pinned.add(node);
    this.draw();
  }

  // ---- Drawing ----

  stepButton(label, index) {
    return button(".link", label, () => this.go(index), { disabled: index === null || index === this.cursor.index }, label);
  }

  draw(hasMoved = false) {
    const active = this.shadowRoot.activeElement;
    this.controls.draw();
    this.drawSelection();
    for (const pane of this.panes) pane.draw(hasMoved);
    // The panes grow with their content but do not shrink again, so that the page stays still while the user steps.
    if (!this.frame.closest("dialog")) this.detail.style.setProperty("--reached", `${this.detail.offsetHeight}px`);
    if (active && !active.isConnected) {
      const successor = [...this.frame.querySelectorAll("button:enabled")].find(one => one.dataset.key === active.dataset.key);
      (successor ?? this.frame).focus({ preventScroll: true });
    }
  }

  drawSelection() {
    const { cursor, focused, visited } = this;
    const goBack = () => this.go(...visited.pop());
    fill(
      this.selection,
      focused && [
        element("code", {}, this.run.is_real ? focused.slice(2).join("").slice(1) || focused[1].slice(1) : focused.join("")),
        this.stepButton("Previous change", cursor.findChange(focused, cursor.index - 1, -1)),
        this.stepButton("Next change", cursor.findChange(focused, cursor.index + 1, 1)),
      ],
      visited.length > 0 && button(".link", "Return", goBack, {}, `Return to step ${this.numberOf(visited.at(-1)[0])}`),
      this.notice ? element("b", { role: "alert" }, this.notice) : element("small", {}, this.nodes.length > 0 && (this.run.is_real ? REAL_HELP : HELP), element("span.keys", {}, "The keys ← and → step.")),
    );
  }
}
