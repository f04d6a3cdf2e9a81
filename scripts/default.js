// The demo and docker-compose.yml run this script, and follow your edits. It starts out as
// the built-in rule. The README in this folder describes what a script can do.
function route(req) {
  return req.path.startsWith('/one/') ? 'one' : 'two';
}
