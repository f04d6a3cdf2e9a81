// Health: the state of every backend, as each sidecar reports it.

import { el, keyed, mark, say } from './dom.js';
import { count, span, spellOut } from './format.js';
import { longTable } from './rows.js';
import { worstFirst } from './state.js';
import { tipFor } from './tip.js';

const FEW = 12; // up to this many backends keep the order of the configuration

const glyphs = { up: '●', suspect: '▲', down: '✕', trial: '◐', draining: '↓', pending: '○', silent: '·' };

export function health() {
  const words = el('input', { type: 'search', placeholder: 'filter backends', 'aria-label': 'filter backends', class: 'filter' });
  const onlyTrouble = el('input', { type: 'checkbox' });
  const total = el('span', { class: 'muted', role: 'status' });
  const silence = el('p', { class: 'notice', hidden: true });
  const head = el('tr');
  const table = el('table', { class: 'matrix', role: 'grid', 'aria-label': 'state of each backend as reported by each sidecar' }, el('thead', null, head));
  const list = longTable({ table, keyOf: (one) => `${one.cluster} ${one.address}`, make: (one) => row(one, () => columns), class: 'scroll tall' });
  const none = el('p', { class: 'muted empty', hidden: true });
  const whys = el('ul', { class: 'plain whys' });
  const reasons = el('article', { class: 'card', 'aria-label': 'reasons' }, el('header', null, el('h2', null, 'Reasons')), whys);
  const node = el('section', { 'aria-label': 'Health' },
    el('div', { class: 'tools' }, words, el('label', null, onlyTrouble, ' only problems'), total,
      el('span', { class: 'key muted' }, ...['up', 'suspect', 'down', 'trial', 'draining', 'pending', 'silent'].map((one) =>
        el('span', null, el('i', { class: 'glyph', 'data-state': one }, glyphs[one]), ` ${one === 'silent' ? 'no claim' : one}`)))),
    silence, el('div', { class: 'matrix-part' }, el('div', { class: 'card flush fit' }, list.scroll, none), reasons));

  let last = null;
  let columns = [];
  const again = () => last && update(last);
  words.addEventListener('input', again);
  onlyTrouble.addEventListener('change', again);

  function update(snapshot) {
    last = snapshot;
    const { self, peers, backends, silence: why } = snapshot.health;
    silence.hidden = !why;
    say(silence, why && `This sidecar currently sends no claims to its peers: ${why}`);
    columns = [{ key: 'verdict', name: 'verdict' }, { key: 'own', name: `${self} (this sidecar)` }, ...peers.map((name) => ({ key: `peer ${name}`, peer: name, name }))];
    keyed(head, [{ key: 'backend', name: 'backend' }, ...columns], (one) => one.key, (one) => {
      const cell = el('th', { scope: 'col' }, el('span', { title: one.name }, one.name));
      return { node: cell };
    });
    const wanted = words.value.toLowerCase().split(/\s+/).filter(Boolean);
    const shown = backends.filter((one) => (!onlyTrouble.checked || isTroubled(one)) &&
      wanted.every((word) => `${one.cluster} ${one.name} ${one.address} ${one.state}`.toLowerCase().includes(word)));
    say(total, shown.length === backends.length ? `${count(backends.length)} backends` : `${count(shown.length)} of ${count(backends.length)} backends`);
    none.hidden = shown.length > 0;
    say(none, backends.length ? 'No backend matches.' : 'There are no backends.');
    list.scroll.hidden = shown.length === 0;
    list.update(shown.length <= FEW ? shown : worstFirst(shown));
    const troubled = worstFirst(shown.filter(isTroubled)).slice(0, FEW);
    reasons.hidden = troubled.length === 0;
    keyed(whys, troubled, (one) => `${one.cluster} ${one.address}`, reason);
  }
  return { node, update };
}

const isTroubled = (backend) => backend.state !== 'up' || !backend.own.well || backend.claims.length > 0;

