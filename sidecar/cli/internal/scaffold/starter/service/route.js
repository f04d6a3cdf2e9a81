/**
 * Decides on a call from another service, whose name is req.peer. A saved change is active
 * within a second; if it does not load, the log names the line and the previous version
 * stays active. README.md next to this file documents the API.
 */
export default defineRoute((req, ctx) => {
  // if (req.pathIn('/refunds') && req.peer !== 'shop') return { respond: { status: 403 } };
  return 'app';
});
