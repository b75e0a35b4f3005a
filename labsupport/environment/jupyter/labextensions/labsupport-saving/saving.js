// A JupyterLab extension that saves a notebook as soon as it is edited or run. JupyterLab alone waits for two minutes.
//
// It never overwrites text that another program has changed, such as `update`. It loads that version instead, once no
// cell is running, unless the page has edits that the file lacks or no copy of the page's text can be kept.
// JupyterLab's setting "Autosave Documents" turns both off. The dot on a tab is shown only while something is unsaved.
(() => {
  const NAME = "labsupport-saving";
  const POLL_INTERVAL_MS = 500;
  const TURN_TIMEOUT_MS = 5000;
  let watchCount = 0;
  const saveRequests = new WeakMap(); // For each open notebook's context, this has the function that saves it if it may.

  // Jupyter writes the omitted metadata by itself, when a kernel starts or a cell is run or folded.
  const editedInNotebook = ({ kernelspec, language_info, widgets, ...edited }) => edited;
  const editedInCell = ({ trusted, execution, collapsed, scrolled, jupyter, ...edited }) => edited;
  const foldingOf = ({ collapsed, scrolled, jupyter }) => [collapsed, scrolled, jupyter];

  const sortKeys = (_, value) =>
    value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  const textOfCell = ({ cell_type, source, metadata }) => [cell_type, [source].flat().join(""), editedInCell(metadata)];
  const textOf = ({ metadata, cells }) => JSON.stringify([editedInNotebook(metadata), cells.map(textOfCell)], sortKeys);
  const picturesOf = ({ cells }) => JSON.stringify(cells.flatMap((cell) => Object.entries(cell.attachments ?? {}).sort()), sortKeys);

  // The browser's tabs take turns with a file, so that none saves between another's look at the file and its save.
  // A tab that takes too long, as it does while it shows a dialog, loses its turn. Only a secure context has locks.
  async function inTurn(path, task) {
    let run;
    const start = () => (run ??= task());
    const lock = (options) => navigator.locks?.request(`${NAME}:${path}`, options, start).catch(() => {});
    await lock({ signal: AbortSignal.timeout(TURN_TIMEOUT_MS) });
    if (!run) await lock({ steal: true });
    return start();
  }

  function watch(app, context) {
    const { model } = context;
    const ofCells = (read) => JSON.stringify([...model.cells].map(read));
    const asInFile = (cell) => ({ cell_type: cell.type, source: cell.sharedModel.getSource(), metadata: cell.metadata });
    const text = () => textOf({ metadata: model.metadata, cells: [...model.cells].map(asInFile) });
    const runOf = (cell) => JSON.stringify([cell.id, cell.executionCount, cell.executionState]);
    const runs = () => [...model.cells].map(runOf).join();
    const settings = () => model.defaultKernelName + ofCells((cell) => foldingOf(cell.metadata));
    const outputs = () => ofCells((cell) => cell.outputs?.toJSON()); // This is too slow to be polled.
    const snapshot = () => ({ text: text(), runs: runs(), settings: settings(), outputs: outputs() });
    let saved = snapshot();
    let isSaving = false;
    let isFollowing = false;
    let rejectedVersion;
    let warning;
    const isEdited = () => text() !== saved.text;
    const needsSave = () => isEdited() || runs() !== saved.runs || settings() !== saved.settings;
    const isRunning = () => [...model.cells].some((cell) => cell.executionState === "running");
    const isVersion = () => context.path.startsWith("backups:"); // Its tab keeps the text even if the file is removed.
    const isEnabled = () => !context.isDisposed && !isVersion() && app.commands.isToggled("docmanager:toggle-autosave");
    const notify = (type, message, options) => app.commands.execute("apputils:notify", { type, message, options });

    // JupyterLab also sets the dot when a kernel starts or a widget is restored, and clears it after typing during a save.
    function correctDot() {
      if (context.isDisposed || model.collaborative || isSaving) return;
      model.dirty = needsSave() || (model.dirty && outputs() !== saved.outputs);
    }
    model.stateChanged.connect((_, { name, newValue }) => name === "dirty" && newValue && queueMicrotask(correctDot));
    correctDot();

    const plainSave = context.save.bind(context);
    async function save() {
      const previous = saved;
      const saving = snapshot();
      isSaving = true;
      await plainSave().finally(() => (isSaving = false));
      if (context.isDisposed) return;
      if (saved === previous) agree(saving); // Otherwise the learner has chosen Revert.
      model.dirty = !model.collaborative && outputs() !== saved.outputs;
      correctDot();
    }

    function agree(content) {
      saved = content;
      if (warning) app.commands.execute("apputils:dismiss-notification", { id: warning });
      warning = rejectedVersion = undefined;
    }
    // With real-time collaboration, the server saves and loads the file.
    context.fileChanged.connect(() => model.collaborative && !isSaving && agree(snapshot()));

    // Copy the results that the file lacks into its content, and return whether there are any.
    function addUnsavedResults({ cells }) {
      let hasAdded = false;
      for (const cell of model.cells) {
        if (!cell.executionCount || saved.runs.includes(runOf(cell))) continue;
        const { id, source, outputs, execution_count } = cell.toJSON();
        const twin = cells.find((one) => one.id === id && one.cell_type === "code" && one.source === source);
        if (!twin) continue;
        Object.assign(twin, { outputs, execution_count });
        hasAdded = true;
      }
      return hasAdded;
    }

    const plainLoad = model.fromJSON.bind(model);
    model.fromJSON = (content) => {
      const hasUnsavedResults = isFollowing && addUnsavedResults(content);
      plainLoad(content);
      agree(hasUnsavedResults ? { ...snapshot(), runs: "" } : snapshot());
      if (hasUnsavedResults) request();
      queueMicrotask(correctDot);
    };

    // Return whether the file has the page's present or last saved text. If so, let JupyterLab save over it without asking.
    async function acceptEqualText() {
      const options = { type: "file", format: "text", content: true, hash: true };
      const { content, hash, last_modified } = await app.serviceManager.contents.get(context.path, options);
      const file = JSON.parse(content);
      if (![text(), saved.text].includes(textOf(file))) return false;
      if (picturesOf(file) !== picturesOf(model.toJSON())) return false; // No earlier version keeps a pasted picture.
      context._updateContentsModel({ ...context.contentsModel, hash, last_modified }); // There is no public way.
      return true;
    }

    // Return the version that another program has written, or null if the page may save.
    async function foreignVersion() {
      const file = await app.serviceManager.contents.get(context.path, { content: false, hash: true });
      const field = file.hash && context.contentsModel.hash ? "hash" : "last_modified";
      if (file[field] === context.contentsModel[field]) return null;
      return isEdited() && (await acceptEqualText().catch(() => false)) ? null : file[field];
    }

    const keepVersion = () => app.commands.execute("labsupport:keep-version", { path: context.path, notebook: model.toJSON() });

    // Load another program's version, and return false if the learner must choose between the two instead.
    async function follow(version) {
      if (isEdited() || version === rejectedVersion) return false;
      if (isRunning()) return true; // The end of the run leads here again.
      const copy = await keepVersion();
      if (isEdited()) return !(await foreignVersion()); // The new edit leads to a save, if the file's text allows it.
      if (!copy) return false;
      if (isRunning()) return true;
      rejectedVersion = version; // This stays if the file is unreadable, which JupyterLab then reports.
      isFollowing = true;
      await context.revert().finally(() => (isFollowing = false));
      return true;
    }

    async function synchronize() {
      if (!isEnabled()) return;
      const version = await foreignVersion();
      if (!version) {
        if (context.contentsModel.writable && needsSave()) await save();
      } else if (!(await follow(version))) {
        const actions = [{ label: "Choose a version", commandId: chooseVersion }];
        const consequence = isEdited() ? ", so your latest edits are not saved to it" : "";
        const copy = await keepVersion(); // The learner may close the page without choosing.
        const comfort = copy ? " Both texts are kept." : "";
        const message = `Another tab or program changed ${context.contentsModel.name}${consequence}.${comfort}`;
        if (!context.isDisposed) warning ??= await notify("warning", message, { autoClose: false, actions });
      }
    }

    // Overlapping saves, such as ours and that of Ctrl+S, would take each other for another program's change.
    let queue = Promise.resolve();
    const enqueue = (task) => (queue = queue.catch(() => {}).then(() => inTurn(context.path, task)));
    // JupyterLab's own timer calls this too. It need not ask which version to keep if the page has no edits.
    context.save = () =>
      enqueue(async () => {
        const version = isEnabled() && (await foreignVersion().catch(() => null));
        if (!version || !(await follow(version))) await save();
      });

    // A save shows JupyterLab's dialog, which offers both versions.
    const chooseVersion = `labsupport:choose-version-${watchCount++}`;
    const command = app.commands.addCommand(chooseVersion, { execute: () => context.save().catch(() => {}) });

    // The server may have stopped, or the file may be gone. The next edit or run tries again.
    const request = () => enqueue(synchronize).catch(() => {});
    saveRequests.set(context, request);
    const polled = () => text() + runs() + settings();
    let previous = polled();
    let isPending = false;
    let isTouched = false;
    model.contentChanged.connect(() => (isTouched = true));
    const timer = setInterval(() => {
      const current = polled();
      const hasChanged = current !== previous;
      if (isPending && !hasChanged) request(); // Saving in mid-word would slow down typing in a large notebook.
      if (isTouched) correctDot(); // An edit may have been undone.
      [previous, isPending, isTouched] = [current, hasChanged, false];
    }, POLL_INTERVAL_MS);
    // An answer must be on disk before its check shows a result.
    context.sessionContext.iopubMessage.connect((_, { header }) => {
      if (header.msg_type === "execute_input" && isEdited()) request();
    });
    // The learner returns from a terminal, in which they may have run `update`.
    const onReturn = () => app.shell.currentWidget?.context === context && request();
    addEventListener("focus", onReturn);
    app.shell.currentChanged?.connect(onReturn);
    context.disposed.connect(() => {
      clearInterval(timer);
      command.dispose();
      removeEventListener("focus", onReturn);
      app.shell.currentChanged?.disconnect(onReturn);
      agree(saved);
    });
  }

  // These commands convert the file, and save first only if the tab has a dot, which a live panel's changes never set.
  function saveBeforeExports({ commands, shell }) {
    const execute = commands.execute.bind(commands);
    commands.execute = (id, args) => {
      const context = ["notebook:export-to-format", "apputils:print"].includes(id) && shell.currentWidget?.context;
      const isWritableNotebook = context?.model?.cells && context.contentsModel?.writable;
      return isWritableNotebook ? context.save().then(() => execute(id, args)) : execute(id, args);
    };
  }

  // JupyterLab would ask whether to save an edit that is about to be saved anyway.
  function saveBeforeClosing(panel, context) {
    const close = panel.close.bind(panel);
    panel.close = async () => {
      if (context.model.dirty) await saveRequests.get(context)?.();
      if (!panel.isDisposed) close();
    };
  }

  function activate(app) {
    saveBeforeExports(app);
    function createNew(panel, context) {
      saveBeforeClosing(panel, context);
      if (!context.isReady) context.ready.then(() => watch(app, context)); // A second view needs no second watch.
    }
    app.docRegistry.addWidgetExtension("Notebook", { createNew });
  }

  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
