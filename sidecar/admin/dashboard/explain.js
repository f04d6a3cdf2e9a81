// A dialog that explains a request, and the others with its id.

import { get } from './api.js';
import { el, say } from './dom.js';
import { clock, endOf, millis, plural, spellOut, statusOf } from './format.js';
import { overrideForm } from './overrides.js';

const part = (name, ...content) => el('div', null, el('h3', null, name), ...content);
const list = (rows) => el('dl', null, ...rows.filter(([, value]) => value !== '' && value != null).flatMap(([name, value]) => [el('dt', null, name), el('dd', null, String(value))]));

// effects returns a row for everything that a decision sets besides its cluster and its rule.
function effects({ forward = {}, respond = {}, other = [] }) {
  const edit = (key, { name, values }) => [key, values ? `${name}: ${values.join(', ')}` : `without ${name}`];
  return [
    ['respond', respond.status], ...(respond.headers ?? []).map((field) => ['respond.headers', field.join(': ')]), ['respond.body', respond.body],
    ...Object.entries(forward).flatMap(([key, value]) => (Array.isArray(value) ? value.map((one) => edit(key, one)) : [[key, value]])),
    ...other,
  ];
}

function decision(e) {
  return part('Decision', list([['cluster', e.cluster ?? '–'], ['rule', e.rule], ['override', e.override], ['on', e.on], ...effects(e),
    ['position', e.place], ['outcome', e.outcome], ['script', e.version], ['error', e.error]]));
}

function attempts({ attempts: all, tcp }) {
  const success = tcp ? 'accepted' : 'responded';
  return part('Attempts', el('ol', null, ...all.map((a) => el('li', null, `${a.backend} ${a.failure ? `failed: ${spellOut(a.failure)}` : success}`,
    el('span', { class: 'muted' }, tcp && !a.failure ? '' : ` after ${millis(a.after_ms)}`)))));
}

function outcome(e, x) {
  const end = x.end && endOf(x.end);
  return part('Outcome', list([['status', statusOf({ status: x.status ?? 0, end: x.end, tcp: x.tcp }).text], ['duration', millis(x.ms)], ['ended', end], ['reason', x.detail], ['mirror', x.mirror], ['id', e.id], ['started', e.at && clock(e.at)]]));
}

function backends(all) {
  return part('Backends at that time', el('ul', { class: 'plain' }, ...all.map((b) => el('li', null, el('i', { class: 'dot', 'data-state': b.state }), el('b', null, b.address), ` ${b.state}`, el('small', { class: 'muted' }, spellOut(b.why))))));
}

function parts(e) {
  const x = e.exchange;
  return [
    el('p', { class: 'lead' }, e.then),
    decision(e),
    e.read?.length && part('What the script read', list(e.read.map((r) => [r.what, r.absent ? 'absent' : `${r.value}${r.hidden ? ' (a hash)' : ''}`]))),
    e.saw?.some((c) => c.load) && part('Load of the clusters', list(e.saw.map((c) => [c.cluster, c.load]))),
    x?.attempts?.length && attempts(x),
    x && outcome(e, x),
    e.backends?.length && backends(e.backends),
  ].filter(Boolean);
}

// selected returns the explanation of the request that the user has chosen, or undefined if it is no longer
// recorded. A sample of a failure has no serial number, but the time of its end.
function selected(all, { serial, method, path, at }) {
  if (serial) return all.find((e) => e.exchange?.serial === serial);
  const distance = (e) => Math.abs(Date.parse(e.at) + e.exchange.ms - Date.parse(at));
  return all.filter((e) => e.exchange && e.request === `${method} ${path}`).toSorted((a, b) => distance(a) - distance(b))[0];
}

function others(all, omitted = 0) {
  const one = (e) => el('details', null, el('summary', null, `${clock(e.at)} `, el('b', null, e.request), ` ${e.then}`), el('div', { class: 'explained' }, ...parts(e)));
  const node = part(`${plural(all.length + omitted, 'other request has', 'other requests have')} this id${omitted ? `; these are the last ${all.length}` : ''}`, ...all.map(one));
  node.className = 'others';
  return node;
}

// trail shows the hops of a request at the sidecars of all services.
function trail({ hops, hops_omitted: omitted, unanswered = [] }) {
  const row = (hop) => {
    const status = hop.waiting ? { text: 'waiting', state: 'warn' } : statusOf({ ...hop, failed_despite_status: hop.failed });
    return el('tr', { 'data-deepest': hop.deepest },
      el('th', { scope: 'row' }, '\u2003'.repeat(Math.min(hop.depth, 16)) + hop.service),
      ...[hop.replica, hop.cluster ?? '–', hop.rule ?? '–', millis(hop.ms)].map((text) => el('td', null, text)),
      el('td', { 'data-state': status.state }, [status.text, hop.grpc, hop.error].filter(Boolean).join(', '), ' ',
        hop.deepest ? el('span', { class: 'pill', 'data-state': 'bad' }, 'deepest failure') : null));
  };
  const notes = new Set([
    ...hops.filter((hop) => hop.gap).map((hop) => `The trail ends at ${hop.service} (${hop.replica}): ${hop.gap}`),
    ...(omitted ? [`${plural(omitted, 'more hop is', 'more hops are')} left out`] : []),
    ...unanswered.map((peer) => `No answer from ${peer.service} (${peer.replica}, ${peer.address}): ${peer.reason}`),
  ]);
  const head = el('tr', null, ...['service', 'replica', 'to', 'rule', 'duration', 'status'].map((title) => el('th', { scope: 'col' }, title)));
  return part('Hops', el('div', { class: 'scroll' }, el('table', { class: 'hops' }, el('thead', null, head), el('tbody', null, ...hops.map(row)))),
    ...[...notes].map((note) => el('p', { class: 'muted' }, `${note}.`)));
}

// explanation creates the dialog. open(request) shows what is recorded about a request.
export function explanation() {
  const title = el('h2', { class: 'mono' });
  const body = el('div', { class: 'explained' });
  const dialog = el('dialog', { 'aria-label': 'explanation of a request' },
    el('header', null, title, el('button', { type: 'button', class: 'close', 'aria-label': 'close', onclick: () => dialog.close() }, '×')), body);
  dialog.addEventListener('click', (event) => event.target === dialog && dialog.close());

  async function open(one) {
    say(title, `${one.method} ${one.path}`);
    body.replaceChildren(el('p', { class: 'muted' }, 'loading …'));
    dialog.showModal();
    let e;
    try {
      e = await get(`/explain?id=${encodeURIComponent(one.id)}`);
    } catch (refused) {
      body.replaceChildren(el('p', { class: 'notice' }, refused.message));
      return;
    }
    const all = [e, ...(e.further ?? [])].filter((local) => local.at).toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at));
    const chosen = selected(all, one);
    const rest = all.filter((other) => other !== chosen);
    body.replaceChildren(
      ...(e.hops ? [trail(e)] : []),
      ...(chosen ? parts(chosen) : [el('p', { class: 'notice' }, 'The result of this request is no longer recorded.')]),
      ...(rest.length ? [others(rest, e.omitted)] : []),
      part(one.tcp ? `Override connections to ${one.cluster}` : 'Override requests like this one', overrideForm(one)),
    );
  }
  return { node: dialog, open };
}
