// Serves phones from another cluster, and refuses crawlers.
// request: GET /news
// header: user-agent: Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 Mobile/15E148
// expect: two
export default (req) => {
  const agent = req.headers.get('user-agent') ?? '';
  if (/bot|crawler|spider/i.test(agent)) return { respond: { status: 403 } };
  return /iPhone|Android.+Mobile/.test(agent) ? 'two' : 'one';
};
