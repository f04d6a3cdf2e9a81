// The default rule, with the paths that keep the sidecar busy beside other clients.
// The benchmark appends the constant `saves`.
function route(req) {
  if (req.path === '/loop') {
    for (;;) {}
  }
  if (req.path === '/json') {
    return { respond: { body: String(req.json.items.length) } };
  }
  if (req.path === '/saves') {
    return { respond: { body: String(saves) } };
  }
  return req.path.startsWith('/one/') ? 'one' : 'two';
}
