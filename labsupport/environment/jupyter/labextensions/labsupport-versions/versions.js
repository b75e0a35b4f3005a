// A JupyterLab extension that keeps the text that a reload or a revert replaces, and opens a notebook's earlier versions.
//
// The server stores the versions (workspace/saved_text.py). A drive opens them, since they may lie outside its root.
(() => {
  const NAME = "labsupport-versions";
  const DRIVE = "backups";
  const OPEN = "labsupport:open-version";
  const IS_VERSION = /(^|\/)backups[:/]saved-text\//; // A file browser may show the folder too.
  const EXCERPT_LENGTH = 40;
  let sharedModules;

  async function importShared(name) {
    const [library] = Object.values(sharedModules[name]);
    return (await library.get())();
  }

  // The browser edition's store also has the versions of text files, and is no folder.
  const isBrowserEdition = (app) => app.hasPlugin("labsupport-storage:plugin");

  // Send a notebook to one of the server's routes, and return the response, or null if there is none.
  async function send(app, route, path, notebook) {
    const { ServerConnection } = await importShared("@jupyterlab/services");
    const settings = app.serviceManager.serverSettings;
    const url = `${settings.baseUrl}${route}/${path.split("/").map(encodeURIComponent).join("/")}`;
    const options = { method: "POST", body: JSON.stringify(notebook) };
    const response = await ServerConnection.makeRequest(url, options, settings).catch(() => null);
    return response?.ok ? response.json() : null;
  }

  const keep = (app, path, notebook) => send(app, "course-versions", path, notebook);

  // A tag or another entry of a cell's metadata counts as a line.
  function linesOf({ cells }) {
    const metadataOf = ({ id, metadata: { trusted, execution, collapsed, scrolled, ...edited } }) =>
      Object.entries(edited).map((entry) => id + JSON.stringify(entry));
    const sourceOf = ({ id, source }) => source.split("\n").filter((line) => line.trim()).map((line) => id + line);
    return new Set([...cells.flatMap(sourceOf), ...cells.flatMap(metadataOf)]);
  }

  async function announceReload(app, context, before, after) {
    const notify = (type, message, options) => app.commands.execute("apputils:notify", { type, message, options });
    const version = await keep(app, context.path, before);
    keep(app, context.path, after); // The other program's text may be replaced before the page ever saves.
    const remaining = linesOf(after);
    if ([...linesOf(before)].every((line) => remaining.has(line))) {
      notify("info", `${context.contentsModel.name} was reloaded from disk.`, { autoClose: 5000 });
    } else if (version) {
      const actions = [{ label: "Open the previous text", commandId: OPEN, args: version }];
      const place = isBrowserEdition(app) ? "kept as an earlier version." : `in ${DRIVE}/${version.path}`;
      notify("info", `Reloaded from disk. Your previous text is ${place}`, { autoClose: false, actions });
    } else {
      notify("warning", "Reloaded from disk. No copy of your previous text could be kept.", { autoClose: false });
    }
  }

  // Every reload ends in `fromJSON`, whether saving.js, the File menu or the dialog of a conflict has started it.
  async function watch(app, context) {
    await context.ready;
    const { model } = context;
    const load = model.fromJSON.bind(model);
    model.fromJSON = (content) => {
      const before = model.toJSON();
      load(content);
      announceReload(app, context, before, model.toJSON());
    };
  }

  // This covers every way of opening a version, including a tab that JupyterLab restores.
  function withoutKernel({ path, pathChanged, sessionContext }) {
    if (!IS_VERSION.test(path)) return;
    const usual = sessionContext.kernelPreference;
    sessionContext.kernelPreference = { ...usual, shouldStart: false, canStart: false };
    pathChanged.connect(() => (sessionContext.kernelPreference = usual)); // Save As has made it an ordinary notebook.
  }

  function describe({ path, last_modified, removed }) {
    const name = `${new Date(last_modified).toLocaleString()} (${path.split("/").pop()})`;
    if (!removed.length) return name;
    const more = removed.length > 1 ? ` and ${removed.length - 1} more` : "";
    return `${name}, the last with the line “${removed[0].slice(0, EXCERPT_LENGTH)}”${more}`;
  }

  async function chooseVersion(app) {
    const { Dialog, InputDialog, showDialog } = await importShared("@jupyterlab/apputils");
    const { path, contentsModel, model } = app.shell.currentWidget.context;
    const title = `Earlier versions of ${contentsModel.name}`;
    const present = model.cells ? model.toJSON() : model.toString();
    const versions = ((await send(app, "course-version-list", path, present)) ?? []).reverse();
    if (!versions.length) {
      const file = isBrowserEdition(app) ? "a notebook or a short text file" : "a notebook in the course's folder";
      const body = `There are none. Versions are kept when ${file} is saved.`;
      return void showDialog({ title, body, buttons: [Dialog.okButton()] });
    }
    const items = versions.map(describe);
    const label = "The version opens in a tab of its own, from which you can copy cells.";
    const { value } = await InputDialog.getItem({ title, label, items, okLabel: "Open" });
    return versions[items.indexOf(value)];
  }

  async function activate(app) {
    const { contents, serverSettings } = app.serviceManager;
    app.docRegistry.addWidgetExtension("Notebook", {
      createNew(_, context) {
        if (context.isReady) return; // This is a second view of an open notebook.
        withoutKernel(context);
        watch(app, context);
      },
    });
    app.commands.addCommand("labsupport:keep-version", { execute: ({ path, notebook }) => keep(app, path, notebook) });
    app.commands.addCommand(OPEN, {
      label: "Open an Earlier Version…",
      isEnabled() {
        const context = app.shell.currentWidget?.context;
        return Boolean(context && (context.model?.cells || isBrowserEdition(app))) && !IS_VERSION.test(context.path);
      },
      async execute({ path }) {
        path ??= (await chooseVersion(app))?.path;
        if (path) await app.commands.execute("docmanager:open", { path: `${DRIVE}:${path}` });
      },
    });
    const { Drive } = await importShared("@jupyterlab/services");
    contents.addDrive(new Drive({ name: DRIVE, apiEndpoint: "course-backups", serverSettings }));
    // JupyterLab cannot start at the address of a version, because no file browser shows its drive. It restores the tab.
    const { PageConfig } = await importShared("@jupyterlab/coreutils");
    if (PageConfig.getOption("treePath").startsWith(`${DRIVE}:`)) PageConfig.setOption("treePath", "");
    // JupyterLab would apply an entry in its default settings twice, and warn of a duplicate.
    const { IMainMenu } = await importShared("@jupyterlab/mainmenu");
    app.resolveOptionalService(IMainMenu).then((menu) => menu?.fileMenu.addItem({ command: OPEN, rank: 5 }));
  }

  // JupyterLab passes its own modules to `init`, so this file needs no build.
  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = {
    init: (modules) => void (sharedModules = modules),
    get: async () => () => ({ __esModule: true, default: plugin }),
  };
})();
