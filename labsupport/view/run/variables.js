// Draw the nodes' variables as one tree, with a column for each node and the current step's changes marked.

const ROWS_PER_PAGE = 100;

class Variables {
  constructor(viewer) {
    this.viewer = viewer;
    this.expanded = new Map(); // This maps the joined path of each open row to the number of children that it shows.
    this.choices = element("span.choices", { role: "group", "aria-label": "Nodes to compare" });
    this.scroll = scroller("Variables");
    this.element = pane("variables", "Variables", this.choices, this.scroll);
  }

  draw(hasMoved) {
    const { viewer } = this;
    this.nodes = viewer.shownNodes();
    const choice = node =>
      button(".chip", `node ${node}`, () => viewer.toggleNode(node), { "aria-pressed": `${viewer.pinned.has(node)}` }, node);
    fill(this.choices, viewer.nodes.length > 1 && [element("small", {}, "Compare"), viewer.nodes.map(choice)]);
    const keys = [...new Set(this.nodes.flatMap(node => [...viewer.cursor.variables.get(node)]))];
    const ordered = viewer.run.is_real ? this.scopes(keys, hasMoved) : keys.filter(key => key !== STATUS).sort((a, b) => (a[0] === "(") - (b[0] === "("));
    const headings = this.nodes.map(node => element("th", { scope: "col" }, viewer.label(node)));
    const head = element("thead", {}, element("tr", {}, element("th", { scope: "col" }, viewer.run.is_real ? "locals" : "self"), headings));
    fill(this.scroll, element("table", {}, head, element("tbody", {}, ordered.map(key => this.rows([key])))));
    if (hasMoved) reveal(this.scroll, this.scroll.querySelector(".focused") ?? this.scroll.querySelector(".changed"));
  }

  // On real servers, return the functions that have run so far. The current one comes first, and is open.
  scopes(keys, hasMoved) {
    const { cursor, run } = this.viewer;
    const [call] = cursor.step.calls;
    if (call) this.scope = `.${run.functions[call[0]].name}()`;
    if (call && hasMoved) this.expandTo([this.scope, ""]);
    const started = keys.filter(key => key !== STATUS && this.nodes.some(node => keysOf(cursor.states[node][key]).length));
    return started.sort((a, b) => (b === this.scope) - (a === this.scope));
  }

  expandTo(path) {
    for (let length = 1; length < path.length; length++) {
      const id = path.slice(0, length).join("");
      this.expanded.set(id, this.expanded.get(id) || ROWS_PER_PAGE);
    }
  }

  rows(path) {
    const { cursor, focused } = this.viewer;
    const id = path.join("");
    const trees = this.nodes.map(node => at(cursor.states[node], path));
    // A part that this step removed still gets a row.
    const removed = cursor.step.changes
      .filter(change => change.path.length === path.length + 2 && startsWith(change.path.slice(1), path))
      .map(change => [change.path.at(-1), null]);
    const children = keysOf(...trees, Object.fromEntries(removed));
    const count = this.expanded.get(id) ?? 0;
    const show = number => () => {
      this.expanded.set(id, number);
      this.viewer.draw();
    };
    const name = path.at(-1).replace(/^\./, "");
    const label = children.length
      ? button(".branch", `open ${id}`, show(count ? 0 : ROWS_PER_PAGE), { "aria-expanded": `${count > 0}` }, name)
      : name;
    const style = `padding-left:${6 + 12 * path.length}px`;
    const cells = this.nodes.map((node, column) => this.cell([node, ...path], trees[column]));
    const shown = children.filter((key, position) => position < count || (count && key === focused?.[path.length + 1]));
    const hidden = count && children.length - shown.length;
    const more = hidden && button(".link", `more ${id}`, show(count * 2), {}, `${hidden} more…`);
    return [
      element("tr", {}, element("th", { scope: "row", style }, label), cells),
      shown.map(key => this.rows([...path, key])),
      more && element("tr", {}, element("td", { style, colspan: cells.length + 1 }, more)),
    ];
  }

  cell(path, tree) {
    const { cursor, focused, run } = this.viewer;
    if (run.is_real && path.length === 2) return element("td"); // A function has no value.
    const difference = this.describe(path, tree, cursor.changesAt(path));
    const isLost = cursor.states[path[0]][STATUS] === "down" && path[1][0] === ".";
    const is = { changed: difference, focused: focused?.join("") === path.join(""), lost: isLost };
    const title = `${isLost ? "The crash erased this value. " : ""}Go to the step that wrote it`;
    const text = summaryOf(tree, Math.max(18, 60 / this.nodes.length));
    const value = button(".value", `value ${path.join("")}`, () => this.viewer.goToWriter(path), { is, title }, breakable(text));
    return element("td", {}, value, difference && element("small", {}, difference));
  }

  // Return a phrase such as "was 2" or "[3]–[4] removed", or "" if the value has not changed.
  describe(path, tree, changes) {
    if (!changes.length) return "";
    if (changes[0].path.length <= path.length) {
      const old = at(changes[0].old, path.slice(changes[0].path.length));
      return old === tree ? "" : old === null ? "new" : `was ${summaryOf(old)}`;
    }
    const groups = { added: new Set(), removed: new Set(), changed: new Set() };
    for (const change of changes) {
      const isChild = change.path.length === path.length + 1;
      const verb = isChild && change.old === null ? "added" : isChild && change.value === null ? "removed" : "changed";
      groups[verb].add(change.path[path.length]);
    }
    const listed = keys => {
      if (keys.length <= 2) return keys.join(", ");
      const isRange = keys.every((key, position) => numberOf(key) === numberOf(keys[0]) + position);
      return isRange ? `${keys[0]}–${keys.at(-1)}` : `${keys.length} items`;
    };
    const phrases = Object.entries(groups).filter(([, keys]) => keys.size);
    return phrases.map(([verb, keys]) => `${listed([...keys])} ${verb}`).join("; ");
  }
}
