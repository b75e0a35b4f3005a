// A JupyterLab extension that lets a learner start in the middle of a lesson, where a link has led them.
//
// The first cell that they run there is preceded by the earlier cells of its sitting that the kernel has not run.
// Following a link runs nothing. navigation.js announces each arrival with the command "labsupport:resume".
(() => {
  const NAME = "labsupport-resuming";
  const NEEDS_NOTHING_ABOVE = /^(cleanup|a-\d+-incident-start)$/;
  // These cells would record an attempt or reveal a result, and no other cell depends on them.
  const JUDGES = /^(\s*#.*\n)*\s*(check|check_activity|hint|saw|what_you_saw|outage\.resolve)\(/;
  const LEARNERS_ID = /^[0-9a-f]{8}(-[0-9a-f-]{27})?$/;
  const DEFINES = /^((async +)?def |class |import |from |\w[\w, ]*(:[^=\n]+)?=(?!=))/m;
  const arrivals = new WeakSet();
  const histories = new WeakMap();
  let sharedModules;

  // Return the IDs of the cells that this page has run without an error in the notebook's current kernel.
  function historyOf({ sessionContext }) {
    if (!histories.has(sessionContext)) {
      const ids = new Set();
      histories.set(sessionContext, ids);
      sessionContext.kernelChanged.connect(() => ids.clear());
      sessionContext.statusChanged.connect((_, status) => status.endsWith("restarting") && ids.clear());
    }
    return histories.get(sessionContext);
  }

  // A learner's own cell may do anything, so it runs unasked only if it defines a name that their answer could use.
  function isPreparation({ model }) {
    const source = model.sharedModel.getSource();
    return model.type === "code" && !JUDGES.test(source) && (!LEARNERS_ID.test(model.id) || DEFINES.test(source));
  }

  function missingCells(panel, cell) {
    const cells = panel.content.widgets;
    const end = cells.indexOf(cell);
    const isStart = ({ model }) => model.getMetadata("tags")?.includes("sitting") || NEEDS_NOTHING_ABOVE.test(model.id);
    const start = Math.max(0, cells.slice(0, end + 1).findLastIndex(isStart));
    return cells.slice(start, end).filter((one) => isPreparation(one) && !historyOf(panel).has(one.model.id));
  }

  async function runFirst(app, NotebookActions, panel, cells) {
    let failed;
    const noteFailure = (_, { cell, success }) => (failed ??= !success && cells.includes(cell) ? cell : undefined);
    NotebookActions.executed.connect(noteFailure);
    // This sends the cells at once, and therefore ahead of the learner's cell.
    const finished = NotebookActions.runCells(panel.content, cells, panel.sessionContext).catch(() => {});
    const message = "Running the earlier cells of this sitting first.";
    const id = await app.commands.execute("apputils:notify", { type: "in-progress", message, options: { autoClose: false } });
    await finished;
    NotebookActions.executed.disconnect(noteFailure);
    app.commands.execute("apputils:dismiss-notification", { id });
    if (!failed || panel.isDisposed) return;
    app.commands.execute("apputils:notify", {
      type: "error",
      message: "Your cell did not run, because this earlier one failed. Continue from here.",
      options: { autoClose: 15_000 },
    });
    panel.content.activeCellIndex = panel.content.widgets.indexOf(failed);
    panel.content.scrollToItem(panel.content.activeCellIndex, "center").catch(() => {});
  }

  async function activate(app) {
    app.commands.addCommand("labsupport:resume", {
      execute: ({ id }) => void arrivals.add([...app.shell.widgets("main")].find((panel) => panel.id === id) ?? {}),
    });
    const [library] = Object.values(sharedModules["@jupyterlab/notebook"]);
    const { NotebookActions } = (await library.get())();
    NotebookActions.executionScheduled.connect((_, { notebook, cell }) => {
      const panel = notebook.parent;
      if (!panel?.sessionContext || cell.model.type !== "code") return;
      const missing = arrivals.delete(panel) ? missingCells(panel, cell) : [];
      if (missing.length) runFirst(app, NotebookActions, panel, missing);
    });
    NotebookActions.executed.connect((_, { notebook, cell, success }) => {
      if (success && notebook.parent?.sessionContext) historyOf(notebook.parent).add(cell.model.id);
    });
  }

  // JupyterLab passes its own modules to `init`, so this file needs no build.
  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = {
    init: (modules) => void (sharedModules = modules),
    get: async () => () => ({ __esModule: true, default: plugin }),
  };
})();
