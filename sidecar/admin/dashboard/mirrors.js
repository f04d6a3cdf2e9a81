// Comparisons with real requests: the shadow script, and the clusters that get copies of requests.
// Both are hidden unless they are used.

import { el, keyed, mark, say } from './dom.js';
import { clock, count, plural, share } from './format.js';

const headOf = (titles) => el('thead', null, el('tr', null, ...titles.map((one) => el('th', { scope: 'col' }, one))));

// shadowTable shows where the shadow script would send requests.
export function shadowTable() {
  const told = el('p');
  const rows = el('tbody');
  const table = el('div', { class: 'scroll' }, el('table', { class: 'moves' }, headOf(['from', 'to', 'requests', 'examples']), rows));
  const node = el('article', { class: 'card', id: 'shadow' }, el('header', null, el('h2', null, 'Shadow')), told, table);
  return {
    node,
    update(shadow) {
      node.hidden = !shadow;
      if (!shadow) return;
      table.hidden = shadow.moves.length === 0;
      const moved = shadow.moves.reduce((sum, one) => sum + one.requests, 0);
      mark(told, 'class', shadow.fault ? 'bad' : null);
      say(told, shadow.fault ? `${shadow.file} cannot be loaded: ${shadow.fault}`
        : `${shadow.file}, version ${shadow.version}, was evaluated for ${plural(shadow.asked, 'request', 'requests')}: it would move ${moved ? `${count(moved)} (${share(moved, shadow.asked)})` : 'none'}${shadow.failed ? ` and failed on ${count(shadow.failed)}` : ''}.${shadow.objection ? ` A reload would refuse it: ${shadow.objection}` : ''}`);
      keyed(rows, shadow.moves, (one) => `${one.from} > ${one.to}`, (one) => row([one.from, one.to]));
    },
  };
}

function row(titles) {
  const n = el('td', { class: 'n' });
  const samples = el('td', { class: 'mono' });
  return {
    node: el('tr', null, ...titles.map((one) => el('td', null, one)), n, samples),
    update(now) {
      say(n, count(now.requests));
      say(samples, now.samples.join('  '));
    },
  };
}

// mirrorList shows how the responses of mirrors differ from those that the clients got.
export function mirrorList() {
  const all = el('div', { class: 'side' });
  const node = el('article', { class: 'card', id: 'mirrors' }, el('header', null, el('h2', null, 'Mirrors')), all);
  return {
    node,
    update(mirrors) {
      node.hidden = !mirrors?.length;
      keyed(all, mirrors ?? [], (one) => one.cluster, mirror);
    },
  };
}

const statusesOf = (difference) => [difference.grpc ?? difference.status, difference.mirrored_grpc ?? (difference.mirrored || 'none')];

// sumOf lists the counts that are not 0, each with its words.
const sumOf = (parts) => parts.filter(([n]) => n > 0).map(([n, what]) => `${count(n)} ${what}`).join(', ');

function mirror({ cluster }) {
  const told = el('p');
  const rows = el('tbody');
  const table = el('div', { class: 'scroll' }, el('table', { class: 'moves' }, headOf(['status', 'mirrored', 'requests', 'examples']), rows));
  const bodies = bodyDifferences();
  return {
    node: el('div', null, el('h3', null, cluster), told, table, bodies.node),
    update(now) {
      say(told, `Since the start: ${sumOf([[now.same, 'with the same status'], [now.different, 'with another status'], [now.failed, 'with no response'], [now.dropped, 'not sent because the mirror is slow or memory is low'], [now.skipped, 'not sent because the body was too large or no other backend was available'], [now.unanswered, 'not sent because the request itself got no response']])}.`);
      table.hidden = now.differences.length === 0;
      keyed(rows, now.differences, (one) => statusesOf(one).join(' '), (one) => row(statusesOf(one)));
      bodies.update(now.bodies);
    },
  };
}

// bodyDifferences shows in which fields the responses with the same status differ.
function bodyDifferences() {
  const told = el('p');
  const list = el('ul', { class: 'fields' });
  const node = el('div', null, told, list);
  return {
    node,
    update(now) {
      const sum = sumOf([[now.same, 'the same'], [now.different, 'different'], [now.not_compared, 'not compared'], [now.status_only, 'compared only by status']]);
      node.hidden = !sum;
      mark(told, 'class', now.different ? 'bad' : null);
      say(told, `Bodies since ${clock(now.since)}: ${sum}.${now.more ? ' There are more differences than these.' : ''}`);
      keyed(list, now.differences.map((one, place) => ({ ...one, place })), (one) => one.place, bodyDifference);
    },
  };
}

function bodyDifference() {
  const field = el('b', { class: 'mono' });
  const text = el('span');
  const examples = el('div', { class: 'mono' });
  return {
    node: el('li', null, field, text, examples),
    update(now) {
      say(field, now.field || 'the body');
      say(text, `: ${now.text}; ${count(now.requests)} of ${count(now.of)}${now.rule ? ` with rule ${now.rule}` : ''}`);
      say(examples, [now.example, ...now.samples].filter(Boolean).join('\n'));
    },
  };
}
