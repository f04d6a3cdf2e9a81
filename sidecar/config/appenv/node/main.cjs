// Outrider preloads this module to send the calls of Node's HTTP clients through the sidecar.
// To turn it off, write `outbound: { runtimes: false }` in the sidecar's configuration.
//
// It changes no request, and sets no agent or dispatcher. It hides the proxy variables, so that every client
// connects as it would without a proxy, and turns that connection into a CONNECT tunnel. It avoids recent
// syntax, because an error here would stop every program.
'use strict';

const fs = require('fs');
const net = require('net');
const { followChildren, nodeOptions } = require('./children.cjs');

const installed = Symbol.for('outrider.proxy'); // a nested sidecar preloads a second copy
if (isProgram) { // the shim asks: MODULE -- OPTIONS ARGUMENT...
  fs.writeSync(1, nodeOptions(process.argv[3], { program: 'node', args: process.argv.slice(4) }));
} else if (!(installed in net) && !process.versions.deno && !process.versions.bun) { // those follow the variables themselves
  Object.defineProperty(net, installed, { value: true });
  require('./variables.cjs').hideVariables();
  require('./clients.cjs').watchClients();
  require('./connect.cjs').redirectConnections();
  require('./bypass.cjs').watchSessions();
  followChildren();
}