// reason says in full why a backend is in its state, and who disagrees.
function reason() {
  const glyph = el('i', { class: 'glyph', 'aria-hidden': 'true' });
  const lines = el('div');
  return {
    node: el('li', null, glyph, lines),
    update(now) {
      say(glyph, glyphs[now.state]);
      mark(glyph, 'data-state', now.state);
      const columns = [{ key: 'own' }, ...now.claims.map(({ peer }) => ({ peer }))];
      const all = [`${now.cluster}: ${now.name} has been ${now.state} for ${span(now.for_seconds)}`, ...columns.map((one) => says(now, one).lines.filter(Boolean).join('; ')), ...remarks(now)];
      while (lines.childElementCount < all.length) lines.append(el('p'));
      while (lines.childElementCount > all.length) lines.lastChild.remove();
      all.forEach((line, i) => say(lines.children[i], line));
    },
  };
}

function remarks(backend) {
  return [backend.contested && 'Contested: a peer reports it as down, but this sidecar\'s check passes.', backend.claimed && 'This sidecar reports it to its peers as down.'].filter(Boolean);
}

function row(backend, columns) {
  const node = el('tr', { 'data-backend': backend.name }, el('th', { scope: 'row' },
    el('small', { class: 'muted' }, backend.cluster), el('span', { class: 'name', title: backend.address }, backend.name)));
  const cells = afterHead(node);
  return {
    node,
    update(now) {
      mark(node, 'data-state', now.state);
      keyed(cells, columns().map((column) => ({ column, now })), (one) => one.column.key, cell);
    },
  };
}

// afterHead lets keyed manage all cells of a row except its header.
const afterHead = (tr) => ({
  get firstChild() {
    return tr.firstChild.nextSibling;
  },
  insertBefore: (node, at) => tr.insertBefore(node, at),
});

function cell() {
  let lines = [];
  const button = el('button', { type: 'button', class: 'glyph', tabindex: '-1' });
  tipFor(button, () => lines);
  return {
    node: el('td', { role: 'gridcell' }, button),
    update({ column, now }) {
      const said = says(now, column);
      lines = said.lines;
      mark(button, 'data-state', said.state);
      mark(button, 'aria-label', `${now.name}, ${column.name}: ${said.word}`);
      say(button, glyphs[said.state]);
    },
  };
}

// says returns the state of a backend in the given column, and the reasons.
function says(backend, column) {
  if (column.key === 'verdict') {
    const lines = [`${backend.name} has been ${backend.state} for ${span(backend.for_seconds)}`, spellOut(backend.why), ...remarks(backend)];
    if (!backend.shared) lines.push('Its address is only valid on this host, so peers exchange no claims about it.');
    return { state: backend.state, word: backend.state, lines };
  }
  if (column.key === 'own') {
    const { own } = backend;
    const checked = own.checked_seconds_ago < 0 ? 'not checked yet' : `checked ${span(own.checked_seconds_ago)} ago`;
    const bad = `${own.bad > 1 ? `${own.bad} times ` : ''}${spellOut(own.reason)}`;
    return {
      state: own.well ? 'up' : own.bad > 1 || backend.state === 'down' ? 'down' : 'suspect', word: own.well ? 'healthy' : bad,
      lines: [own.well ? 'Healthy according to this sidecar' : `This sidecar: ${bad}`, own.well ? checked : `source: ${own.source}; ${checked}`,
        own.well && own.reason ? `last failure: ${spellOut(own.reason)}` : ''],
    };
  }
  const claim = backend.claims.find((one) => one.peer === column.peer);
  if (!claim) return { state: 'silent', word: 'no claim', lines: [`${column.peer} reports no problem.`] };
  return {
    state: claim.state, word: `reports ${claim.state}`,
    lines: [`${claim.peer} reports ${claim.state}`, `source: ${{ owner: 'the sidecar of this backend', traffic: 'requests' }[claim.kind] ?? `${claim.kind} check`}, ${span(claim.age_seconds)} ago`,
      backend.deaf_for_seconds > 0 ? `claims that it is down are ignored for ${span(backend.deaf_for_seconds)}, because this sidecar's check succeeded` : ''],
  };
}
