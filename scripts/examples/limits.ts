// Each team gets its share of an expensive service, and each visitor without a key a little of it.
// Requests beyond that get 429 with the time after which the next one may come.
export default defineRoute((req) => {
  const team = req.headers.get('x-team');
  if (!req.pathIn('/search')) return 'one';
  if (!team) return { cluster: 'two', rule: 'visitors', limit: { rate: '10/min', burst: 3 } };
  return { cluster: 'two', rule: 'teams', limit: { key: team, rate: '100/min', fleet: true } };
});
