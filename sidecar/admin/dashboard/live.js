// Receives the snapshots, and says whether the figures on the page are current.

import { Refused } from './api.js';
import { el, mark, say } from './dom.js';
import { span } from './format.js';
import { follow } from './stream.js';

const STALE = 4; // the age of the figures, in seconds, from which the page no longer calls them live

// liveData returns a function that starts to receive snapshots, or stops while the page is hidden: browsers allow
// only six connections to one address. badge and notice are the elements that show the state.
export function liveData({ badge, notice, onSnapshot, onSignedOut }) {
  const cause = el('span');
  const age = el('span', { 'aria-live': 'off' }); // it changes every second
  notice.append(cause, age);

  let close = null;
  let watch = null;
  let silent = 0; // ticks since the last snapshot
  let taken = null; // when the sidecar took that snapshot, by the browser's clock
  let offset = 0; // of that clock from the sidecar's, as the quickest snapshot of this connection has shown it
  let refusal = '';

  function show(how, words, why = '') {
    mark(badge, 'data-state', how);
    say(badge.lastChild, words);
    say(cause, why);
    say(age, why && taken ? ` Its figures are ${span(secondsOld())} old.` : '');
    notice.hidden = !why;
  }

  const secondsOld = () => (Date.now() - taken) / 1000;

  const showNoData = () => show('lost', 'no data', `This page is not receiving data${refusal && `: ${refusal}`}. It keeps trying.`);

  // On a connection that is too slow for them, snapshots keep arriving, but each is older than the one before.
  function receive(snapshot, first) {
    const at = Date.parse(snapshot.at);
    offset = Math.min(Date.now() - at, first ? Infinity : offset);
    [silent, taken, refusal] = [0, at + offset, ''];
    if (secondsOld() < STALE) show('live', 'live');
    else show('lost', 'delayed', 'This page is receiving data too slowly.');
    onSnapshot(snapshot, first);
  }

  function fail(error) {
    refusal = error instanceof Refused ? error.message : '';
    if (error.status === 401) {
      stop('lost', 'signed out');
      onSignedOut();
    } else if (refusal) showNoData();
    else if (notice.hidden) show('lost', 'reconnecting');
  }

  function stop(how, words) {
    close?.();
    clearInterval(watch);
    show(how, words);
  }

  return () => {
    if (document.hidden) return stop('paused', 'paused');
    stop('connecting', 'connecting');
    [silent, refusal] = [0, ''];
    watch = setInterval(() => ++silent >= STALE && showNoData(), 1000);
    close = follow('/events', receive, fail);
  };
}
