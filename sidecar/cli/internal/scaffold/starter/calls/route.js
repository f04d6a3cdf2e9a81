/**
 * Returns the cluster for a request that the app sends to http://127.0.0.1:6188, or
 * null, which means 404. Clusters are in outrider.yaml. A saved change is active within a
 * second; if it does not load, the log names the line and the previous version stays
 * active. README.md next to this file documents the API.
 */
export default defineRoute((req, ctx) => {
  // if (req.path.startsWith('/orders/')) return 'orders';
  return null;
});
