// Connect the browser edition to the book, and explain what cannot work here: the stop button and reloaded widgets.

const POLL_INTERVAL_MS = 200;
const SETTLING_MS = 120_000;
const SITE_LINK = /^#site\/((?:docs|lessons|lessons\/tour)\/[\w-]+\.html)$/;
const WIDGET = "application/vnd.jupyter.widget-view+json";
const ENDED =
  "<p><b>This view is no longer live.</b> To use it again, run the cells from the first code cell of this sitting " +
  "down to this one.</p>";
// This is read at once, because JupyterLite rewrites the URL when it opens a notebook.
const query = new URLSearchParams(location.search);

async function until(condition) {
  while (!condition()) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}

// A notebook does not know the site's URL, and JupyterLite would take a relative link for one of the learner's files.
function openSiteLink(event) {
  const path = event.target.closest?.("a")?.hash?.match(SITE_LINK)?.[1];
  if (path) {
    event.preventDefault();
    event.stopPropagation();
    window.open(new URL(`../${path}`, import.meta.url), "_blank", "noopener");
  }
}

function notify(app, message) {
  app.commands.execute("apputils:notify", { type: "info", message, options: { autoClose: 30_000 } });
}

async function showLinkedCell(app) {
  await until(() => app.shell.currentWidget?.context?.path === query.get("path"));
  const panel = app.shell.currentWidget;
  await panel.revealed;
  const index = [...panel.model.cells].findIndex((cell) => cell.id === query.get("cell"));
  if (index >= 0) {
    panel.content.activeCellIndex = index;
    notify(app, "Start with Run ▸ Run All Above Selected Cell. Your work is saved only in this browser.");
    await keepInView(panel.content, index);
  }
}

// The cells above grow as JupyterLite renders them, so hold the cell in place until the learner takes over.
async function keepInView(notebook, index) {
  let hasActed = false;
  for (const type of ["pointerdown", "wheel", "keydown"]) {
    document.addEventListener(type, () => (hasActed = true), { capture: true, once: true });
  }
  const deadline = Date.now() + SETTLING_MS;
  await until(() => {
    if (hasActed || notebook.isDisposed || notebook.activeCellIndex !== index) {
      return true;
    }
    const { node } = notebook.activeCell;
    if (node.offsetParent) {
      node.scrollIntoView({ block: "start" });
    } else {
      notebook.scrollToItem(index, "start").catch(() => {}); // A later request cancels this one.
    }
    return Date.now() > deadline;
  });
}

// No kernel survives a reload, and JupyterLite then shows "Loading widget..." even if the widget's state was saved.
// Each of the course's widgets also has a static form in its output, so show that instead.
async function retireWidgets(context) {
  await context.ready;
  for (const { outputs } of context.model.cells ?? []) {
    const saved = outputs?.toJSON() ?? [];
    const widgets = saved.filter((output) => output.data?.[WIDGET]);
    for (const { data } of widgets) {
      delete data[WIDGET];
      data["text/html"] = [data["text/html"] ?? "", ENDED].flat().join("");
    }
    if (widgets.length) {
      outputs.fromJSON(saved);
    }
  }
}

async function main() {
  document.addEventListener("click", openSiteLink, { capture: true });
  await until(() => window.jupyterapp);
  const app = window.jupyterapp;
  await app.restored;
  app.commands.commandExecuted.connect((_, { id }) => {
    if (id === "notebook:interrupt-kernel") {
      notify(app, "A browser cannot interrupt a running cell. Choose Kernel ▸ Restart Kernel, which keeps your code.");
    }
  });
  const opened = new Set();
  const visitCurrentDocument = () => {
    const context = app.shell.currentWidget?.context;
    if (context && !opened.has(context.path)) {
      opened.add(context.path);
      context.pathChanged.connect(() => opened.add(context.path));
      retireWidgets(context);
    }
  };
  app.shell.currentChanged.connect(visitCurrentDocument);
  visitCurrentDocument();
  if (query.has("cell")) {
    await showLinkedCell(app);
  }
}

main();
