export default defineRoute((req) => {
  if (req.cleanPath.startsWith('/api/')) return 'app';
  // These files have no hash in their names, so browsers have to ask whether they have changed.
  return { cluster: 'site', responseHeaders: { 'Cache-Control': 'no-cache' } };
});
