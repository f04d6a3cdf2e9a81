// The dashboard: several views of the same stream of snapshots.

import { enterByLink } from './api.js';
import { el, mark, say } from './dom.js';
import { plural, span } from './format.js';
import { health } from './health.js';
import { refreshFailures } from './lately.js';
import { afterSignIn, letIn } from './letin.js';
import { liveData } from './live.js';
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

function receive(snapshot, first) {
  take(snapshot, first);
  tell(state.snapshot);
  if (lacksFailures()) refreshFailures().then(() => tell(state.snapshot));
  else if (state.snapshot.traffic.last % 2 === 0 || !state.failures) refreshFailures();
}

// lockedOut asks for the token if even read requests need it.
function lockedOut() {
  const form = letIn('This listener can be reached from other hosts, so you need to sign in.', () => location.reload());
  $('main').replaceChildren(form);
}

function onKey(event) {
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
}

async function start() {
  const listen = liveData({ badge: $('live'), notice: $('refused'), onSnapshot: receive, onSignedOut: lockedOut });
  const refused = await enterByLink();
  show();
  if (refused) $('main').before(el('p', { class: 'notice', role: 'alert' }, refused[0].toUpperCase() + refused.slice(1)));
  listen();
  document.addEventListener('visibilitychange', listen);
  afterSignIn(listen); // the snapshots then have the lines that errors quote
  addEventListener('keydown', onKey);
  addEventListener('hashchange', () => {
    // A view that opened before the sign-in has ended would keep asking for one.
    if (location.hash.startsWith('#in=')) enterByLink().then(() => location.reload());
    else show();
  });
}

// refusePrefix is for a page that a proxy serves below a path. Its requests, with the token, would go to the site at /.
function refusePrefix() {
  history.replaceState(null, '', location.pathname); // without the code of a link
  $('views').remove();
  $('live').remove();
  $('main').replaceChildren(el('p', { class: 'notice bad', role: 'alert' },
    `The dashboard cannot be served below the path prefix ${location.pathname}, because other pages of ${location.host} could then act as you. `,
    'Give it a host name of its own in your reverse proxy.'));
}

if (location.pathname === '/') start();
else refusePrefix();
