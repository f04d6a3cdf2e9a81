// Keeps the parameter api_key and the cookie sso from the backend.
export default defineRoute((req) => {
  // URLSearchParams encodes the other parameters anew, so %20 becomes +.
  const query = new URLSearchParams([...req.query]);
  query.delete('api_key');
  // A header that is rebuilt from req.cookies would lose quotes, and the second of two cookies with one name.
  const cookies = (req.headers.get('cookie') ?? '').split(';').filter((pair) => pair.split('=')[0].trim() !== 'sso');
  // The ? replaces the client's query. The sidecar does not send it if nothing follows.
  return { cluster: 'one', path: `${req.path}?${query}`, requestHeaders: { Cookie: cookies.join(';').trim() || null } };
});
