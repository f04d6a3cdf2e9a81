// Overrides: temporary decisions that precede the script, and a form that adds one.

import { isLetIn, post, remove } from './api.js';
import { el, keyed, say } from './dom.js';
import { span } from './format.js';
import { state } from './state.js';

function requestsOf({ method = '', path = '', host, cluster, headers, query, json, form }) {
  const fields = Object.entries({ header: headers, query, json, form }).flatMap(([part, values]) => Object.keys(values ?? {}).map((name) => `${part} ${name}`));
  const words = [`${method} ${path}`.trim(), host && `host ${host}`, cluster && `cluster ${cluster}`, ...fields];
  return words.filter(Boolean).join(', ') || 'every request';
}

// overrideList lists the active overrides in node, which is hidden while there are none. It returns
// a function that updates the list.
export function overrideList(node) {
  const rows = el('ul', { class: 'plain' });
  const refused = el('p', { class: 'bad', role: 'alert' });
  node.append(rows, refused);

  function row({ id }) {
    const text = el('span');
    const end = el('button', { type: 'button', 'aria-label': `end override ${id}`, async onclick() {
      end.disabled = true;
      try {
        await remove(`/overrides/${id}`);
        say(refused, '');
      } catch (error) {
        say(refused, error.message);
        end.disabled = false;
      }
    } }, 'End');
    return {
      node: el('li', null, text, end),
      update(one) {
        const left = Math.max(0, (new Date(one.until) - new Date(state.snapshot.at)) / 1000);
        say(text, `${one.name}: ${one.effect} for ${requestsOf(one.match)}; ends in ${span(left)}`);
        end.hidden = !isLetIn();
      },
    };
  }

  return ({ status }) => {
    const all = status.overrides ?? [];
    node.hidden = all.length === 0;
    keyed(rows, all, (one) => one.id, row);
  };
}

const effects = [
  ...[503, 500, 429, 404, 401].map((status) => [`respond ${status}`, { respond: { status } }]),
  ['delay 2 s', { fault: { delay: '2s' } }], ['reset the connection', { fault: { reset: true } }], ['never respond', { fault: { hang: true } }],
];

const tcpEffects = [['delay 2 s', { fault: { delay: '2s' } }], ['reset', { fault: { reset: true } }], ['hang', { fault: { hang: true } }]];

// overrideForm creates a form that adds an override for requests like the given one. For a TCP
// connection, it applies to those of the cluster.
export function overrideForm({ method, path, cluster, tcp }) {
  if (!state.snapshot?.may_override) {
    return el('p', { class: 'muted' }, 'Overrides are off: add ', el('code', null, 'admin: { overrides: true }'), ' to the configuration.');
  }
  const [offered, one, many] = tcp ? [tcpEffects, 'one connection', 'connections'] : [effects, 'the next request', 'requests'];
  const effect = el('select', { 'aria-label': 'effect' }, ...offered.map(([text], i) => el('option', { value: i }, text)));
  const times = el('select', { 'aria-label': `number of ${many}` },
    ...[[1, one], [10, tcp ? '10 connections' : 'the next 10 requests'], [0, `all ${many} for 10 minutes`]].map(([value, text]) => el('option', { value }, text)));
  const told = el('span', { class: 'muted', role: 'status' });
  const form = el('form', { class: 'tools' }, effect, 'for', times, el('button', null, 'Add override'), told);
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    try {
      const match = tcp ? { cluster } : { method, path, ...(cluster && { cluster }) };
      const added = await post('/overrides', { match, times: Number(times.value), ...offered[effect.value][1] });
      say(told, `${added.name}: ${added.effect} for ${requestsOf(added.match)}`);
    } catch (error) {
      say(told, error.message);
    }
  });
  return form;
}
