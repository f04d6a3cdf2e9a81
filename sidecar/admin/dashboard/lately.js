// What has happened lately: failed requests by reason, and changes.

import { get, isLetIn, lookAgain } from './api.js';
import { el, keyed, mark, say } from './dom.js';
import { clock, count, spellOut, statusOf, windowName } from './format.js';
import { covered, state } from './state.js';

let off = ''; // why there are no failures

// refreshFailures gets the failures again. They contain data from clients, so that takes a session.
export async function refreshFailures() {
  if (!isLetIn()) {
    Object.assign(state, { failures: null, overdue: [] });
    return;
  }
  try {
    const { failures, overdue } = await get('/failures');
    Object.assign(state, { failures, overdue });
    off = '';
  } catch (refused) {
    Object.assign(state, { failures: null, overdue: [] });
    off = refused.status === 422 ? refused.message : '';
    if (refused.status === 401) lookAgain();
  }
}

// failureList shows the failed requests by reason. explain opens the explanation of one.
export function failureList(explain) {
  const none = el('p', { class: 'muted' });
  const rows = el('ul', { class: 'plain groups' });
  const node = el('article', { class: 'card failures', 'aria-label': 'recent failures' }, el('header', null, el('h2', null, 'Recent failures')), none, rows);
  return {
    node,
    update() {
      const all = state.failures ?? [];
      none.hidden = all.length > 0;
      mark(node, 'data-quiet', all.length === 0);
      say(none, state.failures ? `None in the ${windowName(covered())}.` : off || (isLetIn() ? 'loading …' : 'Failures contain data from clients, so you need to sign in: open the link that “outrider dashboard” prints.'));
      keyed(rows, all.slice(0, 12), (one) => `${one.cluster} ${one.status} ${one.first}`, (one) => failureRow(one, explain));
    },
  };
}

function failureRow(first, explain) {
  const status = el('span', { class: 'pill' });
  const where = el('b');
  const last = el('span', { class: 'muted' });
  const reason = el('p');
  const common = el('p', { class: 'common' });
  const samples = el('ul', { class: 'plain' });
  return {
    node: el('li', null, el('div', { class: 'line' }, status, where, last), reason, common, samples),
    update(now) {
      const { text, state: how } = statusOf(now);
      say(status, text);
      mark(status, 'data-state', how === 'ok' ? 'bad' : how); // a failure can have status 200
      say(where, `${count(now.requests)} × ${now.cluster || 'no cluster'}`);
      say(last, now.requests > 1 ? `${clock(now.first)} to ${clock(now.last)}` : clock(now.last));
      say(reason, now.reason + (now.backends.length ? ` (${now.backends.join(', ')})` : ''));
      common.hidden = now.common.length === 0;
      say(common, `All of them have ${now.common.map((one) => `${one.what}: ${one.value}`).join(', ')}`);
      keyed(samples, now.samples, (one) => `${one.method} ${one.path}`, (one) => {
        let latest = one;
        const button = el('button', { type: 'button', class: 'request', title: `explain ${one.method} ${one.path}`, onclick: () => explain(latest) }, el('b', null, one.method), ` ${one.path}`);
        return { node: el('li', null, button), update: (next) => { latest = next; } };
      });
    },
  };
}

// changeList shows the last changes of backends, script, configuration and app.
export function changeList() {
  const rows = el('ol', { class: 'plain log' });
  const node = el('article', { class: 'card changes', 'aria-label': 'recent changes' }, el('header', null, el('h2', null, 'Recent changes')), rows);
  return {
    node,
    update({ changes }) {
      const seen = new Map();
      const keyOf = (one) => {
        const key = `${one.at} ${one.cluster} ${one.text}`;
        seen.set(key, (seen.get(key) ?? 0) + 1);
        return `${key} ${seen.get(key)}`;
      };
      keyed(rows, changes.slice(0, 20).map((one) => ({ ...one, key: keyOf(one) })), (one) => one.key, (one) => ({
        node: el('li', { 'data-state': one.state }, el('time', { class: 'muted', datetime: one.at }, clock(one.at)), el('i', { class: 'dot', 'data-state': { ok: 'up', warn: 'suspect', bad: 'down' }[one.state] }),
          el('span', { class: one.text.includes('\n') ? 'mono lines' : null }, one.cluster && el('b', null, `${one.cluster} `), spellOut(one.text))),
      }));
    },
  };
}
