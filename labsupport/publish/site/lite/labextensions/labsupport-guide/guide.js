// A JupyterLite extension that connects the browser edition to the book, prepares a notebook for a reader who returns or
// uses a phone, and explains what cannot work here: the stop button and reloaded widgets.
(() => {
  const NAME = "labsupport-guide";
  const POLL_INTERVAL_MS = 200;
  const SETTLING_MS = 120_000;
  const SITE_LINK = /^#site\/((?:docs|lessons|lessons\/tour)\/[\w-]+\.html)$/;
  const FIGURE = /<img src="(?:\.\.\/)?(images\/[^"]+)"/g;
  const WIDGET = "application/vnd.jupyter.widget-view+json";
  const ENDED =
    "<p><b>This view is no longer live.</b> To use it again, run the cells from the first code cell of this sitting " +
    "down to this one.</p>";
  const NARROW = matchMedia("(max-width: 760px)"); // Below this width, JupyterLab lays out its cells for a phone.
  const NARROW_STYLE = `@media ${NARROW.media} {
    .jp-Notebook .jp-RenderedHTMLCommon { padding-right: 0; }
    .jp-Notebook .jp-RenderedHTMLCommon blockquote { margin-inline: 0; padding-right: 0; }
    .jp-Notebook .jp-RenderedHTMLCommon :is(ul, ol) { padding-left: 1.5em; }
  }`;
  // This is read at once, because JupyterLite rewrites the URL when it opens a notebook.
  const query = new URLSearchParams(location.search);
  let sharedModules;

  async function importShared(name) {
    const [library] = Object.values(sharedModules[name]);
    return (await library.get())();
  }

  async function until(condition) {
    while (!condition()) {
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
    }
  }

  // A notebook does not know the site's URL, and JupyterLite would take a relative link for one of the learner's files.
  function openSiteLink(app, event) {
    const path = event.target.closest?.("a")?.hash?.match(SITE_LINK)?.[1];
    if (path) {
      event.preventDefault();
      event.stopPropagation();
      window.open(new URL(`../${path}`, app.serviceManager.serverSettings.baseUrl), "_blank", "noopener");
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
      notify(app, "Your work is saved only in this browser.");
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

  // No kernel survives a reload, and each tab has its own. JupyterLite shows "Loading widget..." for another kernel's widget.
  // Each of the course's widgets also has a static form in its output, so load that instead.
  function retireWidgets(model) {
    const widgetsIn = ({ cells }) => cells.flatMap((cell) => cell.outputs ?? []).filter((output) => output.data?.[WIDGET]);
    const load = model.fromJSON.bind(model);
    model.fromJSON = (content) => {
      const live = widgetsIn(model.toJSON()).map(({ data }) => data[WIDGET].model_id);
      for (const { data } of widgetsIn(content)) {
        if (live.includes(data[WIDGET].model_id)) continue;
        delete data[WIDGET];
        data["text/html"] = [data["text/html"] ?? "", ENDED].flat().join("");
      }
      load(content);
    };
  }

  async function prepareNotebook(app, panel, context) {
    if (context.isReady) return; // This is a second view of an open notebook.
    retireWidgets(context.model);
    await context.ready;
    retireWidgets(context.model); // reloading.js does not pass a reload on to the first wrapper.
    // A learner who returns has their outputs, but an empty kernel, as if a link had led them into the lesson.
    await until(() => panel.isAttached || panel.isDisposed);
    app.commands.execute("labsupport:resume", { id: panel.id });
  }

  // A dialog may open while the learner presses Shift+Enter for one cell after another.
  function focusCancelInWarnings(Dialog) {
    const { launch } = Dialog.prototype;
    Dialog.prototype.launch = function () {
      const cancel = this._buttons.findIndex((button) => !button.accept); // There is no public way.
      if (cancel >= 0 && this._buttons[this._defaultButton]?.displayType === "warn") {
        this._defaultButton = cancel;
        this._primary = this._buttonNodes[cancel];
      }
      return launch.call(this);
    };
  }

  // JupyterLab corrects a figure's address only after it has created the element, which requests the wrong one at once.
  function locateFigures(parser, baseUrl) {
    const listing = fetch(`${baseUrl}api/contents/images/all.json`).then((response) => response.json());
    const figures = listing.then(({ content }) => content.map((file) => file.path)).catch(() => []);
    const render = parser.render.bind(parser);
    parser.render = async (source) => {
      const onSite = await figures; // Any other picture is the learner's own.
      const located = (attribute, path) => (onSite.includes(path) ? `<img src="${baseUrl}files/${path}"` : attribute);
      return (await render(source)).replace(FIGURE, located);
    };
  }

  // A toolbar ignores a resize that comes within half a second of another, as when the file browser closes. Its buttons
  // would then stay in a menu. It never ignores being shown.
  function refitAfterEachResize({ toolbar, disposed }) {
    const observer = new ResizeObserver(() => toolbar.isVisible && toolbar.onAfterShow());
    observer.observe(toolbar.node);
    disposed.connect(() => observer.disconnect());
  }

  // A phone has no room for both the file browser and a document.
  function makeRoomForDocuments(app) {
    document.head.append(Object.assign(document.createElement("style"), { textContent: NARROW_STYLE }));
    function makeRoom() {
      if (NARROW.matches && app.shell.currentWidget?.context) app.shell.collapseLeft();
    }
    app.docRegistry.addWidgetExtension("Notebook", { createNew: refitAfterEachResize });
    app.shell.currentChanged.connect(makeRoom);
    app.restored.then(makeRoom);
    // JupyterLite opens the file browser once more, to show the file that the page's address names.
    function afterFirstReveal(_, { id, result }) {
      if (id !== "docmanager:show-in-file-browser") return;
      app.commands.commandExecuted.disconnect(afterFirstReveal);
      result.then(makeRoom);
    }
    if (query.has("path")) app.commands.commandExecuted.connect(afterFirstReveal);
  }

  async function activate(app) {
    document.addEventListener("click", (event) => openSiteLink(app, event), { capture: true });
    app.docRegistry.addWidgetExtension("Notebook", { createNew: (panel, context) => void prepareNotebook(app, panel, context) });
    app.commands.commandExecuted.connect((_, { id }) => {
      if (id === "notebook:interrupt-kernel") {
        notify(app, "A browser cannot interrupt a running cell. Choose Kernel ▸ Restart Kernel, which keeps your code.");
      }
    });
    makeRoomForDocuments(app);
    if (query.has("cell")) app.restored.then(() => showLinkedCell(app));
    const { Dialog } = await importShared("@jupyterlab/apputils");
    focusCancelInWarnings(Dialog);
    const { IMarkdownParser } = await importShared("@jupyterlab/rendermime");
    locateFigures(await app.resolveRequiredService(IMarkdownParser), app.serviceManager.serverSettings.baseUrl);
  }

  // JupyterLab passes its own modules to `init`, so this file needs no build.
  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = {
    init: (modules) => void (sharedModules = modules),
    get: async () => () => ({ __esModule: true, default: plugin }),
  };
})();
