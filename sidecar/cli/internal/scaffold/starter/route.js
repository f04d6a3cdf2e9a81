/**
 * Returns the cluster for a request. A saved change is active within a second; if it
 * does not load, the log names the line and the previous version stays active.
 * README.md next to this file documents the API. To write TypeScript, rename this
 * file to route.ts, also in outrider.yaml.
 */
export default defineRoute((req, ctx) => {
  // With a cluster `api` in outrider.yaml:
  // if (req.path.startsWith('/api/')) return 'api';
  return 'app';
});
