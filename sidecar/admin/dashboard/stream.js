// Event streams of the admin API. They are read with fetch, because EventSource tells neither why the
// sidecar refuses a stream, nor whether bytes still arrive.

import { openStream } from './api.js';

// The sidecar writes every second, so a stream is opened again after this many seconds without a byte. Each stall
// doubles that time, up to a limit, because a proxy that buffers may need longer.
const STALLED = 10;
const MAX_STALLED = 60;
const RETRY = 1000; // milliseconds

// follow reads a stream, and opens it again whenever it ends or stalls, until the returned function is called.
// onEvent gets the data of each event, and whether it is the first one of its connection. onFailure gets the
// error of each connection that fails.
export function follow(path, onEvent, onFailure) {
  let connection = null;
  let retry = null;
  let closed = false;
  // Silence is counted in ticks, not by the clock, which also runs while the browser suspends the page.
  let silent = 0;
  let patience = STALLED;
  const watch = setInterval(() => {
    if (++silent !== patience) return;
    [silent, patience] = [0, Math.min(2 * patience, MAX_STALLED)];
    connection.abort();
  }, 1000);

  async function read() {
    const reader = (await openStream(path, connection.signal)).pipeThrough(new TextDecoderStream()).getReader();
    let rest = '';
    let first = true;
    for (let part = await reader.read(); !part.done && !closed; part = await reader.read()) {
      silent = 0;
      const lines = (rest + part.value).split('\n');
      rest = lines.pop();
      for (const line of lines.filter((one) => one.startsWith('data: '))) {
        deliver(line.slice('data: '.length), first);
        first = false;
      }
    }
  }

  // deliver does not let an error in a view pass for one of the connection.
  function deliver(text, first) {
    try {
      onEvent(JSON.parse(text), first);
    } catch (error) {
      reportError(error);
    }
  }

  async function connect() {
    connection = new AbortController();
    silent = 0;
    try {
      await read();
    } catch (error) {
      if (!closed) onFailure(error);
    }
    if (!closed) retry = setTimeout(connect, RETRY);
  }

  connect();
  return () => {
    closed = true;
    clearInterval(watch);
    clearTimeout(retry);
    connection.abort();
  };
}
