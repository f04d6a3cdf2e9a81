// Formats numbers and times.

export function rate(perSecond) {
  if (!perSecond) return '0';
  if (perSecond < 10) return perSecond.toFixed(1);
  if (perSecond < 10_000) return Math.round(perSecond).toLocaleString('en');
  return (perSecond / 1000).toFixed(1) + 'k';
}

export function millis(ms) {
  if (!ms) return '–';
  if (ms < 1) return ms.toFixed(2) + ' ms';
  if (ms < 10) return ms.toFixed(1) + ' ms';
  if (ms < 1000) return Math.round(ms) + ' ms';
  return (ms / 1000).toFixed(ms < 10_000 ? 2 : 1) + ' s';
}

export function share(part, all) {
  if (!all || !part) return '0%';
  const percent = (100 * part) / all;
  return (percent < 0.1 ? '< 0.1' : percent < 10 ? percent.toFixed(1) : Math.round(percent)) + '%';
}

export const count = (n) => (n ?? 0).toLocaleString('en');

export function span(seconds) {
  if (seconds < 10) return seconds.toFixed(1) + ' s';
  if (seconds < 120) return Math.round(seconds) + ' s';
  if (seconds < 7200) return Math.round(seconds / 60) + ' min';
  if (seconds < 172_800) return Math.round(seconds / 3600) + ' h';
  return Math.round(seconds / 86_400) + ' days';
}

export const since = (time, now) => (time ? span(Math.max(0, (now - new Date(time)) / 1000)) : '–');

export const clock = (time) => new Date(time).toLocaleTimeString('en-GB');

export const plural = (n, one, many) => `${count(n)} ${n === 1 ? one : many}`;

// windowName names the time that all figures cover.
export const windowName = (seconds) => (seconds >= 120 ? `last ${Math.round(seconds / 60)} minutes` : seconds > 1 ? `last ${seconds} seconds` : 'last second');

const parties = { client: 'the client left', backend: 'the backend failed', proxy: 'ended by the sidecar' };
const phases = { request: 'while sending the request', route: 'during routing', connect: 'while connecting', wait: 'while waiting for the response', answer: 'during the response', tunnel: 'in the tunnel' };

// endOf says in words which party has ended a request early, and when.
export function endOf(end) {
  const [party, phase] = end.split('/');
  return end === 'done' ? '' : `${parties[party] ?? party} ${phases[phase] ?? phase}`;
}

// statusOf describes the response that a client got: a text and a state.
export function statusOf({ status, end, failed_despite_status: failed, tcp }) {
  if (tcp) return end === 'done' ? { text: 'closed', state: 'ok' } : { text: 'broken', state: end.startsWith('client/') ? 'warn' : 'bad' };
  if (status === 0) return end?.startsWith('client/') ? { text: 'gave up', state: 'warn' } : { text: 'none', state: 'bad' };
  return { text: String(status), state: status >= 500 || failed ? 'bad' : status >= 400 ? 'warn' : 'ok' };
}

// spellOut turns the reason "refused" into "connection refused", as cause.SpellOut does for the commands.
export const spellOut = (text = '') => text.replace(/(^|: |\(|then )refused($|[,;)])/g, '$1connection refused$2');
