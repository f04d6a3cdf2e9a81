// Downloads with X-Accel-Redirect. Cluster one, the app, checks who may download a file, and names it in a header
// such as `X-Accel-Redirect: /protected/report.pdf`. Cluster two, which is `{ folder: protected }`, then sends it, so
// a slow client occupies no worker of the app. No other rule may name that folder, or clients could skip the app.
//
// A script cannot pass on the body of the app's response, so keep ordinary pages out of /download/. Forwarding
// them after asking would make the app run twice, and use up a link that is valid only once. A POST goes straight
// to the app and gets no file, so let a form redirect to its download.
const INTERNAL = '/protected';
// The client gets the app's cookies and these headers. Add any others that you need, such as those of CORS.
const FILE_HEADERS = ['Content-Type', 'Content-Disposition', 'Cache-Control', 'Expires'];
const OTHER_HEADERS = [
  'Location', 'WWW-Authenticate', 'Retry-After', 'Vary', 'X-Robots-Tag',
  'Content-Security-Policy', 'Strict-Transport-Security', 'X-Content-Type-Options', 'X-Frame-Options',
  'Referrer-Policy', 'Permissions-Policy', 'Cross-Origin-Opener-Policy', 'Cross-Origin-Resource-Policy',
];

// Apps escape more or less of a path, and a folder accepts only one spelling. It refuses '..', so never resolve that.
const normalize = (path: string) => encodeURI(path)
  .replace(/%25([0-9a-f]{2})/gi, '%$1')
  .replace(/#/g, '%23')
  .replace(/%[2-7][0-9a-f]/gi, (code) => (/[\w./~-]/.test(decodeURIComponent(code)) ? decodeURIComponent(code) : code))
  .replace(/\/+/g, '/');

export default defineRoute((req, ctx) => {
  const reads = req.method === 'GET' || req.method === 'HEAD';
  if (!reads || !req.cleanPath.startsWith('/download/')) return 'one';

  const pathAndQuery = req.url.slice(req.url.indexOf('/', 'https://'.length));
  const reply = ctx.ask('one', { method: req.method, path: pathAndQuery, headers: { ...req.headers } });
  const copy = (names: string[]) => Object.fromEntries(
    names.filter((name) => reply.headers.has(name)).map((name) => [name, reply.headers.get(name)]),
  );
  const headers = { ...copy(OTHER_HEADERS), 'Set-Cookie': reply.headers.getSetCookie() };
  if (reply.status >= 300) {
    return { respond: { status: reply.status, headers: { ...headers, ...copy(['Cache-Control']) } }, private: true };
  }

  const file = normalize(reply.headers.get('x-accel-redirect') ?? '');
  if (!file.startsWith(`${INTERNAL}/`)) {
    return { respond: { status: 502, headers, body: 'The app has named no file to download.\n' } };
  }
  return {
    cluster: 'two',
    path: file.slice(INTERNAL.length),
    responseHeaders: headers,
    responseEdits: { ifStatus: ['2xx', 304], set: { 'Cache-Control': 'no-cache', ...copy(FILE_HEADERS) } },
    private: true, // no CDN may give the file to another user, whatever the app has decided by
  };
});
