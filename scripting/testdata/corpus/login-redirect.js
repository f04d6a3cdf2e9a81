// Sends visitors without a session to the login page.
// request: GET /dashboard/reports?year=2026
// header: cookie: theme=dark
// expect: 302
const PROTECTED = ['/dashboard', '/settings', '/billing'];

export default (req) => {
  if (!PROTECTED.some((prefix) => req.path.startsWith(prefix)) || req.cookies.has('session')) return 'one';
  const login = new URL('/login', req.url);
  login.searchParams.set('next', req.path);
  return { respond: { status: 302, headers: { Location: login.href } } };
};
