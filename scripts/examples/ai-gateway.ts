// Two AI providers with OpenAI's API that serve the same models; the body is forwarded unchanged. The model
// says which one is preferred. While that one refuses requests (429) or fails, the other one gets them.
// The gateway holds the keys, and each provider sees only its own.
//
//   listen: 127.0.0.1:6188                      # whoever reaches this spends the keys
//   script: { file: ai-gateway.ts, secrets: [ONE_KEY, TWO_KEY], guard: false, body: 16MiB }   # images exceed the default body
//   clusters:                                   # after the timeout the other provider is asked, and both charge
//     one: { backends: ["one:8080"], timeouts: { response: 10m } }
//     two: { backends: ["two:8080"], timeouts: { response: 10m } }
const MODELS = new PrefixMap({ 'llama-': 'one', 'qwen-': 'two' });
const PATHS = new Set(['/v1/chat/completions', '/v1/embeddings', '/v1/models']);

// A decision under `on` starts from the client's request again, so each one needs these.
const credentials = (key: string) => ({
  'Authorization': `Bearer ${key}`, 'X-Api-Key': null, 'Api-Key': null, 'Cookie': null, 'OpenAI-Organization': null, 'OpenAI-Project': null,
});

export default defineRoute((req, ctx) => {
  // Any web page can make a browser post to 127.0.0.1.
  if (req.headers.has('origin')) return { respond: { status: 403 }, rule: 'web page' };
  if (!PATHS.has(req.path)) return { respond: { status: 404 } };
  if (!ctx.env.ONE_KEY || !ctx.env.TWO_KEY) return { respond: { status: 503, body: 'set ONE_KEY and TWO_KEY\n' }, rule: 'no key' };
  const first = MODELS.get(`${req.json?.model}`) ?? 'one';
  const second = first === 'one' ? 'two' : 'one';
  const spare = { cluster: second, rule: 'spare', requestHeaders: credentials(second === 'one' ? ctx.env.ONE_KEY : ctx.env.TWO_KEY) };
  return {
    cluster: first,
    rule: 'by model',
    requestHeaders: credentials(first === 'one' ? ctx.env.ONE_KEY : ctx.env.TWO_KEY),
    on: { 429: spare, '5xx': spare, error: spare },
  };
});
