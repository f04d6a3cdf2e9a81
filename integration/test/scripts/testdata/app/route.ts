// A script that uses the globals which the DOM and Node have too.
export default defineRoute((req) => {
  const address: URL = new URL(req.url);
  const query: URLSearchParams = new URLSearchParams({ id: crypto.randomUUID(), from: address.pathname });
  const encoder: TextEncoder = new TextEncoder();
  const decoder: TextDecoder = new TextDecoder();
  console.log(structuredClone([...query]), atob(btoa('tea')));
  // @ts-expect-error
  new URL(req.url).unknown;
  // @ts-expect-error
  new URLSearchParams().unknown;
  // @ts-expect-error
  new TextEncoder().unknown;
  // @ts-expect-error
  new TextDecoder().unknown;
  // @ts-expect-error
  crypto.unknown;
  return { respond: { headers: { Location: address }, body: decoder.decode(encoder.encode(query.toString())) } };
});
