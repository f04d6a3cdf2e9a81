// This part gives the module and the sidecar's variables to child processes and workers. A shell replaces
// NODE_OPTIONS out of its sight, so children also get the shim `node` first on their PATH.
'use strict';

const children = require('child_process');
const fs = require('fs');
const paths = require('path');
const threads = require('worker_threads');
const { noteProxyVariable } = require('./bypass.cjs');
const { variablesOfFiles } = require('./envfile.cjs');
const { reportMissing } = require('./internals.cjs');
const { inheritedProxies, withVariables } = require('./variables.cjs');

/**
 * @typedef {object} Child
 * @property {string} program
 * @property {string[]} args
 * @property {string} [cwd]
 */

const shimFolder = `${__filename}.bin`;
const requireOption = /--require=(?:"((?:[^"\\]|\\.)*)"|(\S+))/g;

exports.followChildren = followChildren;
exports.nodeOptions = nodeOptions;

function followChildren() {
  followProcesses();
  followSynchronousProcesses();
  followWorkers();
  reportIgnoredFile();
}

function followProcesses() {
  const calls = 'the calls of child processes other than Node';
  const { spawn } = children.ChildProcess.prototype; // every asynchronous function ends here
  if (!spawn) return reportMissing('ChildProcess.prototype.spawn', calls);
  children.ChildProcess.prototype.spawn = function follow(/** @type {SpawnOptions} */ options) {
    if (!options || !Array.isArray(options.envPairs)) {
      reportMissing('the option envPairs of ChildProcess.prototype.spawn', calls);
      return spawn.call(this, options);
    }
    const given = Object.fromEntries(options.envPairs.map((pair) => pair.split(/=(.*)/s)));
    const env = environmentOf({ program: options.file, args: options.args || [], cwd: options.cwd }, given);
    return spawn.call(this, { ...options, envPairs: Object.entries(env).map((pair) => pair.join('=')) });
  };
}

function followSynchronousProcesses() {
  for (const name of /** @type {const} */ (['spawnSync', 'execSync', 'execFileSync'])) {
    children[name] = new Proxy(children[name], {
      apply(run, self, [program, ...rest]) {
        const args = rest.find(Array.isArray) || [];
        const options = rest.find((a) => a && typeof a === 'object' && a !== args) || {};
        const command = name === 'execSync' || options.shell ? { program: 'sh', args: [program, ...args] } : { program: String(program), args };
        const changed = { ...options, env: environmentOf({ ...command, cwd: options.cwd }, options.env || process.env) };
        return run.apply(self, name === 'execSync' ? [program, changed] : [program, args, changed]);
      },
    });
  }
}

/** Covers the workers that read NODE_OPTIONS again: those with an environment or arguments of their own. */
function followWorkers() {
  threads.Worker = new Proxy(threads.Worker, {
    construct(Worker, [file, options], subclass) {
      const given = options && (options.env || options.execArgv && process.env);
      const changed = given && typeof given === 'object' ? { ...options, env: environmentOf({ program: 'node', args: [] }, given) } : options;
      return Reflect.construct(Worker, [file, changed], subclass);
    },
  });
}

/** Warns if this process has started without the shim, and the variable has hidden the options of --env-file. */
function reportIgnoredFile() {
  const ignored = threads.isMainThread && variablesOfFiles({ args: process.execArgv }).NODE_OPTIONS;
  if (!ignored || !process.env.NODE_OPTIONS || withoutSidecars(process.env.NODE_OPTIONS)) return;
  warn(`outrider: Node ignores NODE_OPTIONS=${ignored} from --env-file, because the sidecar has set that variable; put these options on the command line`);
}

/**
 * Returns the environment for a child.
 * @param {Child} child
 * @param {Environment} given
 */
function environmentOf(child, given) {
  const env = withVariables(given);
  env.NODE_OPTIONS = nodeOptions(String(env.NODE_OPTIONS || ''), child);
  if (!isNode(child)) inheritedProxies(env).forEach(noteProxyVariable); // only Node reports its connections itself
  if (env.PATH && needsShim(child)) env.PATH = withShim(String(env.PATH), child);
  return env;
}

/**
 * Reports whether a child may start programs without having loaded the module, as `node --run` does.
 * @param {Child} child
 */
function needsShim(child) {
  return !isNode(child) || child.args.some((arg) => /^--run(?:=|$)/.test(arg));
}

/** @param {Child} child */
function isNode({ program }) {
  return program === process.execPath || /^node(?:js|\.exe)?$/.test(paths.basename(String(program)));
}

/**
 * Returns NODE_OPTIONS for a child: the module, and the options that it would have without the sidecar.
 * @param {string} given
 * @param {Child} child
 */
function nodeOptions(given, child) {
  const all = isNode(child) && !withoutSidecars(given) ? `${given} ${variablesOfFiles(child).NODE_OPTIONS || ''}`.trim() : given;
  if (without(all, isThisModule) !== all.trim()) return all;
  return `--require="${__filename.replace(/["\\]/g, '\\$&')}" ${all}`.trim();
}

/** @param {string} options */
function withoutSidecars(options) {
  return without(options, (path) => isThisModule(path) || isExecutable(`${path}.bin/node`));
}

/**
 * Removes --require for some modules.
 * @param {string} options
 * @param {(path: string) => boolean} selects
 */
function without(options, selects) {
  return options.replace(requireOption, (option, quoted, plain) => (selects(plain || quoted.replace(/\\(.)/g, '$1')) ? '' : option)).trim();
}

/** @param {string} path */
function isThisModule(path) {
  return attempt(() => fs.realpathSync(path)) === __filename;
}

/**
 * Puts the shim first on a PATH that leads to Node.
 * @param {string} path
 * @param {Child} child
 */
function withShim(path, { program, args }) {
  const folders = path.split(':').filter((folder) => folder !== shimFolder);
  if (!shimFolder.includes(':') && isExecutable(`${shimFolder}/node`) && isExecutable('/bin/sh')) {
    return folders.some((folder) => isExecutable(paths.resolve(folder, 'node'))) ? [shimFolder, ...folders].join(':') : path;
  }
  if (/\bNODE_OPTIONS=(?!.*\$\{?NODE_OPTIONS)/.test([program, ...args].join(' '))) {
    warn(`outrider: a command replaces NODE_OPTIONS, so its calls bypass the sidecar, because ${shimFolder}/node cannot be executed; write NODE_OPTIONS="$NODE_OPTIONS ..."`);
  }
  return path;
}

/** @param {string} path */
function isExecutable(path) {
  return Boolean(attempt(() => fs.existsSync(path) && fs.accessSync(path, fs.constants.X_OK) === undefined));
}

/**
 * Returns the result of an operation on files, or undefined if it fails.
 * @template T
 * @param {() => T} operation
 */
function attempt(operation) {
  try {
    return operation();
  } catch (_) {
    return undefined;
  }
}
