// A JupyterLite extension that keeps a file's text before anything replaces or deletes it in the browser's storage.
// Each version is a notebook. That of a text file has one cell.
//
// It answers the requests that versions.js sends to the installed course's server (cli/saved_text_routes.py). The
// server's Python cannot do that here, because a notebook is also saved while its kernel is starting or stuck.
//
// Once a notebook has MAX_VERSIONS versions, each new one replaces an old one. The latest RECENT_VERSIONS always stay.
// Of the others, the first to go is the one with the least text of its own for its age, so typing pushes out no answer.
(() => {
  const NAME = "labsupport-storage";
  const FOLDER = "saved-text";
  const MAX_VERSIONS = 40;
  const RECENT_VERSIONS = 15;
  const MAX_TEXT_FILE_LENGTH = 50_000; // A longer file is data, whose versions would fill the storage.
  const FRAGMENT_LENGTH = 4; // Texts are compared as sets of substrings of this length.
  const ROUTE = /^(course-versions|course-version-list|course-backups)\/([^?]+)/;
  const VERSION_PATH = new RegExp(`^${FOLDER}/(.+)/version-(\\d+)\\.ipynb$`);
  const GONE = "This version is no longer kept under this name. Go to your file, and choose *File > Open an Earlier Version*.";
  const NEVER = new Date(0).toISOString();
  let records; // This store has the list of each file's versions, oldest first.

  const isNotebook = (path) => path.endsWith(".ipynb");
  const folderOf = (path) => `${FOLDER}/${path}`;
  const versionsOf = async (path) => (await records.getItem(folderOf(path))) ?? [];
  const describe = (path, { number, last_modified }) => ({ path: `${folderOf(path)}/version-${number}.ipynb`, last_modified });
  const sourcesOf = ({ cells }) => cells.map((cell) => cell.source);
  const linesOf = (sources) => sources.flatMap((source) => source.split("\n")).map((line) => line.trim());
  const editedIn = ({ cells }) => JSON.stringify(cells.map(({ cell_type, source, metadata }) => [cell_type, source, metadata.tags]));
  // All tabs share the storage. Only a secure context has locks.
  const exclusively = (task) => (navigator.locks ? navigator.locks.request(NAME, task) : task());

  // Return a notebook with only the parts that people write.
  function textOf({ cells, metadata: { widgets, language_info, ...metadata }, nbformat, nbformat_minor }) {
    function textOfCell({ id, cell_type, source, metadata: { trusted, execution, collapsed, scrolled, ...metadata } }) {
      const results = cell_type === "code" ? { outputs: [], execution_count: null } : {};
      return { id, cell_type, source: [source].flat().join(""), metadata, ...results };
    }
    return { cells: cells.map(textOfCell), metadata, nbformat, nbformat_minor };
  }

  function withOneCell(cell_type, source) {
    return { cells: [{ cell_type, id: "text", metadata: {}, source }], metadata: {}, nbformat: 4, nbformat_minor: 5 };
  }

  // Return a stored file as a notebook, or null if it has no text to keep. Any file may be stored in any format.
  function notebookIn(path, { type, content, format }) {
    if (type === "directory" || !content) return null;
    // Decoding a large file would stall the page. A character takes at most four in Base64.
    if (!isNotebook(path) && content.length > 4 * MAX_TEXT_FILE_LENGTH) return null;
    const decoded = () => new TextDecoder().decode(Uint8Array.from(atob(content), (byte) => byte.charCodeAt(0)));
    const text = format === "base64" ? decoded() : content;
    if (isNotebook(path)) return typeof text === "string" ? JSON.parse(text) : text;
    const source = typeof text === "string" ? text : JSON.stringify(text, null, 1);
    return source.length > MAX_TEXT_FILE_LENGTH || source.includes("\0") ? null : withOneCell("code", source);
  }

  function fragmentsOf(sources) {
    const fragments = new Set();
    for (const source of sources) {
      for (let start = 0; start < source.length; start++) fragments.add(source.slice(start, start + FRAGMENT_LENGTH));
    }
    return fragments;
  }

  function leastValuable(versions) {
    const sources = versions.map(({ notebook }) => new Set(sourcesOf(notebook)));
    const isEdited = (source) => sources.some((others) => !others.has(source));
    const fragments = sources.map((own) => fragmentsOf([...own].filter(isEdited)));
    const owners = new Map();
    for (const own of fragments) own.forEach((fragment) => owners.set(fragment, (owners.get(fragment) ?? 0) + 1));
    const values = versions.slice(0, -RECENT_VERSIONS).map(({ number }, index) => {
      const lost = [...fragments[index]].filter((fragment) => owners.get(fragment) === 1);
      return lost.length / Math.sqrt(versions.at(-1).number - number);
    });
    return values.indexOf(Math.min(...values));
  }

  // Store a notebook's text unless the latest version has the same, and return the version's path and time.
  async function keep(path, content, last_modified = new Date().toISOString()) {
    const notebook = textOf(content);
    const versions = await versionsOf(path);
    const latest = versions.at(-1);
    if (latest && editedIn(latest.notebook) === editedIn(notebook)) return describe(path, latest);
    // The browser stores an object only once, however many versions refer to it.
    const stored = new Map(latest?.notebook.cells.map((cell) => [JSON.stringify(cell), cell]));
    notebook.cells = notebook.cells.map((cell) => stored.get(JSON.stringify(cell)) ?? cell);
    versions.push({ number: (latest?.number ?? 0) + 1, last_modified, notebook });
    if (versions.length > MAX_VERSIONS) versions.splice(leastValuable(versions), 1);
    await records.setItem(folderOf(path), versions);
    return describe(path, versions.at(-1));
  }

  // The versions follow any that the new name has.
  async function move(oldPath, newPath) {
    const moved = await versionsOf(oldPath);
    if (!moved.length) return;
    const present = await versionsOf(newPath);
    const offset = present.at(-1)?.number ?? 0;
    await records.setItem(folderOf(newPath), [...present, ...moved.map((one) => ({ ...one, number: offset + one.number }))]);
    await records.removeItem(folderOf(oldPath));
  }

  // Return the lines that the successor has changed or deleted, other than by typing on. Starter code comes last.
  function removedLines(notebook, successor, oldest) {
    const before = sourcesOf(notebook);
    const after = sourcesOf(successor);
    const remaining = after.filter((source) => !before.includes(source)).join("\n");
    const removed = linesOf(before.filter((source) => !after.includes(source))).filter((line) => !remaining.includes(line));
    const given = new Set(linesOf(sourcesOf(oldest)));
    return removed.sort((one, other) => given.has(one) - given.has(other));
  }

  async function earlierVersions(path, content) {
    const present = textOf(content);
    const versions = await versionsOf(path);
    return versions.flatMap((version, index) => {
      if (editedIn(version.notebook) === editedIn(present)) return [];
      const removed = removedLines(version.notebook, versions[index + 1]?.notebook ?? present, versions[0].notebook);
      return [{ ...describe(path, version), removed }];
    });
  }

  // Return a version as a read-only file of Jupyter's contents API, or an empty folder.
  async function read(path) {
    if (path.endsWith("/checkpoints")) return [];
    const [, file, number] = VERSION_PATH.exec(path) ?? [];
    const version = file && (await versionsOf(file)).find((one) => one.number === Number(number));
    const time = version?.last_modified ?? NEVER;
    const notebook = version?.notebook ?? withOneCell("markdown", GONE);
    const contents = file ? { type: "notebook", content: notebook } : { type: "directory", content: [] };
    const name = path.split("/").pop();
    return { path, name, last_modified: time, created: time, writable: false, mimetype: null, format: "json", ...contents };
  }

  async function answer(route, path, request) {
    if (route === "course-backups") return read(path);
    const sent = await request.json();
    const notebook = typeof sent === "string" ? withOneCell("code", sent) : sent;
    if (route === "course-version-list") return earlierVersions(path, notebook);
    return exclusively(() => keep(path, notebook));
  }

  function serveRoutes(settings) {
    const plainFetch = settings.fetch;
    settings.fetch = async (request, ...options) => {
      const [, route, path] = ROUTE.exec(request.url?.replace(settings.baseUrl, "")) ?? [];
      if (!route) return plainFetch(request, ...options);
      return new Response(JSON.stringify(await answer(route, decodeURIComponent(path), request)));
    };
  }

  // A save, an upload, a rename, a restored checkpoint, a deletion and a kernel's write all end in these two methods.
  function keepBeforeChanges(files) {
    async function keepStored(path) {
      const file = await files.getItem(path);
      const notebook = file && notebookIn(path, file);
      if (notebook) await keep(path, notebook, file.last_modified);
    }
    for (const method of ["setItem", "removeItem"]) {
      const change = files[method].bind(files);
      files[method] = (path, ...rest) =>
        exclusively(async () => {
          await keepStored(path).catch((error) => console.warn(`No earlier version of ${path} could be kept.`, error));
          return change(path, ...rest);
        });
    }
  }

  async function activate(app) {
    const { contents, serverSettings } = app.serviceManager;
    const drive = contents.defaultDrive;
    // A listing of any folder reads all of the files' store. Help > Clear Browser Data empties this one too.
    records = await drive.checkpoints;
    const files = await drive.storage;
    await files.ready(); // The store replaces its methods when it opens.
    keepBeforeChanges(files);
    serveRoutes(serverSettings);
    drive.fileChanged.connect((_, { type, oldValue, newValue }) => {
      if (type === "rename" && oldValue.path !== newValue.path) exclusively(() => move(oldValue.path, newValue.path));
    });
  }

  const plugin = { id: `${NAME}:plugin`, autoStart: true, activate };
  window._JUPYTERLAB ??= {};
  window._JUPYTERLAB[NAME] = { init() {}, get: async () => () => ({ __esModule: true, default: plugin }) };
})();
