// A JupyterLite extension that connects the browser edition to the book, prepares a notebook for a reader who returns or
// uses a phone, and explains what cannot work here: the stop button, reloaded widgets, and a Python that has not loaded.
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
  const NOT_LOADED = "Python could not be loaded, probably because a download failed. Check your connection, and reload.";
  const NARROW = matchMedia("(max-width: 760px)"); // Below this width, JupyterLab lays out its cells for a phone.
  const IN_MENUS = ["cut", "copy", "paste", "kernelName"]; // A phone's toolbar has no room for these items.
  const NARROW_STYLE = `@media ${NARROW.media} {
    .jp-Notebook .jp-RenderedHTMLCommon { padding-right: 0; }
    .jp-Notebook .jp-RenderedHTMLCommon blockquote { margin-inline: 0; padding-right: 0; }
    .jp-Notebook .jp-RenderedHTMLCommon :is(ul, ol) { padding-left: 1.5em; }
    .jp-Notebook .cm-editor .cm-content { flex-shrink: 1; white-space: break-spaces; overflow-wrap: anywhere; }
    .jp-Notebook .jp-WindowedPanel-outer { padding-inline: 0; }
    .jp-NotebookPanel-toolbar > :is(${IN_MENUS.map((name) => `[data-jp-item-name="${name}"]`)}) { display: none; }
    #jp-MainMenu .lm-MenuBar-item { padding-inline: 4px; }
    .jp-SideBar.jp-mod-right.lm-TabBar { min-width: 1px; max-width: 1px; visibility: hidden; } /* 0 means no limit. */
  }`;
  const TOOLBAR_STYLE = `
    .jp-NotebookPanel-toolbar { overflow: auto hidden; scrollbar-width: none; }
    .jp-NotebookPanel-toolbar::part(positioning-region) { flex-wrap: nowrap; }
    .jp-NotebookPanel-toolbar > .jp-Toolbar-responsive-opener { display: none; }`;
  const RETURNING = "labsupport-returning"; // A notebook has this class until it has scrolled to the learner's place.
  const RETURNING_STYLE = `
    .${RETURNING}::after {
      content: "Going to your place in this notebook…";
      position: absolute; inset: 0 0 auto; z-index: 10; padding: 0.5em; text-align: center; pointer-events: none;
      color: var(--jp-ui-inverse-font-color0); background: var(--jp-brand-color1);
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

  // A place has the ID of the cell at the top of the window, the pixels of it that are scrolled out of view, and the ID of
  // the selected cell. Each of the browser's tabs has its own places, which last until the notebook is closed.
  const placeKey = (path) => `place:${location.pathname}:${path}`;
  const storePlace = (path, place) => sessionStorage.setItem(placeKey(path), JSON.stringify(place));

  // The address keeps its cell after a reload, by which time the learner has moved on.
  function followLinkToCell(app) {
    const cell = query.get("cell");
    if (!cell || performance.getEntriesByType("navigation")[0]?.type !== "navigate") return;
    storePlace(query.get("path"), { top: cell, offset: 0, selected: cell });
    app.restored.then(() => notify(app, "Your work is saved only in this browser."));
  }

  async function keepPlace(panel) {
    const { content: notebook, context } = panel;
    await panel.revealed;
    await until(() => notebook.isVisible || notebook.isDisposed);
    if (notebook.isDisposed) return;
    context.disposed.connect(() => sessionStorage.removeItem(placeKey(context.path)));
    const place = JSON.parse(sessionStorage.getItem(placeKey(context.path)));
    if (place) await returnTo(notebook, place);
    notebook.removeClass(RETURNING);
    if (notebook.isDisposed) return;
    function store() {
      if (!notebook.isVisible) return;
      const edge = notebook.outerNode.getBoundingClientRect().top;
      const top = notebook.widgets.find(({ node }) => node.offsetHeight && node.getBoundingClientRect().bottom > edge);
      if (!top) return;
      const offset = edge - top.node.getBoundingClientRect().top;
      storePlace(context.path, { top: top.model.id, offset, selected: notebook.activeCell?.model.id });
    }
    notebook.outerNode.addEventListener("scroll", store, { passive: true });
    notebook.activeCellChanged.connect(store);
  }

  // The cells above grow as JupyterLite renders them, so hold the place until the learner takes over.
  async function returnTo(notebook, { top, offset, selected }) {
    const cellWith = (id) => notebook.widgets.find((cell) => cell.model?.id === id);
    if (cellWith(selected)) notebook.activeCellIndex = notebook.widgets.indexOf(cellWith(selected));
    const { activeCellIndex } = notebook;
    let hasActed = false;
    for (const type of ["pointerdown", "wheel", "keydown"]) {
      document.addEventListener(type, () => (hasActed = true), { capture: true, once: true });
    }
    const deadline = Date.now() + SETTLING_MS;
    await until(() => {
      if (hasActed || notebook.isDisposed || notebook.activeCellIndex !== activeCellIndex || !cellWith(top)) {
        return true;
      }
      const { node } = cellWith(top);
      if (node.offsetParent) {
        const shift = node.getBoundingClientRect().top - notebook.outerNode.getBoundingClientRect().top;
        notebook.outerNode.scrollTop += shift + Math.min(offset, node.offsetHeight);
        notebook.removeClass(RETURNING);
      } else {
        // A later request cancels this one.
        notebook.scrollToItem(notebook.widgets.indexOf(cellWith(top)), "start").catch(() => {});
      }
      return Date.now() > deadline;
    });
  }

  // A kernel that fails to load never replies, so its cells would wait forever. A slow one has not failed.
  function reportFailedKernels(app, kernels) {
    let notice;
    app.commands.addCommand("labsupport:reload-page", { execute: () => location.reload() });
    async function watch(kernel) {
      // The kernel does not notice that its worker's own script is missing, and has no public way to the worker.
      const lostWorker = new Promise((_, reject) => kernel._worker?.addEventListener("error", reject));
      const hasLoaded = await Promise.race([kernel.ready, lostWorker]).then(() => true, () => false);
      if (kernel.isDisposed) return; // A restart ends a kernel that is still loading.
      const earlier = notice;
      const options = { autoClose: false, actions: [{ label: "Reload", commandId: "labsupport:reload-page" }] };
      notice = !hasLoaded && app.commands.execute("apputils:notify", { type: "error", message: NOT_LOADED, options });
      if (earlier) app.commands.execute("apputils:dismiss-notification", { id: await earlier });
    }
    kernels.changed.connect((_, { type, newValue }) => type === "add" && watch(newValue));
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
    if (sessionStorage.getItem(placeKey(context.path))) panel.content.addClass(RETURNING);
    retireWidgets(context.model);
    await context.ready;
    retireWidgets(context.model); // reloading.js does not pass a reload on to the first wrapper.
    // A learner who returns has their outputs, but an empty kernel, as if a link had led them into the lesson.
    await until(() => panel.isAttached || panel.isDisposed);
    app.commands.execute("labsupport:resume", { id: panel.id });
    await app.restored;
    keepPlace(panel);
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

  // JupyterLab moves the items that do not fit into a menu, but measures some before they are drawn, and misses a quick
  // second resize. So the toolbar keeps all its items in one row, which scrolls if it must. There is no public way.
  function keepToolbarInOneRow({ toolbar }) {
    toolbar._onResize = async () => {};
  }

  // A phone has no room for both the file browser and a document.
  function makeRoomForDocuments(app) {
    function makeRoom() {
      if (NARROW.matches && app.shell.currentWidget?.context) app.shell.collapseLeft();
    }
    app.docRegistry.addWidgetExtension("Notebook", { createNew: keepToolbarInOneRow });
    NARROW.addEventListener("change", () => {
      for (const area of app.shell.children()) area.fit(); // The layout reads the side bar's width only on request.
      makeRoom();
    });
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

  // A menu expects a pointer that hovers. It runs the item over which the pointer last moved, and closes a submenu when
  // the pointer leaves. A finger may not move at all, and leaves after every tap.
  function letFingersUseMenus() {
    const isTouchInMenu = ({ pointerType, target }) => pointerType !== "mouse" && target.closest?.(".lm-Menu");
    function moveToTappedItem(event) {
      if (!isTouchInMenu(event)) return;
      const { target, clientX, clientY } = event;
      target.dispatchEvent(new PointerEvent("pointermove", { bubbles: true, clientX, clientY }));
      // The tap's click would hit whatever replaces the menu, and close the dialog that the item has opened.
      target.addEventListener("touchend", (end) => end.preventDefault(), { once: true });
    }
    document.addEventListener("pointerup", moveToTappedItem, { capture: true });
    document.addEventListener("pointerleave", (event) => isTouchInMenu(event) && event.stopPropagation(), { capture: true });
  }

  async function activate(app) {
    const textContent = TOOLBAR_STYLE + NARROW_STYLE + RETURNING_STYLE;
    document.head.append(Object.assign(document.createElement("style"), { textContent }));
    document.addEventListener("click", (event) => openSiteLink(app, event), { capture: true });
    app.docRegistry.addWidgetExtension("Notebook", { createNew: (panel, context) => void prepareNotebook(app, panel, context) });
    app.commands.commandExecuted.connect((_, { id }) => {
      if (id === "notebook:interrupt-kernel") {
        notify(app, "A browser cannot interrupt a running cell. Choose Kernel ▸ Restart Kernel, which keeps your code.");
      }
    });
    makeRoomForDocuments(app);
    letFingersUseMenus();
    followLinkToCell(app);
    const { IKernelClient } = await importShared("@jupyterlite/services");
    reportFailedKernels(app, await app.resolveRequiredService(IKernelClient));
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
