// A JupyterLab extension that starts a notebook's kernel when its tab is first shown.
//
// JupyterLab alone starts a kernel for every tab that it restores. Its option `notebook_starts_kernel` is no remedy,
// because saved widgets are shown only in a notebook that has a kernel.
(() => {
  const NAME = "labsupport-kernels";
  const POLL_INTERVAL_MS = 100;
  const OPENING_TIMEOUT_MS = 60_000;
  const firstPath = location.pathname;

  async function until(condition) {
    while (!condition()) await new Promise((resume) => setTimeout(resume, POLL_INTERVAL_MS));
  }

  const isRequested = (context) => firstPath.endsWith(`/${context?.path.split("/").map(encodeURIComponent).join("/")}`);

  // JupyterLab shows yesterday's tab for a moment, before it opens the file that the address names.
  async function waitForFirstFile(app) {
    let hasOpened = false; // The address may also name a folder or a missing file.
    app.commands.commandExecuted.connect((_, { id, result }) => {
      if (id === "filebrowser:open-path") result.catch(() => {}).then(() => (hasOpened = true));
    });
    await app.restored;
    if (!firstPath.includes("/tree/")) return;
    const deadline = Date.now() + OPENING_TIMEOUT_MS;
    await until(() => hasOpened || isRequested(app.shell.currentWidget?.context) || Date.now() > deadline);
  }

  function activate(app) {
    const firstFile = waitForFirstFile(app);
    function postponeKernel(panel, context) {
      if (context.isReady) return; // This is a second view of an open notebook.
      const { sessionContext } = context;
      const initialize = sessionContext.initialize.bind(sessionContext);
      sessionContext.initialize = async () => {
        if (!isRequested(context)) await firstFile;
        await until(() => panel.isVisible || panel.isDisposed);
        return context.isDisposed ? false : initialize();
      };
    }
    app.docRegistry.addWidgetExtension("Notebook", { createNew: postponeKernel });
  }

  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
