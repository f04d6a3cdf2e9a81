// Traffic: the last minutes of all clusters. A few clusters are cards; of many, there is a list and
// the card of the selected one.

import { spark } from './chart.js';
import { card, conditionOf, withoutBackends } from './cluster.js';
import { el, keyed, mark, say } from './dom.js';
import { explanation } from './explain.js';
import { count, millis, plural, rate, share, windowName } from './format.js';
import { changeList, failureList } from './lately.js';
import { longTable } from './rows.js';
import { covered, failedOf, latencyOf, overdueOf, problemsOf, state, totals } from './state.js';

const FEW = 6; // clusters that are shown as cards

function figure(label) {
  const value = el('b', null, '–');
  const note = el('small');
  return { node: el('div', { class: 'figure' }, el('span', null, label), value, note), value, note };
}

export function traffic() {
  const all = { rate: figure('requests per second'), errors: figure('failed requests'), slow: figure('slowest cluster, p99'), backends: figure('usable backends now'), open: figure('active requests now') };
  const covers = el('h1', { class: 'window' });
  const cards = el('div', { class: 'cards' });
  const many = clusterList();
  const dialog = explanation();
  const failures = failureList(dialog.open);
  const changes = changeList();
  const board = el('div', { class: 'board' }, failures.node, el('div', { class: 'clusters-part' }, cards, many.node), changes.node);
  const node = el('section', { 'aria-label': 'Traffic' }, covers, el('div', { class: 'figures' }, ...Object.values(all).map((one) => one.node)), board, dialog.node);

  function update(snapshot) {
    const { status } = snapshot;
    const window = windowName(covered());
    say(covers, window[0].toUpperCase() + window.slice(1));
    figures(all, status);
    const clusters = [...status.clusters, ...unrouted()].map(summary).toSorted((a, b) => a.rank - b.rank);
    const few = clusters.length <= FEW;
    cards.hidden = !few;
    many.node.hidden = few;
    mark(board, 'data-long', !few);
    keyed(cards, few ? clusters : [], (one) => one.name, card);
    many.update(few ? [] : clusters);
    failures.update();
    changes.update(snapshot);
  }
  return { node, update };
}

function figures(all, status) {
  const names = ['', ...status.clusters.map((one) => one.name)];
  const sum = totals(names);
  say(all.rate.value, rate(sum.rate));
  say(all.rate.note, plural(sum.requests, 'request', 'requests'));
  say(all.errors.value, share(failedOf(sum), sum.requests));
  mark(all.errors.node, 'data-state', failedOf(sum) ? 'bad' : null);
  say(all.errors.note, failedOf(sum) ? `${count(sum.failed)} with a server error, ${count(sum.unanswered)} without a response` : 'got a 5xx, or no response');
  const slowest = names.map((name) => ({ name, ...latencyOf(name) })).reduce((a, b) => (b.p99 > a.p99 ? b : a));
  say(all.slow.value, millis(slowest.p99));
  say(all.slow.note, slowest.p99 ? `${slowest.name || 'no cluster'}, p50 ${millis(slowest.p50)}` : 'no requests');
  const usable = status.clusters.reduce((sum, one) => sum + one.usable, 0);
  const total = status.clusters.reduce((sum, one) => sum + one.total, 0);
  say(all.backends.value, `${count(usable)} / ${count(total)}`);
  mark(all.backends.node, 'data-state', usable < total ? 'warn' : null);
  say(all.backends.note, status.clusters.length === 1 ? 'in 1 cluster' : `in ${count(status.clusters.length)} clusters`);
  say(all.open.value, count(status.active));
  const waiting = names.map(overdueOf).filter(Boolean);
  const requestsOf = (groups) => groups.reduce((n, one) => n + one.requests, 0);
  const held = status.injected_waits ?? [];
  mark(all.open.node, 'data-state', waiting.some((one) => one.state === 'bad') ? 'bad' : waiting.length ? 'warn' : null);
  say(all.open.note, [waiting.length && `${count(requestsOf(waiting))} overdue`, held.length && `${count(requestsOf(held))} held on purpose`,
    plural(status.clients, 'client connection', 'client connections')].filter(Boolean).join(', '));
}

// unrouted returns an entry for the requests without a cluster, if there were any.
const unrouted = () => (totals(['']).requests ? [{ name: '', backends: [], usable: 0, total: 0 }] : []);

