// The dashboard: several views of the same stream of snapshots.

import { enterByLink, refusal } from './api.js';
import { el, mark, say } from './dom.js';
import { plural, span } from './format.js';
import { health } from './health.js';
import { refreshFailures } from './lately.js';
import { letIn } from './letin.js';
import { overrideList } from './overrides.js';
import { peers } from './peers.js';
import { problemList } from './problems.js';
import { requests } from './requests.js';
import { script } from './script.js';
import { lacksFailures, state, take } from './state.js';
import { hideTip } from './tip.js';
import { traffic } from './traffic.js';

const makers = { traffic, health, requests, script, peers };
const names = Object.keys(makers);
const views = {};
let current = null;
let alarm = ''; // the worst problem, for the title

const $ = (id) => document.getElementById(id);

function setTitle() {
  const title = `${alarm}${current[0].toUpperCase()}${current.slice(1)} · ${state.snapshot?.status.name ?? 'Outrider'}`;
  if (document.title !== title) document.title = title;
}

// show opens the view that the address names, such as #requests?status=failed.
function show() {
  const [wanted, query] = location.hash.slice(1).split('?');
  const name = names.includes(wanted) ? wanted : names[0];
  const parameters = new URLSearchParams(query);
  if (current === name) {
    if (parameters.size) views[name].enter?.(parameters);
    return;
  }
  views[current]?.leave?.();
  hideTip();
  current = name;
  views[name] ??= makers[name]();
  $('main').replaceChildren(views[name].node);
  for (const link of $('views').children) mark(link, 'aria-current', link.hash === `#${name}` ? 'page' : null);
  mark(document.body, 'data-view', name);
  setTitle();
  if (state.snapshot) views[name].update(state.snapshot);
  views[name].enter?.(parameters);
}

const showOverrides = overrideList($('overrides'));
const showProblems = problemList($('problems'));

function tell(snapshot) {
  const { status } = snapshot;
  say($('name'), status.name);
  $('ready').hidden = status.ready;
  say($('ready'), 'not ready');
  mark($('ready'), 'data-state', 'warn');
  say($('about'), `${status.name}, version ${status.version || 'unknown'}, up for ${span(status.uptime_seconds)}`);
  const warnings = status.script?.warnings?.length ?? 0;
  $('warned').hidden = warnings === 0;
  say($('warned'), warnings);
  mark($('warned'), 'title', plural(warnings, 'warning', 'warnings'));
  alarm = showProblems(snapshot);
  setTitle();
  showOverrides(snapshot);
  views[current]?.update(snapshot);
}

function live(how, words) {
  mark($('live'), 'data-state', how);
  say($('live').lastChild, words);
}

let stream = null;

// listen receives snapshots while the page is visible. A hidden page holds no connection, because
// browsers allow only six to one address.
function listen() {
  stream?.close();
  stream = null;
  if (document.hidden) return live('paused', 'paused');
  const events = new EventSource('/events');
  stream = events;
  let fresh = true;
  events.onopen = () => { fresh = true; };
  events.onmessage = ({ data }) => {
    take(JSON.parse(data), fresh);
    fresh = false;
    live('live', 'live');
    $('refused').hidden = true;
    tell(state.snapshot);
    if (lacksFailures()) refreshFailures().then(() => tell(state.snapshot));
    else if (state.snapshot.traffic.last % 2 === 0 || !state.failures) refreshFailures();
  };
  events.onerror = async () => {
    live('lost', 'reconnecting');
    if (events.readyState !== EventSource.CLOSED) return;
    const refused = await refusal('/events');
    if (refused?.status === 401) return lockedOut();
    if (refused) live('lost', 'no data');
    $('refused').hidden = !refused;
    say($('refused'), refused && `This page is not receiving data: ${refused.message}. It retries every few seconds.`);
    setTimeout(() => stream === events && listen(), 2000);
  };
}

// lockedOut asks for the token if even read requests need it.
function lockedOut() {
  stream = null;
  live('lost', 'signed out');
  const form = letIn('This listener can be reached from other hosts, so you need to sign in.', () => location.reload());
  $('main').replaceChildren(form);
}

document.addEventListener('visibilitychange', listen);

addEventListener('keydown', (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === 'Escape') return hideTip();
  if (event.target.matches('input, textarea, select') || document.querySelector('dialog[open]')) return;
  const name = names[Number(event.key) - 1];
  if (name) location.hash = name;
  if (event.key === '/') {
    const field = $('main').querySelector('.filter');
    if (field) {
      event.preventDefault();
      field.focus();
    }
  }
});

const refused = await enterByLink();
show();
if (refused) $('main').before(el('p', { class: 'notice', role: 'alert' }, refused[0].toUpperCase() + refused.slice(1)));
listen();

// A view that opened before the sign-in has ended would keep asking for one.
addEventListener('hashchange', () => {
  if (location.hash.startsWith('#in=')) enterByLink().then(() => location.reload());
  else show();
});
