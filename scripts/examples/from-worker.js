// The translation of this Cloudflare Worker. Each origin becomes a cluster, and the options of jwtVerify
// go under `tokens` in the configuration. Here, the cluster two is both auth and spare.
//
//   async fetch(request) {
//     let user;
//     try {
//       const token = request.headers.get('authorization').replace('Bearer ', '');
//       user = (await jwtVerify(token, keys, { issuer: 'https://id.example.com', audience: 'shop' })).payload;
//     } catch {
//       return new Response(null, { status: 401 });
//     }
//     if (request.method === 'DELETE') {
//       const may = await fetch('http://auth:8080/may', { headers: { 'X-User': user.sub } });
//       if (may.status !== 200) return new Response(null, { status: 403 });
//     }
//     const { pathname, search } = new URL(request.url);
//     let response = await fetch(`http://shop:8080${pathname}${search}`, request.clone());
//     if (response.status >= 500) response = await fetch(`http://spare:8080${pathname}${search}`, request);
//     response = new Response(response.body, response);
//     response.headers.delete('X-Powered-By');
//     return response;
//   }
//
// Unlike the Worker, the script repeats only a GET, because a failed POST may have placed its order. It also
// answers 503 while the authorization server is down, and keeps its pages out of shared caches.
const responseEdits = { remove: 'X-Powered-By' };

export default defineRoute((req, ctx) => {
  const user = req.token('user');
  if (!user) return { respond: { status: 401 } };
  if (req.method === 'DELETE') {
    const may = ctx.ask('two', { path: '/may', headers: { 'X-User': user.sub } });
    if (may.status !== 200) return { respond: { status: may.status < 500 ? 403 : 503 } };
  }
  if (req.method !== 'GET') return { cluster: 'one', responseEdits };
  return { cluster: 'one', responseEdits, on: { '5xx': { cluster: 'two', responseEdits } } };
});
