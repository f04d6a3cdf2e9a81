// Requests: a live list of finished requests.

import { isLetIn } from './api.js';
import { el, keyed, mark, say } from './dom.js';
import { explanation } from './explain.js';
import { clock, count, endOf, millis, plural, statusOf } from './format.js';
import { letIn } from './letin.js';
import { follow } from './stream.js';

const SHOWN = 200;

export function requests() {
  const words = el('input', { type: 'search', class: 'filter', placeholder: 'path, backend, rule, id …', 'aria-label': 'filter requests by words' });
  const cluster = el('select', { 'aria-label': 'cluster' }, el('option', { value: '' }, 'all clusters'));
  const status = el('select', { 'aria-label': 'status' }, ...[['', 'all status codes'], ['failed', 'failed'], ['2xx', '2xx'], ['3xx', '3xx'], ['4xx', '4xx'], ['5xx', '5xx'], ['000', 'no response']].map(([value, text]) => el('option', { value }, text)));
  const pause = el('button', { type: 'button', 'aria-pressed': 'false' }, 'Pause');
  const told = el('span', { class: 'muted', role: 'status' });
  const rows = el('tbody');
  const none = el('p', { class: 'muted empty' }, 'No recorded request matches. New ones appear here when they finish.');
  const table = el('table', { class: 'taps' }, el('thead', null, el('tr', null, ...['finished', 'request', 'status', 'target', 'rule', 'duration'].map((one) => el('th', { scope: 'col' }, one)))), rows);
  const list = el('div', { class: 'card flush' }, el('div', { class: 'scroll taller' }, table), none);
  const tools = el('div', { class: 'tools' }, words, cluster, status, pause, told);
  const closed = letIn('This view contains data from clients, so you need to sign in.', open);
  const detail = explanation();
  const node = el('section', { 'aria-label': 'Requests' }, closed, tools, list, detail.node);

  let close = () => {}; // ends the stream
  let kept = [];
  let missed = 0;
  let on = false;

  function show() {
    keyed(rows, kept, (one) => one.serial, (one) => tapRow(one, detail.open));
    none.hidden = kept.length > 0;
    say(told, [kept.length ? `${plural(kept.length, 'request', 'requests')}` : '', missed ? `${count(missed)} more not shown` : ''].filter(Boolean).join(', '));
  }

  function open() {
    close();
    closed.hidden = isLetIn();
    tools.hidden = list.hidden = !isLetIn();
    if (!on || !isLetIn()) return;
    kept = [];
    missed = 0;
    show();
    let fresh = true; // the list has nothing yet from this connection
    const receive = (news, first) => {
      fresh ||= first;
      say(none, news.off ? 'Nothing is recorded: script.record is 0.' : 'No recorded request matches. New ones appear here when they finish.');
      if (pause.getAttribute('aria-pressed') === 'true') return;
      kept = [...news.requests, ...(fresh ? [] : kept)].toSorted((a, b) => finished(b) - finished(a) || b.serial - a.serial).slice(0, SHOWN);
      missed = fresh ? 0 : missed + news.missed;
      fresh = false;
      show();
    };
    const filter = new URLSearchParams({ words: words.value, cluster: cluster.value, status: status.value });
    close = follow(`/tap?${filter}`, receive, () => isLetIn() || open());
  }

  // choose selects a cluster, also before the first snapshot has named them.
  function choose(name) {
    if (![...cluster.options].some((one) => one.value === name)) cluster.append(el('option', { value: name }, name));
    cluster.value = name;
  }

  let soon = null;
  words.addEventListener('input', () => {
    clearTimeout(soon);
    soon = setTimeout(open, 250);
  });
  cluster.addEventListener('change', open);
  status.addEventListener('change', open);
  pause.addEventListener('click', () => {
    const paused = pause.getAttribute('aria-pressed') !== 'true';
    mark(pause, 'aria-pressed', String(paused));
    say(pause, paused ? 'Resume' : 'Pause');
  });

  return {
    node,
    // enter starts the list. wanted can have values for the filters.
    enter(wanted) {
      on = true;
      if (wanted?.size) {
        words.value = wanted.get('words') ?? '';
        status.value = wanted.get('status') ?? '';
        choose(wanted.get('cluster') ?? '');
      }
      open();
    },
    leave() {
      on = false;
      close();
    },
    update(snapshot) {
      const names = snapshot.status.clusters.map((one) => one.name);
      const known = [...cluster.options].slice(1).map((one) => one.value);
      if (names.join() === known.join()) return;
      const chosen = cluster.value;
      cluster.replaceChildren(cluster.options[0], ...names.map((name) => el('option', { value: name }, name)));
      cluster.value = names.includes(chosen) ? chosen : '';
    },
  };
}

// finished returns when a request has ended. The list is in this order, and shows this time.
const finished = (one) => Date.parse(one.at) + one.ms;

function tapRow(one, open) {
  const target = one.backend ? [el('span', null, one.cluster), el('span', { class: 'muted' }, ` ${one.backend}`)] : [el('span', { class: 'muted' }, one.cluster ? `${one.cluster}, no backend` : 'answered by the sidecar')];
  const notes = [one.outcome, one.override, one.attempts > 1 ? `${one.attempts} attempts` : ''].filter(Boolean).join(', ');
  const { text, state } = statusOf(one);
  const reason = [one.reason, endOf(one.end)].filter(Boolean)[0];
  const button = el('button', { type: 'button', class: 'request', title: `explain ${one.method} ${one.path}`, onclick: () => open(one) },
    el('b', null, one.method), ` ${one.path}`);
  return {
    node: el('tr', null, el('td', { class: 'n muted' }, clock(finished(one))), el('td', { class: 'what' }, button, reason && el('small', { class: 'reason', 'data-state': state }, reason)),
      el('td', null, el('span', { class: 'pill', 'data-state': state }, text)),
      el('td', { class: 'where' }, ...target), el('td', { class: 'rule' }, one.rule, notes && el('small', { class: 'muted' }, notes)), el('td', { class: 'n took' }, millis(one.ms))),
  };
}
