// Only orders may call stock.
function route(req) {
  return req.peer === 'orders' ? 'app' : { respond: { status: 403 } };
}
