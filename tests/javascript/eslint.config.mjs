// ESLint's recommended rules, and the names that the scripts share. Some scripts are joined, so they import nothing.
import js from "@eslint/js";
import globals from "globals";

// Each script defines these names for the others in its bundle. A Python file writes its names into the bundle.
const SHARED = {
  "instructor/grading/review/templates/drafts.js": ["drafts"],
  "view/player/controls.js": ["Controls", "onKeys"],
  "view/player/elements.js": ["breakable", "button", "element", "fill", "pane", "reveal", "scroller"],
  "view/run/full_window.js": ["FullWindow"],
  "view/run/handler.js": ["Handler"],
  "view/run/logs.js": ["LogGrid"],
  "view/run/messages.js": ["Messages"],
  "view/run/model.js": [
    "Cursor", "STATUS", "TYPE", "at", "expressionOf", "inline", "integerOf", "isBranch", "keysOf", "nameOf", "numberOf",
    "startsWith", "summaryOf", "unpack",
  ],
  "view/run/timeline.js": ["Timeline", "isAny", "isCause", "isEvent"],
  "view/run/variables.js": ["Variables"],
  "view/run/viewer.js": ["MAX_DEFAULT_LOGS", "RunViewer", "roleOf"],
  "view/run/viewer.py": ["LOOK", "STYLE"],
  "view/spacetime/diagram.js": ["clamp", "createDiagram", "isFailure"],
};
const CONTROLS = ["view/player/elements.js", "view/player/controls.js"];
const BUNDLES = [
  ["instructor/grading/review/templates/drafts.js", "instructor/grading/review/templates/review.js"],
  [...CONTROLS, "instructor/site/twins.js"],
  [...CONTROLS, "view/spacetime/diagram.js", "view/spacetime/player.js"],
  [...CONTROLS, "view/spacetime/diagram.js", ...Object.keys(SHARED).filter((file) => file.startsWith("view/run/"))],
];
const MODULES = ["instructor/site/lite/*.js", "view/panels/live.js"];
const UNUSED = { ignoreRestSiblings: true }; // In `({ id, ...rest }) => rest`, the name is there to omit a property.

// A script can rely only on the files that are in all of its bundles.
function settingsOf(script) {
  const bundles = BUNDLES.filter((bundle) => bundle.includes(script));
  const others = bundles[0].filter((file) => file !== script && bundles.every((bundle) => bundle.includes(file)));
  const names = others.flatMap((file) => SHARED[file] ?? []);
  return {
    files: [`labsupport/${script}`],
    languageOptions: { globals: Object.fromEntries(names.map((name) => [name, "readonly"])) },
    rules: { "no-unused-vars": ["error", { ...UNUSED, varsIgnorePattern: `^(${SHARED[script]?.join("|") ?? ""})$` }] },
  };
}

export default [
  js.configs.recommended,
  { rules: { "no-unused-vars": ["error", UNUSED] } },
  { files: ["**/*.js"], languageOptions: { sourceType: "script", globals: globals.browser } },
  { files: MODULES.map((file) => `labsupport/${file}`), languageOptions: { sourceType: "module" } },
  ...[...new Set(BUNDLES.flat())].filter((file) => file.endsWith(".js")).map(settingsOf),
];
