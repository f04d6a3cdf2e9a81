// The sign-in form, shown in place of content that needs the token.

import { enterByToken } from './api.js';
import { el, say } from './dom.js';

const waiting = new Set();

// afterSignIn has then called after each sign-in by a form.
export const afterSignIn = (then) => waiting.add(then);

// letIn creates a form for the token. After a successful sign-in, then is called for every form.
export function letIn(why, then) {
  const token = el('input', { type: 'password', autocomplete: 'off', 'aria-label': 'admin token', placeholder: 'Or paste the admin token' });
  const refused = el('p', { class: 'bad', role: 'alert' });
  const form = el('form', null, token, el('button', null, 'Sign in'));
  afterSignIn(then);
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    try {
      await enterByToken(token.value.trim());
      token.value = '';
      say(refused, '');
      for (const one of waiting) one();
    } catch (error) {
      say(refused, error.message);
    }
  });
  return el('div', { class: 'card letin' }, el('p', null, why), el('p', null, 'Open the link that ', el('code', null, 'outrider dashboard'), ' prints.'), form, refused);
}
