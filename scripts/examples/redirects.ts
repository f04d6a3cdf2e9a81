// Redirects: to one host name, for pages that have moved, and those of an app that is served below
// /blog/ but believes it is at /. Each target begins with a fixed host or a fixed directory: a path
// of the client alone, such as //other.example, would lead browsers to another site.
const MOVED = new Map([
  ['/about-us', '/about'],
  ['/pricing.html', '/pricing'],
  ['/blog', '/blog/'],
]);

// 308 keeps the method and the body, which 301 does not.
const redirect = (location: string) => ({ rule: 'redirect', respond: { status: 308, headers: { Location: location } } });

export default defineRoute((req) => {
  const query = req.url.includes('?') ? req.url.slice(req.url.indexOf('?')) : '';
  if (req.host === 'www.shop.example') return redirect(`https://shop.example${req.path.startsWith('/') ? req.path : '/'}${query}`);
  if (MOVED.has(req.path)) return redirect(MOVED.get(req.path) + query);
  if (req.path.startsWith('/news/')) return redirect(`/blog/${req.path.slice('/news/'.length)}${query}`);
  if (!req.path.startsWith('/blog/')) return 'one';

  return {
    cluster: 'two',
    path: req.path.slice('/blog'.length),
    responseEdits: { location: { '/': '/blog/' }, cookiePath: { '/': '/blog/' } },
  };
});
