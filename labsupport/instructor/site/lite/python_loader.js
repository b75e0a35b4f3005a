// Load Pyodide in the kernel's worker, and fail if a part of it could not be downloaded. guide.js reports the failure.
//
// Pyodide itself only logs such an error. Without its WebAssembly module it then waits forever, and without a package
// it starts incomplete.
import { loadPyodide as load } from "./pyodide.original.mjs";

export async function loadPyodide(options = {}) {
  const { instantiateStreaming } = WebAssembly;
  const failure = new Promise((_, reject) => {
    WebAssembly.instantiateStreaming = (...parameters) => {
      const instance = instantiateStreaming(...parameters);
      instance.catch(reject);
      return instance;
    };
  });
  const pyodide = await Promise.race([load(options), failure]);
  WebAssembly.instantiateStreaming = instantiateStreaming;
  const wanted = (options.packages ?? []).flatMap((name) => [name, ...pyodide.lockfile.packages[name].depends]);
  const missing = wanted.filter((name) => !(name in pyodide.loadedPackages));
  if (missing.length) throw new Error(`These packages could not be loaded: ${missing.join(", ")}`);
  return pyodide;
}
