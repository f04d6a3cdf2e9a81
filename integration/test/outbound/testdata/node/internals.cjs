// Removes the undocumented part of Node that the variable MISSING names. It is preloaded before the sidecar's module.
const Module = require('node:module');

/** @type {Record<string, () => unknown>} */
const removals = {
  nothing() {},
  _http_common() {
    const load = Module.prototype.require;
    Module.prototype.require = function require(name) {
      return load.call(this, name === '_http_common' ? 'node:removed' : name);
    };
  },
  consume: () => delete require('_http_common').HTTPParser.prototype.consume,
  connect6: () => delete process.binding('tcp_wrap').TCP.prototype.connect6,
  createSocket: () => delete require('node:http').Agent.prototype.createSocket,
  spawn: () => delete require('node:child_process').ChildProcess.prototype.spawn,
};

removals[process.env.MISSING]();
