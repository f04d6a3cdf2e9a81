// Serves a file only for a signed link that has not expired.
// request: GET /files/report.pdf?expires=4102444800&signature=edd6de7748e02c33fa2f45e4b48bc54cb98d9683583ff4b13aa1b666f9281584
// expect: three
import { Buffer } from 'node:buffer';
import { createHmac, timingSafeEqual } from 'node:crypto';

export default (req) => {
  const { pathname, searchParams } = new URL(req.url);
  const expires = Number(searchParams.get('expires'));
  const given = Buffer.from(searchParams.get('signature') ?? '', 'hex');
  const wanted = createHmac('sha256', 'example key').update(`${pathname}:${expires}`).digest();
  const valid = given.length === wanted.length && timingSafeEqual(given, wanted) && expires * 1000 > Date.now();
  return valid ? 'three' : { respond: { status: 403 } };
};
