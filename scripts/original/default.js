// The built-in rule as a script. Tests and benchmarks use this copy, so that you can edit
// ../default.js as you like.
function route(req) {
  return req.path.startsWith('/one/') ? 'one' : 'two';
}
