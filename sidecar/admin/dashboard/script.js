// Script: the active version with its decisions, comparisons with other versions, and an editor for
// the next one.

import { get, isLetIn, post } from './api.js';
import { el, keyed, mark, say } from './dom.js';
import { editor } from './editor.js';
import { plural } from './format.js';
import { letIn } from './letin.js';
import { mirrorList, shadowTable } from './mirrors.js';
import { commandFor, report } from './verdict.js';
import { activeVersion } from './versions.js';

export function script() {
  const active = activeVersion();
  const warnings = warningList();
  const shadow = shadowTable();
  const mirrors = mirrorList();
  const builtin = el('p', { class: 'notice', hidden: true }, 'The built-in rule is active: paths below /one/ go to cluster one, all others to two. Set script.file to use a script.');
  const side = el('div', { class: 'side' }, active.node, shadow.node, mirrors.node);
  const bench = workbench();
  const closed = letIn('The script may contain internal details, so you need to sign in.', bench.open);
  const layout = el('div', { class: 'halves' }, el('div', null, closed, bench.node), side);
  const node = el('section', { 'aria-label': 'Script' }, builtin, warnings.node, layout);
  bench.onopen = () => { closed.hidden = isLetIn(); };

  return {
    node,
    enter: bench.open,
    update({ status, at, edit }) {
      const now = status.script;
      builtin.hidden = now !== null;
      layout.hidden = now === null;
      if (!now) return;
      bench.follow(edit);
      warnings.update(now);
      active.update(now, Date.parse(at));
      shadow.update(now.shadow);
      mirrors.update(now.mirrors);
    },
  };
}

function warningList() {
  const title = el('b');
  const rows = el('ul', { class: 'plain' });
  const node = el('div', { class: 'notice', id: 'warnings', hidden: true }, title, rows);
  return {
    node,
    update({ version, warnings = [] }) {
      node.hidden = warnings.length === 0;
      say(title, `The active version ${version} has ${plural(warnings.length, 'warning', 'warnings')}.`);
      keyed(rows, warnings, (one) => one, (one) => ({ node: el('li', null, one) }));
    },
  };
}

