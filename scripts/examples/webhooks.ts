// Webhooks of GitHub and Stripe. Only a request with a valid signature of its body reaches the app.
// List both variables in script.secrets, and raise script.body if events can exceed 1 MiB.
import { Buffer } from 'node:buffer';
import { createHmac, timingSafeEqual } from 'node:crypto';

const TOLERANCE = 300; // seconds, after which a Stripe event that was overheard cannot be sent again

function isSigned(signatures: string[], secret: string, prefix: string, body: Uint8Array) {
  if (!secret) throw new Error('the secret of this webhook is not set'); // anyone can sign with an empty key
  const expected = Buffer.from(createHmac('sha256', secret).update(prefix).update(body).digest('hex'));
  return signatures.map((text) => Buffer.from(text)).some((sent) => sent.length === expected.length && timingSafeEqual(sent, expected));
}

// Returns the values of a name in a header such as "t=1,v1=a,v1=b".
const valuesOf = (header: string | null, name: string) =>
  (header ?? '').split(',').filter((item) => item.startsWith(`${name}=`)).map((item) => item.slice(name.length + 1));

export default defineRoute((req, ctx) => {
  // Exact paths: the app must not be reachable by another spelling that skips the check.
  if (req.path === '/webhooks/github') {
    const signatures = valuesOf(req.headers.get('x-hub-signature-256'), 'sha256');
    if (signatures.length && isSigned(signatures, ctx.env.GITHUB_WEBHOOK_SECRET, '', req.rawBody)) return { cluster: 'one', rule: 'github' };
  } else if (req.path === '/webhooks/stripe') {
    const header = req.headers.get('stripe-signature');
    const [time] = valuesOf(header, 't');
    const recent = Math.abs(ctx.now / 1000 - Number(time)) <= TOLERANCE;
    if (recent && isSigned(valuesOf(header, 'v1'), ctx.env.STRIPE_WEBHOOK_SECRET, `${time}.`, req.rawBody)) return { cluster: 'two', rule: 'stripe' };
  } else {
    return { respond: { status: 404 } };
  }
  return { rule: 'bad signature', respond: { status: 401, body: 'The signature is not valid.\n' } };
});
