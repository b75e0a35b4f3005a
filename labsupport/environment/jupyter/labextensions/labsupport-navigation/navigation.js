// A JupyterLab extension that shows the course map, marks the exercises, and scrolls to the section that a link names.
//
// JupyterLab itself loses an address's fragment while it starts, and if the notebook is closed or in a hidden tab.
// This file imports nothing, so it needs no build: its last lines provide what JupyterLab expects of a bundle.
(() => {
  const NAME = "labsupport-navigation";
  const EXERCISE = /^#cell-id=(?:x-(\d+)-(\d+)|((?:a|resume)-\d+-\w+|task))$/; // The second form is the ID of a cell.
  const SECTION = /^#[^=]+$/;
  const SETTLE_MS = 120_000;
  const POLL_INTERVAL_MS = 100;
  const ARRIVAL_POLLS = 20;
  // JupyterLab puts a heading's anchor into one of two attributes, depending on its version and settings.
  const STYLE = `
    .jp-MarkdownOutput :is(p, li) { max-width: 52em; }
    .jp-RenderedMarkdown a code { color: inherit !important; }
    .jp-MarkdownOutput p:has(img) { max-width: none; }
    .jp-Cell .jp-MarkdownOutput.jp-RenderedHTMLCommon table { margin-left: 0; }
    .jp-MarkdownOutput:has(> [id^="Exercise-"], > [data-jupyter-id^="Exercise-"]),
    .jp-MarkdownOutput:has(> [id^="Task-T."], > [data-jupyter-id^="Task-T."]) {
      border-left: 4px solid #8e6bd0; /* Green, red and blue already mean passed, failed and selected. */
      background: #8e6bd012;
      padding-left: 12px;
    }`;
  const firstAddress = new URL(location.href);
  let hold;
  let keysPressed = 0;
  addEventListener("keydown", () => keysPressed++, { capture: true });

  const isNotebook7 = () => document.body.dataset.notebook !== undefined;

  // Notebook 7 shows one file in each browser tab. Its "docmanager:open" would drop the fragment, and empty this page.
  async function openPanel(app, path, fragment) {
    if (!isNotebook7()) return app.commands.execute("docmanager:open", { path });
    if (app.shell.currentWidget?.context?.path === path) return app.shell.currentWidget;
    const { baseUrl } = app.serviceManager.serverSettings;
    window.open(`${baseUrl}notebooks/${path.split("/").map(encodeURIComponent).join("/")}${fragment}`, "_blank", "noopener");
  }

  // In Notebook 7, a link to a notebook must not reach the usual handler, for the same reason.
  function followLink(app, event) {
    const link = event.target.closest?.(".jp-RenderedHTMLCommon a[href]");
    const files = new URL("files/", new URL(app.serviceManager.serverSettings.baseUrl, location.href));
    if (!link?.href.startsWith?.(files.href) || !link.pathname.endsWith(".ipynb") || link.hasAttribute("download")) return;
    event.preventDefault();
    event.stopPropagation();
    reveal(app, decodeURIComponent(link.pathname.slice(files.pathname.length)), link.hash);
  }

  // Notebook 7 may open the file of its address after `app.restored`.
  async function revealFirstAddress(app, path) {
    await app.restored;
    while (isNotebook7() && !app.shell.currentWidget?.context) await new Promise((resume) => setTimeout(resume, POLL_INTERVAL_MS));
    reveal(app, path, firstAddress.hash, 0);
  }

  async function reveal(app, path, fragment, keysBefore = keysPressed) {
    const panel = await openPanel(app, path, fragment);
    const exercise = EXERCISE.exec(fragment);
    if (!(exercise || SECTION.test(fragment)) || !panel) return;
    if (exercise && app.commands.hasCommand("labsupport:resume")) app.commands.execute("labsupport:resume", { id: panel.id });
    await panel.context.ready;
    await panel.revealed;
    const notebook = panel.content;
    if (notebook.mode === "edit" && keysPressed > keysBefore) return; // The next keys would run as commands.
    if (!exercise) return revealSection(notebook, decodeURIComponent(fragment.slice(1)));
    const heading = new RegExp(`^#+ Exercise ${exercise[1]}\\.${exercise[2]}\\b`);
    const isWanted = ({ model }) => (exercise[3] ? model.id === exercise[3] : heading.test(model.sharedModel.getSource()));
    // An instructor's question has no such heading, but its cell has a tag.
    const isTagged = ({ model }) => model.getMetadata("tags")?.includes(`${exercise[1]}.${exercise[2]}`);
    const index = notebook.widgets.findIndex(notebook.widgets.some(isWanted) ? isWanted : isTagged);
    if (index >= 0) holdInView(notebook, notebook.widgets[index]);
  }

  function revealSection(notebook, anchor) {
    const isWanted = (line) => /^#+ /.test(line) && line.replace(/^#+ |`/g, "").replaceAll(" ", "-") === anchor;
    const hasHeading = ({ model }) => model.type === "markdown" && model.sharedModel.getSource().split("\n").some(isWanted);
    const cell = notebook.widgets.find(hasHeading);
    if (cell) holdInView(notebook, cell, `#${CSS.escape(anchor)}, [data-jupyter-id="${CSS.escape(anchor)}"]`);
  }

  // The cells above grow as they are rendered, with long pauses on a busy machine. Follow until the learner takes over.
  function holdInView(notebook, cell, selector) {
    hold?.abort();
    const done = (hold = new AbortController());
    for (const type of ["wheel", "pointerdown", "click", "keydown"]) {
      addEventListener(type, () => done.abort(), { capture: true, signal: done.signal });
    }
    const deadline = Date.now() + SETTLE_MS;
    let pollsInPage = 0;
    (function follow() {
      if (cell.node.offsetParent) pollsInPage++;
      // A screen reader can move on without any of those events.
      const hasMovedOn = pollsInPage > ARRIVAL_POLLS && (notebook.activeCell !== cell || notebook.mode === "edit");
      if (cell.isDisposed || hasMovedOn || Date.now() > deadline) done.abort();
      if (done.signal.aborted) return;
      // JupyterLab may focus an editor on arrival, and in edit mode a selected heading turns into its source.
      notebook.mode = "command";
      notebook.activeCellIndex = notebook.widgets.indexOf(cell);
      // Unlike scrollToItem, scrollToCell would focus the heading's editor. A later request rejects an earlier one.
      if (cell.node.offsetParent) ((selector && cell.node.querySelector(selector)) || cell.node).scrollIntoView();
      else notebook.scrollToItem(notebook.activeCellIndex, "start").catch(() => {});
      setTimeout(follow, POLL_INTERVAL_MS);
    })();
  }

  // A browser that is never idle gets about one more cell from JupyterLab every three seconds, unless it requests updates.
  async function renderCells(panel) {
    await panel?.revealed;
    const notebook = panel?.content;
    while (notebook?.isVisible && notebook.widgets?.some((cell) => cell.isPlaceholder?.())) {
      notebook.update();
      await new Promise((resume) => setTimeout(resume, POLL_INTERVAL_MS));
    }
  }

  async function showMap(app) {
    const { baseUrl, token } = app.serviceManager.serverSettings;
    const headers = token ? { Authorization: `token ${token}` } : {};
    const query = new URLSearchParams({ notebook: app.shell.currentWidget?.context?.path ?? "" });
    const response = await fetch(`${baseUrl}course-map?${query}`, { headers, cache: "no-store" }).catch(() => null);
    const dialog = document.createElement("dialog");
    dialog.className = "jp-RenderedHTMLCommon";
    dialog.ariaLabel = "Course map";
    dialog.style = "background:var(--jp-layout-color1);border:1px solid var(--jp-border-color1);padding:12px";
    dialog.innerHTML =
      '<button style="float:right" autofocus>Close</button>' +
      (response?.ok ? await response.text() : "<p>The server did not send the map. Start JupyterLab again.</p>");
    dialog.onclose = () => dialog.remove();
    dialog.onclick = (event) => {
      const link = event.target.closest("a");
      if (link || event.target.matches("dialog, button")) dialog.close();
      if (!link) return;
      event.preventDefault();
      const [path] = link.getAttribute("href").split("#");
      reveal(app, decodeURIComponent(response.headers.get("Lessons-Folder") + path), link.hash);
    };
    document.body.append(dialog);
    dialog.showModal();
  }

  function activate(app) {
    document.head.append(Object.assign(document.createElement("style"), { textContent: STYLE }));
    app.commands.addCommand("labsupport:course-map", { label: "Course map", execute: () => showMap(app) });
    app.shell.currentChanged?.connect(() => renderCells(app.shell.currentWidget));
    app.commands.commandExecuted.connect((_, { id, args, result }) => {
      if (id === "rendermime:handle-local-link" && args.id && args.path?.endsWith(".ipynb")) {
        result.then(() => reveal(app, args.path, args.id));
      }
    });
    if (isNotebook7()) addEventListener("click", (event) => followLink(app, event), { capture: true });
    const isOurs = EXERCISE.test(firstAddress.hash) || (isNotebook7() && SECTION.test(firstAddress.hash));
    if (isOurs && firstAddress.pathname.endsWith(".ipynb")) {
      history.replaceState(history.state, "", location.pathname + location.search); // A reload must not jump back.
      const path = decodeURIComponent(firstAddress.pathname.replace(/^.*?\/(tree|notebooks)\//, ""));
      revealFirstAddress(app, path);
    }
  }

  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