function workbench() {
  const title = el('h2', { class: 'mono' }, 'route.js');
  const changed = el('span', { class: 'pill', 'data-state': 'warn', hidden: true }, 'edited');
  const newer = el('p', { class: 'notice', hidden: true }, 'The file has changed since you started editing. ');
  newer.append(el('button', { type: 'button', onclick: () => open(true) }, 'Open the current file'));
  const edit = editor({ label: 'the routing script', onchange: edited, onsubmit: tryIt });
  const tried = el('button', { type: 'button', class: 'primary', onclick: tryIt, title: 'Ctrl+Enter' }, 'Validate');
  const copy = el('button', { type: 'button', onclick: () => copyOut(edit.text) }, 'Copy');
  const reset = el('button', { type: 'button', onclick: () => open(true), disabled: true }, 'Discard changes');
  const save = el('button', { type: 'button', onclick: saveIt, disabled: true, hidden: true }, 'Save and activate');
  const told = el('span', { class: 'muted', role: 'status' });
  const result = el('div', { class: 'report', 'aria-live': 'polite' });
  const node = el('article', { class: 'card bench', hidden: true }, el('header', null, title, changed), newer, edit.node,
    el('div', { class: 'tools' }, tried, copy, reset, save, told), result);

  const bench = { node, open, follow, onopen() {} };
  let was = null; // response to GET /script
  let comparing = false;
  let mayEdit = false;
  let busy = false;

  // Neither a second mistake nor a new comment changes the status, so follow keeps comparing the file.
  async function follow(editable) {
    mayEdit = editable;
    save.hidden = !editable;
    if (!was || busy || comparing || !isLetIn()) return;
    const before = was;
    comparing = true;
    const file = await read().catch(() => null);
    comparing = false;
    if (!file || busy || was !== before) return; // the next snapshot tries again
    compare(file);
  }

  // compare shows a file that has changed, unless that would overwrite a draft.
  function compare(file) {
    if (file.base === was.base && file.name === was.name) newer.hidden = true;
    else if (edit.text === was.text || edit.text === file.text) show(file);
    else newer.hidden = false;
  }

  // read returns the file with the line ends of a text area, so that others do not count as an edit.
  async function read() {
    const file = await get('/script');
    return { ...file, text: file.text.replace(/\r\n?/g, '\n') };
  }

  function show(file) {
    was = file;
    say(title, file.name || 'route.js');
    edit.text = file.text;
    newer.hidden = true;
    edited();
  }

  async function open(again) {
    bench.onopen();
    node.hidden = !isLetIn();
    if (!isLetIn() || (was && again !== true)) return;
    try {
      show(await read());
    } catch (refused) {
      say(told, refused.message);
      bench.onopen();
      node.hidden = !isLetIn();
    }
  }

  // allowSaving makes saving the main action, or validating, which has to come first. Saving is no
  // recommendation if requests would fail.
  function allowSaving(valid, broken) {
    save.disabled = !valid;
    save.classList.toggle('primary', valid && !broken);
    mark(save, 'data-state', valid && broken ? 'bad' : null);
    tried.classList.toggle('primary', !valid);
  }

  function edited() {
    const same = edit.text === was?.text;
    changed.hidden = same;
    reset.disabled = same;
    allowSaving(false);
    say(told, '');
    result.replaceChildren();
  }

  // during runs an operation, unless another one is still running.
  async function during(what, doing) {
    if (busy) return;
    busy = true;
    say(told, what);
    try {
      await doing();
    } catch (refused) {
      say(told, refused.message);
      bench.onopen(); // we may not be let in any more
    }
    busy = false;
  }

  function tryIt() {
    return during('validating …', async () => {
      const text = edit.text;
      const verdict = await post('/script/validate', { text });
      if (edit.text !== text) return say(told, 'The text has changed in the meantime.');
      say(told, '');
      const remarks = [...verdict.faults.map((one) => ({ ...one, state: 'bad' })), ...verdict.warnings.map((one) => ({ ...one, state: 'warn' }))];
      edit.remarks = remarks.filter((one) => one.line > 0 && (!one.file || one.file === was.name || one.file.endsWith(`/${was.name}`)));
      const ready = verdict.ok && text !== was.text;
      result.replaceChildren(...report(verdict, remarks, edit.go, ready && !mayEdit ? byCommand(text) : null).filter(Boolean));
      allowSaving(ready && mayEdit, verdict.broken > 0);
    });
  }

  // byCommand explains how to activate a draft that this page may not save.
  function byCommand(text) {
    const file = was.files.find((one) => one.endsWith(`/${was.name}`)) ?? was.script.file;
    return el('div', { class: 'notice next' }, el('p', null, 'To activate it, run a command that writes it to ', el('code', null, file), ', on the host or in the container of the sidecar. It becomes active within a second.'),
      el('div', { class: 'tools' }, el('button', { type: 'button', class: 'primary', onclick: () => copyOut(commandFor(file, text)) }, 'Copy the command')),
      el('p', { class: 'muted' }, 'With ', el('code', null, 'admin: { edit: true }'), ' in the configuration, this page can save it.'));
  }

  async function copyOut(text) {
    try {
      await navigator.clipboard.writeText(text);
      say(told, 'copied');
    } catch {
      edit.node.querySelector('textarea').select();
      say(told, 'The browser does not allow copying. The script is selected: press Ctrl+C.');
    }
  }

  function saveIt() {
    return during('saving …', async () => {
      const text = edit.text;
      await post('/script', { text, base: was.base });
      const file = await read();
      if (edit.text === text) show(file);
      else if (file.text === text) was = file; // the user has typed on
      say(told, 'saved and activated');
    });
  }
  return bench;
}