// summary adds the failed requests to a cluster, and a rank that is lowest for the one with the worst
// problem.
function summary(cluster) {
  const seconds = state.series.get(cluster.name) ?? [];
  const { name, usable, total } = cluster;
  const errors = seconds.reduce((sum, one) => sum + failedOf(one), 0);
  return { ...cluster, seconds, errors, rank: conditionOf(cluster) === 'bad' ? 0 : problemsOf(name).length ? 1 : usable < total ? 2 : errors > 0 ? 3 : 4 };
}

// clusterList creates the list of clusters, with a filter, and the card of the selected one.
function clusterList() {
  const words = el('input', { type: 'search', class: 'filter', placeholder: 'cluster, backend …', 'aria-label': 'filter clusters' });
  const onlyTrouble = el('input', { type: 'checkbox' });
  const found = el('span', { class: 'muted', role: 'status' });
  const table = el('table', { class: 'clusters', role: 'grid', 'aria-label': 'clusters, those with problems first' },
    el('thead', null, el('tr', null, el('th', { scope: 'col' }, 'cluster'), el('th', { scope: 'col' }, 'backends'), el('th', { scope: 'col', class: 'wide' }, 'requests over time'),
      el('th', { scope: 'col', class: 'n' }, 'req/s'), el('th', { scope: 'col', class: 'n' }, 'failed requests'), el('th', { scope: 'col', class: 'n wide' }, 'p99'))));
  let chosen = null; // name of the cluster that the user has selected
  const list = longTable({ table, keyOf: (one) => one.name, make: (one) => clusterRow(one, choose), class: 'scroll tall' });
  const none = el('p', { class: 'muted empty' }, 'No cluster matches.');
  const detail = el('div', { class: 'detail' });
  const node = el('div', { class: 'many', hidden: true },
    el('div', { class: 'tools' }, words, el('label', null, onlyTrouble, ' only problems'), found),
    el('div', { class: 'halves' }, el('div', { class: 'card flush' }, list.scroll, none), detail));

  let clusters = [];
  words.addEventListener('input', show);
  onlyTrouble.addEventListener('change', show);

  function choose(name) {
    chosen = name;
    show();
    detail.scrollIntoView({ block: 'nearest' });
  }

  function show() {
    const wanted = words.value.toLowerCase().split(/\s+/).filter(Boolean);
    const shown = clusters.filter((one) => (!onlyTrouble.checked || one.rank < 4) && matches(one, wanted));
    const selected = shown.find((one) => one.name === chosen) ?? shown[0];
    say(found, `${shown.length === clusters.length ? '' : `${count(shown.length)} of `}${plural(clusters.length, 'cluster', 'clusters')}, ${count(clusters.filter((one) => one.rank < 4).length)} with problems`);
    none.hidden = shown.length > 0;
    list.scroll.hidden = shown.length === 0;
    list.update(shown.map((one) => ({ ...one, selected: one === selected })));
    keyed(detail, selected ? [selected] : [], (one) => one.name, card);
  }

  return {
    node,
    update(next) {
      clusters = next;
      show();
    },
  };
}

function matches(cluster, words) {
  if (words.length === 0) return true;
  const text = [cluster.name, ...cluster.backends.map((one) => `${one.name} ${one.address} ${one.state}`)].join(' ').toLowerCase();
  return words.every((word) => text.includes(word));
}

function clusterRow(cluster, choose) {
  const { name } = cluster;
  const button = el('button', { type: 'button', class: 'row', tabindex: '-1', title: name }, name || 'no cluster');
  const usable = el('span', { class: 'pill' });
  const line = spark();
  const cells = { rate: el('td', { class: 'n' }), errors: el('td', { class: 'n' }), p99: el('td', { class: 'n wide' }) };
  const node = el('tr', { 'data-name': name, onclick: () => choose(name) }, el('th', { scope: 'row' }, button), el('td', null, usable), el('td', { class: 'wide' }, line.node), ...Object.values(cells));

  function update(now) {
    const sum = totals([name]);
    mark(node, 'aria-selected', String(now.selected));
    mark(button, 'aria-pressed', String(now.selected));
    say(usable, !name ? '–' : now.total === 0 ? withoutBackends(now) : `${count(now.usable)} / ${count(now.total)}`);
    mark(usable, 'data-state', conditionOf(now));
    line.update(now.seconds.map((one) => one.requests));
    say(cells.rate, rate(sum.rate));
    say(cells.errors, count(now.errors));
    mark(cells.errors, 'data-state', now.errors ? 'bad' : null);
    say(cells.p99, millis(latencyOf(name).p99));
  }
  return { node, update };
}
