// Sends a stable share of the users to a new version.
// request: GET /cart
// header: cookie: user=ann; theme=dark
// expect: one
import { createHash } from 'node:crypto';

export default (req) => {
  const user = req.cookies.get('user') ?? req.ip;
  const bucket = parseInt(createHash('md5').update(user).digest('hex').slice(0, 8), 16) % 100;
  return bucket < 1 ? 'two' : 'one';
};
