// A JupyterLab extension that keeps the reader's place when a notebook is reloaded from disk.
//
// JupyterLab alone replaces every cell, which loses the selection, the cursor and the scroll position. This changes
// only what differs, and recognizes cells by their IDs.
(() => {
  const NAME = "labsupport-reloading";
  const SETTLE_MS = 2000;

  const sortKeys = (_, value) =>
    value?.constructor === Object ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
  const isEqual = (one, other) => JSON.stringify(one, sortKeys) === JSON.stringify(other, sortKeys);
  const isSameCell = (model, cell) => model.id === cell.id && model.type === cell.cell_type;

  function updateCell(model, cell) {
    const shared = model.sharedModel;
    const source = [cell.source].flat().join("");
    if (shared.getSource() !== source) shared.setSource(source);
    if (model.type === "code") {
      if (model.executionCount && !cell.execution_count) model.clearExecution();
      if (!isEqual(model.outputs.toJSON(), cell.outputs)) {
        model.outputs.clear();
        model.trusted = Boolean(cell.metadata.trusted); // The file's outputs must not inherit the page's trust.
        model.outputs.fromJSON(cell.outputs);
      }
      model.executionCount = cell.execution_count;
    } else if (!isEqual(shared.getAttachments(), cell.attachments)) {
      model.attachments.fromJSON(cell.attachments ?? {});
    }
    for (const key of Object.keys({ ...model.metadata, ...cell.metadata })) {
      if (key !== "trusted" && !isEqual(model.getMetadata(key), cell.metadata[key])) model.setMetadata(key, cell.metadata[key]);
    }
  }

  function updateNotebook(model, { cells, metadata }) {
    const shared = model.sharedModel;
    for (let index = model.cells.length - 1; index >= 0; index--) {
      if (!cells.some((cell) => isSameCell(model.cells.get(index), cell))) shared.deleteCell(index);
    }
    cells.forEach((cell, index) => {
      const found = [...model.cells].findIndex((one, position) => position >= index && isSameCell(one, cell));
      if (found === index) return updateCell(model.cells.get(index), cell);
      if (found > index) shared.deleteCell(found);
      shared.insertCell(index, cell);
    });
    if (model.cells.length > cells.length) shared.deleteCellRange(cells.length, model.cells.length);
    shared.setMetadata({ ...metadata, language_info: model.getMetadata("language_info") }); // The kernel has set this.
  }

  // Return a function that goes back to the present selection, cursor and scroll position.
  function notePlace(notebook) {
    const { activeCell, activeCellIndex, mode, outerNode } = notebook;
    const id = activeCell?.model.id;
    const cursor = activeCell?.editor?.getCursorPosition();
    const view = outerNode.getBoundingClientRect();
    const isInView = (cell) => {
      const box = cell?.node.getBoundingClientRect();
      return box?.height && box.bottom > view.top && box.top < view.bottom;
    };
    const anchors = [activeCell, ...notebook.widgets].filter(isInView);
    const tops = anchors.map((cell) => cell.node.getBoundingClientRect().top);
    notebook.mode = "command"; // In edit mode, each text cell that is selected on the way would turn into its source.
    return () => {
      const index = notebook.widgets.findIndex((cell) => cell.model.id === id);
      notebook.activeCellIndex = index >= 0 ? index : activeCellIndex;
      notebook.deselectAll();
      if (notebook.activeCell === activeCell && cursor) {
        const line = Math.min(cursor.line, activeCell.editor.lineCount - 1);
        const column = Math.min(cursor.column, activeCell.editor.getLine(line).length);
        if (mode === "edit") activeCell.editor.setCursorPosition({ line, column }, { scroll: false });
        notebook.mode = mode;
      }
      const anchor = anchors.findIndex((cell) => !cell.isDisposed);
      if (anchor >= 0) holdInPlace(notebook, anchors[anchor], tops[anchor]);
    };
  }

  // The cells above change their heights as they are rendered. Follow until the reader takes over.
  function holdInPlace(notebook, cell, top) {
    const done = new AbortController();
    for (const type of ["wheel", "pointerdown", "keydown"]) {
      addEventListener(type, () => done.abort(), { capture: true, signal: done.signal });
    }
    setTimeout(() => done.abort(), SETTLE_MS);
    (function follow() {
      if (done.signal.aborted || cell.isDisposed) return;
      if (cell.node.offsetParent) notebook.outerNode.scrollTop += cell.node.getBoundingClientRect().top - top;
      requestAnimationFrame(follow);
    })();
  }

  // Other extensions wrap `fromJSON` once the notebook is ready, and therefore call this one.
  function reloadInPlace(panel, context) {
    if (context.isReady) return; // This is a second view of an open notebook.
    const { model } = context;
    const replaceAll = model.fromJSON.bind(model);
    model.fromJSON = (content) => {
      if (!context.isReady || panel.isDisposed) return replaceAll(content);
      const hasIds = content.cells.length > 0 && content.cells.every((cell) => cell.id);
      const goBack = notePlace(panel.content);
      if (hasIds && content.nbformat_minor === model.nbformatMinor) updateNotebook(model, content);
      else replaceAll(content);
      goBack();
    };
  }

  const activate = (app) => void app.docRegistry.addWidgetExtension("Notebook", { createNew: reloadInPlace });
  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
