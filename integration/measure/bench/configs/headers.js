// The built-in rule, and a header in each direction. Each call builds its decision.
function route(req) {
  return {
    cluster: req.path.startsWith('/one/') ? 'one' : 'two',
    requestHeaders: { 'X-Group': 'test' },
    responseHeaders: { 'Cache-Control': 'private' },
  };
}
