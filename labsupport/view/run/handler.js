// Show the current step's events, and the learner's functions with the executed lines marked.

const KEYWORDS = "and|as|async|await|break|continue|def|del|elif|else|except|finally|for|if|in|is|not|or|pass|raise|return|try|while|with";
const TOKEN = new RegExp(`(#.*|"[^"]*"|'[^']*'|\\bself\\.\\w+|\\b(?:${KEYWORDS})\\b)`);

class Handler {
  constructor(viewer) {
    this.viewer = viewer;
    this.showsDebugCall = false;
    this.tools = element("span.choices");
    this.debugCall = element("div.debug");
    this.events = scroller("Events of this step");
    this.events.classList.add("events");
    this.code = scroller("Executed code");
    this.element = pane("handler", "This step", this.tools, this.debugCall, this.events, this.code);
  }

  draw(hasMoved) {
    const { viewer } = this;
    const { step, index } = viewer.cursor;
    const canDebug = viewer.dataset.debug && step.calls.length > 0;
    const toggle = () => {
      this.showsDebugCall = !this.showsDebugCall;
      viewer.draw();
    };
    fill(
      this.tools,
      step.sender !== null && button(".link", "sender", () => viewer.jump(step.sender), {}, `Sent in step ${viewer.numberOf(step.sender)}`),
      this.lineLinks(),
      canDebug && button(".link", "debug", toggle, { "aria-expanded": `${this.showsDebugCall}` }, "Debug this step"),
    );
    const call = `from labsupport import debug\ndebug(${viewer.dataset.debug}, step=${viewer.numberOf(index)})`;
    fill(this.debugCall, canDebug && this.showsDebugCall && ["Run this in a cell or a script:", element("pre", {}, call)]);
    if (!hasMoved) return;
    fill(this.events, step.events.map(([sentence, body]) => this.tree(sentence, body)), this.eventsOfLine());
    this.callers = new Map(step.calls.map(([number, , caller]) => [number, caller]));
    this.listings = new Map(step.calls.map(([number, lines]) => [number, this.listing(number, new Set(lines))]));
    fill(this.code, step.calls.length ? [...this.listings.values()] : element("p.empty", {}, "None of your code ran in this step."));
    this.code.scrollTop = 0;
    const writer = [...this.listings.keys()].find(number => this.listings.get(number).querySelector(".wrote"));
    if (writer !== undefined) this.scrollTo(writer);
    reveal(this.code, this.code.querySelector(".wrote"));
  }

  // On real servers, link an event to the line during which it happened.
  lineLinks() {
    const { viewer } = this;
    const { kind, line, during } = viewer.cursor.step;
    if (!viewer.run.is_real || during === null) return null;
    const verb = { send: "Sent during", receive: "Received during" }[kind] ?? "Go to";
    return button(".link", "line", () => viewer.jump(during), {}, `${verb} line ${line}`);
  }

  // On real servers, link a line to the events that happened during it.
  eventsOfLine() {
    const { viewer } = this;
    const link = index => button(".link.event", `event ${index}`, () => viewer.jump(index), {}, viewer.run.steps[index].events[0][0]);
    return [...viewer.run.steps.keys()].filter(index => viewer.run.steps[index].during === viewer.cursor.index).map(link);
  }

  scrollTo(number) {
    this.code.scrollTop += this.listings.get(number).getBoundingClientRect().top - this.code.getBoundingClientRect().top;
  }

  // Return links to the functions through which the handler first reached this one.
  stack(number) {
    const caller = this.callers.get(number);
    if (caller === null) return [];
    const { name } = this.viewer.run.functions[caller];
    return [this.stack(caller), element("span.variable", { onclick: () => this.scrollTo(caller) }, name), " › "];
  }

  // Return a line that unfolds to the parts of `tree`. The parts are created when it is opened.
  tree(label, tree) {
    if (!keysOf(tree).length) return element("div.leaf", {}, label);
    const summary = element("summary", {}, label);
    const details = element("details", {}, summary);
    const addParts = () => keysOf(tree).forEach(key => details.append(this.tree(`${nameOf(key)}: ${summaryOf(tree[key], 60)}`, tree[key])));
    details.addEventListener("toggle", addParts, { once: true });
    return details;
  }

  // Return the names that a line must write to have changed the selected value in this step.
  focusedNames() {
    const { focused, cursor } = this.viewer;
    const changes = focused ? cursor.changesAt(focused) : [];
    return new Set(changes.flatMap(({ path }) => (path[1][0] === "(" ? [path[1]] : path.slice(1).map(nameOf))));
  }

  listing(number, executed) {
    const { name, file, first, lines, writes } = this.viewer.run.functions[number];
    const names = this.focusedNames();
    const rows = lines.map((text, offset) => {
      const ran = executed.has(first + offset);
      const wrote = ran && (first + offset === this.viewer.cursor.step.line || writes[offset].some(written => names.has(written)));
      const onclick = this.viewer.run.is_real && (() => getSelection().isCollapsed && this.viewer.goToLine(first + offset));
      const indent = text.length - text.trimStart().length;
      return element(
        "div.line",
        { is: { ran, wrote, clickable: onclick }, onclick: onclick || null },
        element("span.number", { title: ran ? "This line ran" : null }, `${wrote ? "▶ " : ""}${first + offset}`),
        element("code", { style: `padding-left:${indent + 2}ch` }, ran ? this.tokens(text.trimStart()) : breakable(text.trimStart())),
      );
    });
    const missing = !lines.length && element("p.empty", {}, `The source is not available. Lines ${[...executed].join(", ")} ran.`);
    const heading = element("div.name", {}, element("small", {}, this.stack(number), element("b", {}, name)), element("small", {}, file));
    return element("div.function", {}, heading, rows, missing);
  }

  tokens(text) {
    return text.split(TOKEN).map((token, position) => {
      if (position % 2 === 0 || /^[#"']/.test(token)) return breakable(token);
      return token.startsWith("self.") ? this.variable(token) : element("span.keyword", {}, token);
    });
  }

  // Link a variable of the node to the step that wrote the value with which this handler started, and a method to
  // its listing.
  variable(token) {
    const { cursor } = this.viewer;
    const path = [cursor.step.node, token.slice("self".length)];
    const method = [...this.callers.keys()].find(number => `.${this.viewer.run.functions[number].name}` === path[1]);
    if (method !== undefined) return element("span.variable", { onclick: () => this.scrollTo(method), title: "Show this method" }, token);
    if (at(cursor.states, path) === null) return token;
    const onclick = () => this.viewer.goToWriter(path, cursor.index - 1);
    const title = `Go to the previous change of ${path.join("")}`;
    return element("span.variable", { onclick, title }, token);
  }
}
