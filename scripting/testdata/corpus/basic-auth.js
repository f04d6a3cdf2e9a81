// Asks for a user name and a password.
// request: GET /admin/users
// header: authorization: Basic YW5uOmV4YW1wbGU=
// expect: one
import { Buffer } from 'node:buffer';
import { timingSafeEqual } from 'node:crypto';

const same = (a, b) => {
  const left = Buffer.from(a), right = Buffer.from(b);
  return left.length === right.length && timingSafeEqual(left, right);
};

export default (req) => {
  const [scheme, encoded] = (req.headers.get('authorization') ?? '').split(' ');
  if (scheme === 'Basic' && encoded) {
    const pair = Buffer.from(encoded, 'base64').toString();
    const colon = pair.indexOf(':');
    if (same(pair.slice(0, colon), 'ann') && same(pair.slice(colon + 1), 'example')) return 'one';
  }
  return { respond: { status: 401, headers: { 'WWW-Authenticate': 'Basic realm="admin"' } } };
};
