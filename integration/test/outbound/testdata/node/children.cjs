// Starts Node in all the ways that give it other NODE_OPTIONS. Each child prints what it has got.
const { execFileSync, execSync, fork, spawn, spawnSync } = require('node:child_process');
const { once } = require('node:events');
const { text } = require('node:stream/consumers');
const { SHARE_ENV, Worker } = require('node:worker_threads');

const NODE_OPTIONS = '--require ./own.cjs';
const env = { ...process.env, NODE_OPTIONS };

/** @type {Record<string, () => unknown>} */
const starts = {
  'as cross-env does': () => text(spawn('./suite', { env }).stdout),
  'execPath': () => execFileSync(process.execPath, ['suite'], { env }),
  'fork': () => text(fork('suite', { env, silent: true }).stdout),
  'shell': () => execSync(`NODE_OPTIONS='${NODE_OPTIONS}' ./suite`),
  'no other variable': () => spawnSync(process.execPath, ['suite'], { env: { NODE_OPTIONS } }).stdout,
  'script, own variables': () => execFileSync('suite', { env: { NODE_OPTIONS, PATH: `${process.env.PATH}:.` } }),
  'shell, own variables': () => text(spawn('node suite', { env: { NODE_OPTIONS }, shell: true }).stdout),
  'undefined variables': () => execSync('./suite', { env: { ...env, https_proxy: undefined, HTTPS_PROXY: undefined } }),
  'env file': () => execFileSync(process.execPath, ['--env-file', 'test.env', 'suite']),
  'worker': () => text(new Worker('./suite', { env: { NODE_OPTIONS }, stdout: true }).stdout),
  'worker with arguments': () => {
    process.env.NODE_OPTIONS = NODE_OPTIONS;
    return text(new Worker('./suite', { execArgv: [], stdout: true }).stdout);
  },
  'worker with shared variables': () => text(new Worker("require('./own.cjs'); require('./suite')", { eval: true, env: SHARE_ENV, stdout: true }).stdout),
  'curl in a shell': () => execSync(`curl -sS https://children.node.example/`, { env: {} }),
  'messages': async () => {
    const child = spawn('sh', ['-c', `NODE_OPTIONS= exec node -e 'process.once("message", (m) => process.send(m))'`], { stdio: [0, 1, 2, 'ipc'] });
    child.send('arrive');
    return (await once(child, 'message'))[0];
  },
  'another program': () => execFileSync('/usr/bin/curl', ['-sS', 'https://children.node.example/'], { env: { ONLY: 'this' } }),
  'visible': () => execFileSync(process.execPath, ['-p', 'Object.keys(process.env).filter((name) => /^(https?|all|grpc|npm_config)_proxy$/i.test(name)).join()'], {
    env: { ALL_PROXY: 'socks5://own.example', npm_execpath: 'npm', npm_config_proxy: 'http://own.example' },
  }),
  'default, as from dotenv': () => execFileSync(process.execPath, ['-p', 'JSON.stringify(process.env.HTTPS_PROXY ??= "http://own.example")']),
  'own proxy': () => execFileSync(process.execPath, ['-p', 'process.env.HTTPS_PROXY'], { env: { HTTPS_PROXY: 'http://own.example:3128' } }),
};

(async () => {
  for (const [name, start] of Object.entries(starts)) console.log(`${name}: ${String(await start()).trim()}`);
})();
