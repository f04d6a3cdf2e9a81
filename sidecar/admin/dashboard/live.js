// Receives the snapshots, and says whether the figures on the page are current.

import { Refused } from './api.js';
import { el, mark, say } from './dom.js';
import { span } from './format.js';
import { follow } from './stream.js';

const STALE = 4; // seconds without a snapshot, after which the page says so

// liveData returns a function that starts to receive snapshots, or stops while the page is hidden: browsers allow
// only six connections to one address. badge and notice are the elements that show the state.
export function liveData({ badge, notice, onSnapshot, onSignedOut }) {
  const cause = el('span');
  const age = el('span', { 'aria-live': 'off' }); // it changes every second
  notice.append(cause, age);

  let close = null;
  let watch = null;
  let silent = 0; // ticks since the last snapshot
  let received = null; // time of the last snapshot, by the browser's clock
  let refusal = '';

  function show(how, words) {
    mark(badge, 'data-state', how);
    say(badge.lastChild, words);
    notice.hidden = words !== 'no data';
  }

  function showNoData() {
    say(cause, `This page is not receiving data${refusal && `: ${refusal}`}. It keeps trying.`);
    say(age, received ? ` Its figures are ${span((Date.now() - received) / 1000)} old.` : '');
    show('lost', 'no data');
  }

  function receive(snapshot, first) {
    [silent, received, refusal] = [0, Date.now(), ''];
    show('live', 'live');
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
