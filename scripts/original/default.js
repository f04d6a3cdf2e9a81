// The built-in rule. Edit scripts/default.js, which the demo and docker-compose.yml follow;
// tests and images use the copy in scripts/original. scripts/README.md describes the API.
function route(req) {
  return req.path.startsWith('/one/') ? 'one' : 'two';
}
