/**
 * Decides on incoming requests, and on the calls that the app sends to http://127.0.0.1:6188.
 * Listeners and clusters are in outrider.yaml. A saved change is active within a second; if it
 * does not load, the log names the line and the previous version stays active.
 * README.md next to this file documents the API.
 */
export default defineRoute((req, ctx) => {
  if (req.listener === 'out' || req.listener === 'outbound') {
    // The app's own calls. Rules for internal services belong here, where clients cannot use them.
    // With a cluster `orders` in outrider.yaml:
    // if (req.path.startsWith('/orders/')) return 'orders';
    return null; // on the listener `out`, this means 404
  }

  // Incoming requests. Every client can reach a cluster that you return from here on.
  // To keep clients out of /admin, however they spell it:
  // if (req.pathIn('/admin')) return { respond: { status: 403 } };
  return 'app';
});
