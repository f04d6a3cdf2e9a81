// This part reads the files that --env-file names. Node skips their entries for variables that the sidecar has set.
'use strict';

const fs = require('fs');
const paths = require('path');

const entry = /^[ \t]*(?:export[ \t]+)?(\w+)[ \t]*=[ \t]*(?:"([^"]*)"|'([^']*)'|`([^`]*)`|([^#\r\n]*))/gm;

exports.variablesOfFiles = variablesOfFiles;

/**
 * Returns the last value of each variable in the files that the arguments of Node name.
 * @param {{ args: string[], cwd?: string }} command
 */
function variablesOfFiles({ args, cwd }) {
  /** @type {Environment} */
  const variables = {};
  for (let i = 0; i < args.length && args[i] !== '--'; i++) {
    const flag = /^--env-file(?:-if-exists)?(?:=(.*))?$/s.exec(args[i]);
    if (!flag) continue;
    for (const [, name, ...value] of read(cwd, flag[1] || args[i + 1]).matchAll(entry)) variables[name] = value.join('').trim();
  }
  return variables;
}

/**
 * Returns the text of a regular file, or else ''. It leaves a pipe alone, because that can be read only once.
 * @param {string | undefined} folder
 * @param {string} name
 */
function read(folder, name) {
  try {
    const path = paths.resolve(folder || '', name);
    return fs.statSync(path).isFile() ? fs.readFileSync(path, 'utf8') : '';
  } catch (_) {
    return ''; // Node reports it
  }
}
