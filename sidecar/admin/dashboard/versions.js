// The versions of the script: the active one with its decisions, and those that can return.

import { isLetIn, post } from './api.js';
import { el, keyed, mark, say } from './dom.js';
import { count, share, since } from './format.js';

const good = new Set(['ok', 'responded', 'respond', 'default']);

function bar(name) {
  const value = el('span', { class: 'n' });
  const fill = el('i', { 'data-state': good.has(name) ? 'ok' : 'bad' });
  const node = el('div', { class: 'meter', 'data-outcome': name }, el('span', null, name), value, el('div', null, fill));
  return {
    node,
    set(n, sum) {
      say(value, `${count(n)}, ${share(n, sum)}`);
      fill.style.width = `${(100 * n) / sum}%`;
    },
  };
}

// activeVersion creates the card of the active version.
export function activeVersion() {
  const facts = el('dl', { class: 'facts' });
  const probation = el('p', { class: 'notice', hidden: true });
  const outcomes = el('div', { class: 'bars' });
  const unasked = el('p', { class: 'muted' }, 'No decisions yet.');
  const back = rollback();
  const node = el('article', { class: 'card' }, el('header', null, el('h2', null, 'Active version')), facts, probation, back.node, el('h3', null, 'Decisions of this version'), unasked, outcomes);
  return {
    node,
    update(now, at) {
      const rows = [['file', now.file], ['version', now.version], ['since', now.since ? `${since(now.since, at)} ago` : '–'], ['previous', now.previous || 'none']];
      if (now.versions?.[0]?.last_error) rows.push(['last error', now.versions[0].last_error]);
      keyed(facts, rows.flatMap(([name, value]) => [{ key: name, tag: 'dt', text: name }, { key: `${name} is`, tag: 'dd', text: value }]), (one) => one.key, (one) => {
        const line = el(one.tag, { 'data-fact': one.tag === 'dd' ? one.key.replace(' is', '') : null });
        return { node: line, update: ({ text }) => say(line, text) };
      });
      probation.hidden = !now.on_probation;
      const fallback = now.fallback ? `version ${now.fallback}` : 'no other version';
      say(probation, now.on_probation ? `On probation: if it fails, ${fallback} decides.` : '');
      back.update(now);
      const all = Object.entries(now.decisions).sort((a, b) => b[1] - a[1]);
      const sum = all.reduce((total, [, n]) => total + n, 0);
      unasked.hidden = sum > 0;
      keyed(outcomes, sum ? all.filter(([, n]) => n > 0) : [], ([name]) => name, ([name]) => bar(name));
      for (const [name, n] of all) outcomes.keyed.get(name)?.set(n, sum);
    },
  };
}

const CONFIRM = 5000; // milliseconds in which a second click confirms the first one

// rollback creates a button that activates the previous version, after a second click.
function rollback() {
  let version = '';
  let asked = null;
  const told = el('span', { class: 'bad', role: 'alert' });
  const button = el('button', { type: 'button', onclick: click });
  const node = el('div', { class: 'tools rollback' }, button, el('span', { class: 'muted' }, 'This affects only this sidecar.'), told);

  function show() {
    say(button, asked ? `Yes, roll back to ${version}` : `Roll back to ${version}`);
    mark(button, 'data-state', asked && 'bad');
  }

  function forget() {
    clearTimeout(asked);
    asked = null;
    show();
  }

  async function click() {
    if (!asked) {
      asked = setTimeout(forget, CONFIRM);
      return show();
    }
    const to = version;
    forget();
    try {
      await post(`/rollback?version=${encodeURIComponent(to)}`);
      say(told, '');
    } catch (refused) {
      say(told, refused.message);
    }
  }
  return {
    node,
    update(now) {
      node.hidden = !now.previous || !isLetIn();
      if (asked && now.previous !== version) forget();
      version = now.previous;
      show();
    },
  };
}
