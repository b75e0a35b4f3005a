// A JupyterLab extension that saves a notebook as soon as it is edited or run. JupyterLab alone waits for two minutes.
//
// It never overwrites a file that another program has changed, such as `update`. It loads that version instead, unless
// the page has edits that the file lacks. JupyterLab's setting "Autosave Documents" turns it off.
(() => {
  const NAME = "labsupport-saving";
  const POLL_INTERVAL_MS = 500;
  const watched = new WeakSet();

  function watch(app, panel) {
    const { context } = panel;
    const ofCells = (read) => JSON.stringify([...context.model.cells].map(read));
    const sources = () => ofCells((cell) => cell.sharedModel.getSource());
    const runs = () => ofCells((cell) => [cell.executionCount, cell.executionState]);
    const snapshot = () => ({ sources: sources(), runs: runs() });
    let saved = snapshot();
    let isSaving = false;
    let rejectedVersion;
    let warning;
    const isEdited = () => sources() !== saved.sources;
    const isEnabled = () => !context.isDisposed && app.commands.isToggled("docmanager:toggle-autosave");
    const notify = (type, message, options) => app.commands.execute("apputils:notify", { type, message, options });

    const plainSave = context.save.bind(context);
    async function save() {
      const saving = snapshot();
      isSaving = true;
      await plainSave().finally(() => (isSaving = false));
      agree(saving);
    }

    function agree(content) {
      saved = content;
      if (warning) app.commands.execute("apputils:dismiss-notification", { id: warning });
      warning = rejectedVersion = undefined;
    }
    context.fileChanged.connect(() => isSaving || agree(snapshot())); // The page has loaded the file again.

    // Return the version that another program has written, or null if the page knows the file's content.
    async function foreignVersion() {
      const file = await app.serviceManager.contents.get(context.path, { content: false, hash: true });
      const field = file.hash && context.contentsModel.hash ? "hash" : "last_modified";
      return file[field] === context.contentsModel[field] ? null : file[field];
    }

    async function load(version) {
      if (version === rejectedVersion) return; // JupyterLab has already reported that it is unreadable.
      rejectedVersion = version;
      await context.revert();
      notify("info", `${context.contentsModel.name} has changed on disk, and was reloaded.`, { autoClose: 5000 });
    }

    async function synchronize() {
      if (!isEnabled()) return;
      const version = await foreignVersion();
      if (!version) {
        if (context.contentsModel.writable && (isEdited() || runs() !== saved.runs)) await save();
      } else if (!isEdited()) {
        await load(version);
      } else {
        const actions = [{ label: "Choose a version", commandId: chooseVersion }];
        const message = `${context.contentsModel.name} has changed on disk, so your latest edits are not saved.`;
        warning ??= await notify("warning", message, { autoClose: false, actions });
      }
    }

    // Overlapping saves, such as ours and that of Ctrl+S, would take each other for another program's change.
    let queue = Promise.resolve();
    const enqueue = (task) => (queue = queue.then(task, task));
    // JupyterLab's own timer calls this too. It need not ask which version to keep if the page has no edits.
    context.save = () =>
      enqueue(async () => {
        const version = isEnabled() && (await foreignVersion().catch(() => null));
        return version && version !== rejectedVersion && !isEdited() ? load(version) : save();
      });

    // A save shows JupyterLab's dialog, which offers both versions.
    const chooseVersion = `labsupport:choose-version-${panel.id}`;
    const command = app.commands.addCommand(chooseVersion, { execute: () => context.save().catch(() => {}) });

    // The server may have stopped, or the file may be gone. The next edit or run tries again.
    const request = () => enqueue(synchronize).catch(() => {});
    let previous = JSON.stringify(saved);
    let isPending = false;
    const timer = setInterval(() => {
      const current = JSON.stringify(snapshot());
      const hasChanged = current !== previous;
      if (isPending && !hasChanged) request(); // Saving in mid-word would slow down typing in a large notebook.
      [previous, isPending] = [current, hasChanged];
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

  function activate(app) {
    async function watchCurrent() {
      const panel = app.shell.currentWidget;
      if (!panel?.context?.model?.cells || watched.has(panel.context)) return;
      watched.add(panel.context);
      await panel.context.ready;
      watch(app, panel);
    }
    app.shell.currentChanged?.connect(watchCurrent);
    app.restored.then(watchCurrent);
  }

  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
