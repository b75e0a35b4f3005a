// A JupyterLab extension that lets a learner start in the middle of a lesson, where a link has led them.
//
// Until they restart the kernel, a cell is preceded by the cells that `release` has marked as its needs, unless those
// have run. Following a link runs nothing. navigation.js announces each arrival with the command "labsupport:resume".
(() => {
  const NAME = "labsupport-resuming";
  const arrivals = new WeakMap(); // For each session, this has what is known since a link last led to its notebook.
  const sent = new WeakMap(); // For each session, this has the IDs of the cells that the page has sent, unless they failed.
  let sharedModules;

  // Only the kernel knows what it ran before the page was loaded. A kernel that starts later has run nothing.
  async function noteArrival({ sessionContext }) {
    const arrival = { hasRunCell: false };
    arrivals.set(sessionContext, arrival);
    watch(sessionContext);
    await sessionContext.ready;
    const request = { hist_access_type: "range", session: 0, start: 1, raw: true, output: false };
    const reply = await sessionContext.session?.kernel?.requestHistory(request);
    arrival.history = new Set(reply?.content.history.map(([, , source]) => source.trim()));
  }

  function watch(sessionContext) {
    if (sent.has(sessionContext)) return;
    sent.set(sessionContext, new Set());
    sessionContext.kernelChanged.connect((_, { oldValue }) => oldValue && forgetKernel(sessionContext));
    sessionContext.statusChanged.connect((_, status) => status.endsWith("restarting") && forgetKernel(sessionContext));
  }

  // A learner who restarts in the middle of their work wants an empty kernel.
  function forgetKernel(sessionContext) {
    sent.get(sessionContext).clear();
    const arrival = arrivals.get(sessionContext);
    if (arrival?.hasRunCell) arrivals.delete(sessionContext);
    else if (arrival) arrival.history = new Set();
  }

  // The kernel's history does not tell which cells failed, and an error's output may be cleared or never saved.
  const unfinishedKey = (panel, cell) => `${NAME}:unfinished:${panel.context.path}:${cell.model.id}`;
  const marksOf = (panel) => panel.model.getMetadata("labsupport")?.needs ?? {};

  function hasRun(panel, cell, history) {
    const { id, outputs, sharedModel } = cell.model;
    if (sent.get(panel.sessionContext).has(id)) return true;
    const hasError = outputs.toJSON().some((output) => output.output_type === "error");
    return !hasError && !localStorage.getItem(unfinishedKey(panel, cell)) && history.has(sharedModel.getSource().trim());
  }

  // A learner's own cell has no marks. If it is the kernel's first, it borrows those of the course's cells around it.
  // Any later one runs alone, because a cell of the course would end a live experiment.
  function neededCells(panel, cell, isFirst) {
    const marks = marksOf(panel);
    const cells = panel.content.widgets;
    const above = cells.slice(0, cells.indexOf(cell));
    const isMarked = ({ model }) => Object.hasOwn(marks, model.id);
    const neighbors = isFirst ? [above.findLast(isMarked), cells.slice(above.length).find(isMarked)] : [];
    const users = isMarked(cell) ? [cell] : neighbors.filter(Boolean);
    const ids = users.flatMap(({ model }) => marks[model.id].split(" "));
    return above.filter(({ model }) => model.type === "code" && ids.includes(model.id));
  }

  async function runFirst(app, NotebookActions, panel, cells) {
    let failed;
    const noteFailure = (_, { cell, success }) => (failed ??= !success && cells.includes(cell) ? cell : undefined);
    NotebookActions.executed.connect(noteFailure);
    // This sends the cells at once, and therefore ahead of the learner's cell.
    const finished = NotebookActions.runCells(panel.content, cells, panel.sessionContext).catch(() => {});
    const message = "Running the earlier cells that this one needs.";
    const id = await app.commands.execute("apputils:notify", { type: "in-progress", message, options: { autoClose: false } });
    await finished;
    NotebookActions.executed.disconnect(noteFailure);
    app.commands.execute("apputils:dismiss-notification", { id });
    if (!failed || panel.isDisposed) return;
    app.commands.execute("apputils:notify", {
      type: "error",
      message: "Your cell did not run, because it needs this earlier one, which failed.",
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
    let isSending = false;
    NotebookActions.executionScheduled.connect((_, { notebook: { parent: panel }, cell }) => {
      // JupyterLab silently drops a cell that is run while the session is still starting.
      if (!panel?.sessionContext?.session?.kernel || cell.model.type !== "code") return;
      watch(panel.sessionContext);
      sent.get(panel.sessionContext).add(cell.model.id);
      if (Object.hasOwn(marksOf(panel), cell.model.id)) localStorage.setItem(unfinishedKey(panel, cell), "true");
      const arrival = arrivals.get(panel.sessionContext);
      if (!arrival || isSending) return;
      // A starting kernel has not sent its history yet, and has run nothing.
      const history = arrival.history ?? new Set();
      const isFirst = !arrival.hasRunCell && !history.size;
      const missing = neededCells(panel, cell, isFirst).filter((one) => !hasRun(panel, one, history));
      arrival.hasRunCell = true;
      if (!missing.length) return;
      isSending = true;
      runFirst(app, NotebookActions, panel, missing);
      isSending = false;
    });
    NotebookActions.executed.connect((_, { notebook: { parent: panel }, cell, success }) => {
      if (!panel?.sessionContext || cell.isDisposed) return;
      if (success) localStorage.removeItem(unfinishedKey(panel, cell));
      else sent.get(panel.sessionContext)?.delete(cell.model.id);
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
