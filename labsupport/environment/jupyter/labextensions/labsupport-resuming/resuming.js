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
  // This holds, for each session that has run no cell since a link led to it, the sources that its kernel has run.
  const arrivals = new WeakMap();
  let sharedModules;

  // Only the kernel knows what it has run, because it outlives a reload of the page.
  async function noteArrival({ sessionContext }) {
    const arrival = {};
    arrivals.set(sessionContext, arrival);
    await sessionContext.ready;
    sessionContext.kernelChanged.connect(forgetSources);
    sessionContext.statusChanged.connect(noteRestart);
    const request = { hist_access_type: "range", session: 0, start: 1, raw: true, output: false };
    const { content } = await sessionContext.session.kernel.requestHistory(request);
    arrival.sources = new Set(content.history.map(([, , source]) => source.trim()));
  }

  const forgetSources = (sessionContext) => arrivals.get(sessionContext)?.sources?.clear();
  const noteRestart = (sessionContext, status) => status.endsWith("restarting") && forgetSources(sessionContext);

  // A learner's own cell may do anything, so it runs unasked only if it defines a name that their answer could use.
  function isPreparation({ model }) {
    const source = model.sharedModel.getSource();
    return model.type === "code" && !JUDGES.test(source) && (!LEARNERS_ID.test(model.id) || DEFINES.test(source));
  }

  function missingCells(panel, cell, sources) {
    const hasRun = ({ model }) => sources.has(model.sharedModel.getSource().trim());
    const cells = panel.content.widgets;
    const end = cells.indexOf(cell);
    const isStart = ({ model }) => model.getMetadata("tags")?.includes("sitting") || NEEDS_NOTHING_ABOVE.test(model.id);
    const start = Math.max(0, cells.slice(0, end + 1).findLastIndex(isStart));
    // Running a live experiment again would erase the reader's result. Only a second experiment may build on it.
    const isLive = ({ model }) => model.type === "code" && /^live(?!-helpers)\b/.test(model.id);
    const isNeeded = (one) => isPreparation(one) && one !== cells.findLast(isLive);
    return cells.slice(start, end).filter((one) => isNeeded(one) && !hasRun(one));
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
      execute: ({ id }) => noteArrival([...app.shell.widgets("main")].find((panel) => panel.id === id)).catch(() => {}),
    });
    const [library] = Object.values(sharedModules["@jupyterlab/notebook"]);
    const { NotebookActions } = (await library.get())();
    NotebookActions.executionScheduled.connect((_, { notebook, cell }) => {
      const panel = notebook.parent;
      const arrival = arrivals.get(panel?.sessionContext);
      if (!arrival || cell.model.type !== "code") return;
      arrivals.delete(panel.sessionContext);
      // A kernel that has not replied may be running those cells, and they must not be sent twice.
      const missing = arrival.sources ? missingCells(panel, cell, arrival.sources) : [];
      if (missing.length) runFirst(app, NotebookActions, panel, missing);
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
