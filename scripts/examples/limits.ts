// Each team gets its share of an expensive service, and each other visitor a little of it.
// Requests beyond that get 429 with the time after which the next one may come.
// Any client can name a team. If you do not trust yours, take the team from a token; see auth.ts.
const TEAMS = ['red', 'blue']; // without a list, each invented name would get a new share

export default defineRoute((req) => {
  const team = TEAMS.find((name) => name === req.headers.get('x-team'));
  if (!req.pathIn('/search')) return 'one';
  if (!team) return { cluster: 'two', rule: 'visitors', limit: { rate: '10/min', burst: 3 } };
  return { cluster: 'two', rule: 'teams', limit: { key: team, rate: '100/min', fleet: true } };
});
