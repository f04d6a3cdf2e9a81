// What a draft of the script would do: errors, requests that would fail or move, and how to
// activate it.

import { el } from './dom.js';
import { count, plural } from './format.js';
import { state } from './state.js';

const samplesOf = (samples) => el('ul', { class: 'plain mono samples' }, ...samples.map((one) => el('li', null, one)));

// report returns the parts of the report on a draft. go leads to a position in the editor, and next
// is the way to activate the draft, or null.
export function report(verdict, remarks, go, next) {
  const lead = verdict.ok ? `Valid: it would become version ${verdict.version}${verdict.tests ? `, and passes ${plural(verdict.tests, 'test', 'tests')}` : ''}.` : 'Invalid: it would be rejected.';
  return [
    el('p', { class: 'lead', 'data-state': verdict.ok ? 'ok' : 'bad' }, lead),
    el('ul', { class: 'plain remarks' }, ...remarks.map((one) => el('li', { 'data-state': one.state },
      one.line > 0 ? el('button', { type: 'button', class: 'place', 'aria-label': `go to line ${one.line}, column ${one.column}`, onclick: () => go(one.line, one.column) }, `${one.line}:${one.column}`) : null, ' ', one.message))),
    ...(verdict.version ? [failures(verdict), moves(verdict)] : []),
    ...(next ? [next] : []),
  ];
}

function failures({ failing, broken, compared, failures: all }) {
  if (!compared) return null;
  if (!failing) return el('p', null, `None of ${plural(compared, 'recorded request', 'recorded requests')} would fail.`);
  const today = broken === failing ? (failing === 1 ? ' It does not fail with the active version.' : ' None of them fails with the active version.') : broken ? ` ${count(failing - broken)} of them fail with the active version, too.` : ' All of them fail with the active version, too.';
  return el('div', { class: 'moved fails' }, el('p', null, el('b', { class: broken ? 'bad' : null }, `${count(failing)} of ${plural(compared, 'recorded request', 'recorded requests')} would fail.`), today),
    ...all.map((one) => el('div', null, el('p', null, el('b', null, count(one.requests)), ` with: ${one.reason}`), samplesOf(one.samples))));
}

function moves(verdict) {
  if (!verdict.compared) return el('p', { class: 'muted' }, 'There are no recorded requests to compare with.');
  const of = plural(verdict.compared, 'recorded request', 'recorded requests');
  const unknown = verdict.unknown ? el('p', { class: 'muted' }, `The result for ${count(verdict.unknown)} is unknown, because the data that this version reads was not recorded.`) : null;
  if (!verdict.moved) return el('div', { class: 'moved' }, el('p', null, `None of ${of} would move.`), ...(unknown ? [unknown] : []));
  const clusters = new Set(state.snapshot.status.clusters.map((one) => one.name));
  const elsewhere = verdict.moves.filter(({ to }) => clusters.has(to) || to.startsWith('respond ')); // the others fail, which is said above
  return el('div', { class: 'moved' },
    ...elsewhere.map((one) => el('div', null, el('p', null, el('b', null, count(one.requests)), ` of ${of} would move from `, el('b', null, one.from), ' to ', el('b', null, one.to)), samplesOf(one.samples))), ...(unknown ? [unknown] : []));
}

// commandFor returns a shell command that writes a text to a file.
export function commandFor(file, text) {
  let end = 'END';
  while (text.split('\n').includes(end)) end += '_';
  return `cat > '${file.replaceAll("'", "'\\''")}' <<'${end}'\n${text}${text.endsWith('\n') ? '' : '\n'}${end}\n`;
}
