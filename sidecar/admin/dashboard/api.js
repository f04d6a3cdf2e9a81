// Requests to the admin API. The cookie authorizes read requests. Write requests also need the
// key that the browser got when it signed in, which other pages cannot know.

const slot = 'outrider.key';

export class Refused extends Error {
  constructor(status, text) {
    super(text);
    this.status = status;
  }
}

export const isLetIn = () => localStorage.getItem(slot) !== null;

async function answerOf(response) {
  const text = await response.text();
  let body = text;
  try {
    body = JSON.parse(text);
  } catch {
    // plain text
  }
  if (response.ok) return body;
  if (response.status === 401) localStorage.removeItem(slot);
  throw new Refused(response.status, body?.error ?? `${response.status} ${response.statusText}`);
}

// The page's own address can have the password for a proxy in it, which fetch refuses. Its origin has none.
const request = (path, options) => fetch(location.origin + path, { cache: 'no-store', ...options });

export const get = async (path) => answerOf(await request(path));

async function send(method, path, body, headers = {}) {
  const key = localStorage.getItem(slot);
  if (key) headers['Outrider-Key'] = key;
  headers['Content-Type'] = 'application/json';
  return answerOf(await request(path, { method, headers, body: JSON.stringify(body) }));
}

export const post = (path, body, headers) => send('POST', path, body, headers);

export const remove = (path) => send('DELETE', path);

// openStream returns the body of a response while it arrives.
export async function openStream(path, signal) {
  const response = await request(path, { signal });
  if (!response.ok) await answerOf(response);
  return response.body;
}

// lookAgain checks whether the browser is still signed in.
export async function lookAgain() {
  try {
    const { status } = await request('/tap', { method: 'HEAD' });
    if (status === 401) localStorage.removeItem(slot);
  } catch {
    // no connection: try again later
  }
}

async function enter(body, headers) {
  const { key } = await post('/session', body, headers);
  localStorage.setItem(slot, key);
}

export const enterByToken = (token) => enter({}, { Authorization: `Bearer ${token}` });

// enterByLink signs in with the one-time code of a link, and removes it from the address bar.
export async function enterByLink() {
  const word = /^#in=(.+)$/.exec(location.hash)?.[1];
  if (!word) return null;
  history.replaceState(null, '', location.pathname);
  try {
    await enter({ word });
    return null;
  } catch (refused) {
    return isLetIn() ? null : refused.message;
  }
}
