// Links that expire. The app signs a path and query that end with the time of expiry, in seconds,
// and appends the signature. In Node:
//
//     const link = `/report.pdf?expires=${Math.floor(Date.now() / 1000) + 600}`;
//     return `${link}&signature=${createHmac('sha256', secret).update(link).digest('base64url')}`;
//
// Sign the link as browsers send it, so percent-encoded. List LINK_SECRET in script.secrets.
import { Buffer } from 'node:buffer';
import { createHmac, timingSafeEqual } from 'node:crypto';

export default defineRoute((req, ctx) => {
  if (req.host !== 'files.example') return 'one'; // which must not serve the files
  if (!ctx.env.LINK_SECRET) throw new Error('LINK_SECRET is not set'); // anyone can sign with an empty key
  if (req.method !== 'GET' && req.method !== 'HEAD') return { respond: { status: 405, headers: { Allow: 'GET, HEAD' } } };

  const [, link = '', expires, signature = ''] = /^https?:\/\/[^/]*(\/.*[?&]expires=(\d+))&signature=([\w-]+)$/.exec(req.url) ?? [];
  const sent = Buffer.from(signature);
  const expected = Buffer.from(createHmac('sha256', ctx.env.LINK_SECRET).update(link).digest('base64url'));
  if (sent.length !== expected.length || !timingSafeEqual(sent, expected)) return { rule: 'bad signature', respond: { status: 403 } };
  if (Number(expires) * 1000 < ctx.now) return { rule: 'expired', respond: { status: 410, body: 'This link has expired.\n' } };

  // A cache would serve the file after the link has expired.
  return { cluster: 'two', path: link, responseHeaders: { 'Cache-Control': 'private, no-store' } };
});
