// Update a lesson that the browser has stored, when the site has a newer version of it.
//
// JupyterLite prefers a stored notebook to the site's. Each published notebook states its revision, and revisions.json
// lists the current ones. If they differ, the notebook's kernel runs the same merge as the `update` command. The stored
// notebook is replaced only after its backup has been saved, so closing the tab at any point loses nothing.

const POLL_INTERVAL_MS = 200;

async function until(condition) {
  while (!condition()) {
    await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
  }
}

async function download(path) {
  const response = await fetch(new URL(path, import.meta.url), { cache: "no-store" });
  if (!response.ok) {
    throw new Error(`${path} could not be downloaded`);
  }
  return response.json();
}

async function mergeInKernel(kernel, name, saved, published) {
  // A JSON string is also a Python string literal. The expression binds no name in the learner's namespace.
  const literals = [name, JSON.stringify(saved), JSON.stringify(published)].map((text) => JSON.stringify(text));
  const module = '__import__("importlib").import_module("labsupport.browser.lesson_update")';
  const code = `${module}.print_merged(${literals.join(", ")})`;
  const request = kernel.requestExecute({ code, store_history: false, stop_on_error: false });
  let printed = "";
  request.onIOPub = ({ content }) => {
    if (content.name === "stdout") {
      printed += content.text;
    }
  };
  const reply = await request.done;
  if (reply.content.status !== "ok") {
    throw new Error(reply.content.evalue);
  }
  return JSON.parse(printed);
}

async function backUp(contents, name, notebook) {
  const time = new Date().toISOString().replace(/[:.]/g, "-");
  const path = `backups/${name.replace(/\.ipynb$/, "").replaceAll("/", "-")}.${time}.ipynb`;
  const root = await contents.get("", { content: true });
  if (!root.content.some((entry) => entry.name === "backups")) {
    const folder = await contents.newUntitled({ path: "", type: "directory" });
    await contents.rename(folder.path, "backups");
  }
  await contents.save(path, { type: "notebook", format: "json", content: notebook });
}

function sourcesOf(notebook) {
  return JSON.stringify(notebook.cells.map((cell) => cell.source));
}

// Return a summary of the merge, or null if the notebook was closed first.
async function update(app, context) {
  const name = context.path;
  const published = await download(`files/${name}`);
  const kernel = () => context.sessionContext.session?.kernel;
  // The merge is repeated if the learner has typed in the meantime.
  for (;;) {
    await until(() => context.isDisposed || kernel()?.status === "idle");
    if (context.isDisposed) {
      return null;
    }
    const saved = context.model.toJSON();
    const isUnchanged = () => !context.isDisposed && sourcesOf(context.model.toJSON()) === sourcesOf(saved);
    const merged = await mergeInKernel(kernel(), name, saved, published);
    if (!isUnchanged()) {
      continue;
    }
    await backUp(app.serviceManager.contents, name, saved);
    if (isUnchanged()) {
      context.model.fromJSON(merged.notebook);
      await context.save();
      return merged.summary;
    }
  }
}

async function updateIfOutdated(app, context, revisions) {
  await context.ready;
  const revision = revisions[context.path];
  if (!revision || !context.model.cells || context.model.getMetadata("labsupport")?.revision === revision) {
    return;
  }
  const notify = (type, message) =>
    app.commands.execute("apputils:notify", { type, message, options: { autoClose: false } });
  const id = await notify("info", "This lesson has a new version. Your work will be merged into it.");
  try {
    const summary = await update(app, context);
    if (summary) {
      await notify("success", `This lesson has been ${summary} Your previous notebook is in backups/.`);
    }
  } catch (error) {
    await notify("error", `This lesson could not be updated. No work was lost. Reload the page to retry. ${error}`);
  } finally {
    await app.commands.execute("apputils:dismiss-notification", { id });
  }
}

async function main() {
  const revisions = await download("revisions.json");
  await until(() => window.jupyterapp);
  const app = window.jupyterapp;
  await app.restored;
  const seen = new WeakSet();
  const visitCurrentDocument = () => {
    const context = app.shell.currentWidget?.context;
    if (context && !seen.has(context)) {
      seen.add(context);
      updateIfOutdated(app, context, revisions);
    }
  };
  app.shell.currentChanged.connect(visitCurrentDocument);
  visitCurrentDocument();
}

main();
