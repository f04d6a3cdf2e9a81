// A page such as /notes/1 exists only here. When it is reloaded, the sidecar sends index.html.

const [article] = document.getElementsByTagName('article');
const [form] = document.getElementsByTagName('form');
const [output] = document.getElementsByTagName('output');

/** @type {(note: string, index: number) => HTMLAnchorElement} */
const linkTo = (note, index) => Object.assign(document.createElement('a'), { href: `/notes/${index + 1}`, textContent: note.slice(0, 40) });

async function render() {
  /** @type {string[]} */
  const notes = await (await fetch('/api/notes')).json();
  if (location.pathname === '/') {
    article.replaceChildren(...notes.map(linkTo));
    return;
  }
  const number = Number(/^\/notes\/(\d+)$/.exec(location.pathname)?.[1]);
  article.textContent = notes[number - 1] ?? 'There is no such note.';
}

form.addEventListener('submit', async (event) => {
  event.preventDefault();
  const response = await fetch('/api/notes', { method: 'POST', body: new FormData(form).get('text') });
  if (!response.ok) {
    output.value = response.status === 413 ? 'This note is too long.' : 'The note was not saved.';
    return;
  }
  form.reset();
  output.value = 'Saved.';
  await render();
});

document.addEventListener('click', (event) => {
  if (!(event.target instanceof HTMLAnchorElement)) return;
  event.preventDefault();
  history.pushState(null, '', event.target.href);
  render();
});

window.addEventListener('popstate', render);
render();
