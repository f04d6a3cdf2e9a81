// Verifies a token by hand, and passes its subject on.
// request: GET /account
// header: authorization: Bearer eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJhbm4iLCJ0aWVyIjoiZ29sZCJ9.25UNQno-RwMGoKWNShN-dqKeDdBWXkSKhyKlwKda5i8
// expect: two
import { Buffer } from 'node:buffer';
import { createHmac } from 'node:crypto';

export default (req) => {
  const [header, payload, signature] = (req.headers.get('authorization') ?? '').replace(/^Bearer /, '').split('.');
  if (signature !== createHmac('sha256', 'example key').update(header + '.' + payload).digest('base64url')) return { respond: { status: 401 } };
  const claims = JSON.parse(Buffer.from(payload, 'base64url').toString());
  return { cluster: claims.tier === 'gold' ? 'two' : 'one', requestHeaders: { 'X-User': claims.sub } };
};
