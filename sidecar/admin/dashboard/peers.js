// Peers: the other sidecars, grouped by service, and how their versions differ from this one.

import { el, keyed, mark, say } from './dom.js';
import { count, plural, since, spellOut } from './format.js';

const columns = [['alive', 'uptime'], ['version', 'version'], ['script', 'script'], ['files', 'script in files'], ['config', 'configuration'], ['fronts', 'app']];
const mono = new Set(['script', 'config', 'fronts']);

export function peers() {
  const none = el('p', { class: 'notice', hidden: true }, 'There are no peers, because the configuration has no gossip section.');
  const facts = el('p', { class: 'muted facts' });
  const rows = el('tbody');
  const table = el('div', { class: 'card flush' }, el('div', { class: 'scroll tall' }, el('table', { class: 'peers' },
    el('thead', null, el('tr', null, el('th', { scope: 'col' }, 'sidecar'), ...columns.map(([, title]) => el('th', { scope: 'col' }, title)))), rows)));
  const node = el('section', { 'aria-label': 'Peers' }, none, facts, table);

  function update({ peers: all, services, at }) {
    none.hidden = all.enabled;
    table.hidden = facts.hidden = !all.enabled;
    if (!all.enabled) return;
    const rejected = Object.entries(all.rejected).filter(([, n]) => n > 0);
    const adrift = all.peers.filter((one) => one.drift.length > 0).length;
    const troubled = [all.self, ...all.peers].filter((one) => one.files && weightOf(one.files) === 'bad').length;
    say(facts, [
      all.peers.length === 1 ? '1 peer' : `${count(all.peers.length)} peers`,
      adrift ? `${count(adrift)} with other versions` : all.peers.length && !services.self ? 'all with the same versions' : '',
      troubled ? `${plural(troubled, 'sidecar has', 'sidecars have')} a problem with the files` : '',
      all.score ? `unreliable connection to peers (${all.score} of 8)` : 'reliable connection to peers',
      all.only_tcp ? `${count(all.only_tcp)} pings succeeded only over TCP: UDP is blocked` : '',
      ...rejected.map(([reason, n]) => `${count(n)} messages rejected (${reason})`),
    ].filter(Boolean).join(', ') + '.');
    const lines = grouped([{ ...all.self, self: true }, ...all.peers], services.services);
    keyed(rows, lines, (one) => one.id, (one) => (one.heading ? headingRow(one) : peerRow(one)));
    for (const row of rows.keyed.values()) row.age?.(Date.parse(at));
  }
  return { node, update };
}

// grouped returns the sidecars below a heading for each service; without services, as they are.
function grouped(sidecars, services) {
  if (services.length === 0) return sidecars;
  const lines = services.flatMap((service) => [
    { id: `service ${service.name}`, heading: service.name, ...readiness(service) },
    ...service.replicas.map((replica) => ({ ...(sidecars.find((one) => announces(one, service, replica)) ?? lost(service, replica)), replica })),
  ]);
  const others = sidecars.filter((one) => !one.service);
  return others.length ? [...lines, { id: 'no service', heading: 'without a service', text: plural(others.length, 'sidecar', 'sidecars') }, ...others] : lines;
}

const announces = (sidecar, service, replica) => sidecar.service?.name === service.name && sidecar.service.address === replica.address && sidecar.name === replica.name && sidecar.since === replica.since;

// lost stands for a replica that only this sidecar's checks still know.
const lost = (service, { address }) => ({ id: `${service.name} ${address}`, name: 'unknown', address, script: '–', config: '–', drift: [] });

function readiness({ called, ready, replicas }) {
  const serving = replicas.filter((one) => one.state !== 'caller').length;
  if (serving === 0) return called ? { text: 'no replica', state: 'bad' } : { text: 'only calls' };
  return { text: `${count(ready)} of ${count(serving)} ready`, state: ready === serving ? 'ok' : ready ? 'warn' : 'bad' };
}

function headingRow({ heading }) {
  const pill = el('span', { class: 'pill' });
  return {
    node: el('tr', { 'data-service': heading }, el('th', { scope: 'rowgroup', colspan: columns.length + 1 }, heading, ' ', pill)),
    update({ text, state }) {
      say(pill, text);
      mark(pill, 'data-state', state);
    },
  };
}

// weightOf returns the colour for the state of a sidecar's files.
function weightOf({ state, config_refused: configRefused }) {
  if (configRefused) return 'bad';
  if (state === 'active') return 'ok';
  return state === 'on probation' || state === 'waiting' ? 'warn' : 'bad';
}

// showFiles says what has become of the script in a sidecar's files. A sidecar without a script reports none.
function showFiles(cell, files) {
  mark(cell, 'class', files ? 'pill' : null);
  mark(cell, 'data-state', files ? weightOf(files) : null);
  say(cell, files ? `${files.version} ${files.state}${files.config_refused ? ', configuration refused' : ''}`.trim() : '–');
}

function peerRow(peer) {
  const name = el('span', { class: 'name' });
  const note = el('small', { class: 'muted' });
  const state = el('span', { class: 'pill', hidden: true });
  const cells = {};
  for (const [part] of columns) cells[part] = el('span', { class: mono.has(part) ? 'mono' : null });
  const node = el('tr', { 'data-peer': peer.name }, el('th', { scope: 'row' }, name, ' ', state, note), ...columns.map(([part, title]) => el('td', { 'data-label': title }, cells[part])));
  let since_ = peer.since;
  return {
    node,
    age: (now) => say(cells.alive, since(since_, now)),
    update(one) {
      since_ = one.since;
      say(name, one.name);
      say(note, [one.self && 'this sidecar', one.replica?.address ?? one.address, spellOut(one.replica?.reason)].filter(Boolean).join(', '));
      const word = one.replica?.state ?? (one.draining ? 'draining' : 'ready');
      state.hidden = word === 'ready' || word === 'caller';
      say(state, word);
      mark(state, 'data-state', word === 'down' ? 'bad' : 'warn');
      say(cells.version, one.version || '–');
      say(cells.script, one.script || 'built-in');
      showFiles(cells.files, one.files);
      say(cells.config, one.config);
      say(cells.fronts, one.fronts || '–');
      for (const part of ['version', 'script', 'config']) {
        const drifts = one.drift.includes(part);
        mark(cells[part], 'data-drift', drifts || null);
        mark(cells[part], 'title', drifts ? 'differs from this sidecar\'s' : null);
      }
    },
  };
}
