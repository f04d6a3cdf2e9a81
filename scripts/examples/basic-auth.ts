// One password in front of a site, by HTTP Basic authentication. List SITE_PASSWORD in script.secrets.
// The browser sends the password with every request, so serve the site over HTTPS. Nothing here limits
// guesses, so choose a long random password.
import { Buffer } from 'node:buffer';
import { createHash, timingSafeEqual } from 'node:crypto';

// timingSafeEqual keeps the response time from revealing the password. It needs two values of one length.
const digest = (data: string | Uint8Array) => createHash('sha256').update(data).digest();

export default defineRoute((req, ctx) => {
  const sent = /^Basic +(\S+)$/i.exec(req.headers.get('authorization') ?? '')?.[1] ?? '';
  if (!timingSafeEqual(digest(Buffer.from(sent, 'base64')), digest(`admin:${ctx.env.SITE_PASSWORD}`))) {
    return { respond: { status: 401, headers: { 'WWW-Authenticate': 'Basic realm="staging", charset="UTF-8"' } } };
  }
  return {
    cluster: 'one',
    // The password must not end up in the app's logs. X-User replaces any header of that name from the client.
    requestHeaders: { Authorization: null, 'X-User': 'admin' },
  };
});
