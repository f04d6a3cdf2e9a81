// Protects /admin in an app whose own links mix case, as in /Admin, or have semicolons, as in
// /admin;jsessionid=1. req.pathIn refuses such links. Use it for any other app, because a pattern is easy to get wrong.
//
// req.cleanPath decodes only letters, digits and -._~, so a pattern can miss a path with any other character.
// A check for /@admin misses /%40admin, and one for /café never matches /caf%C3%A9. To protect such a path, test
// decodeURIComponent(path), but still forward path. That call throws for invalid UTF-8, and the client gets 500.
export default defineRoute((req) => {
  // Every decision forwards the path that was checked.
  const path = req.cleanPath;
  // A semicolon may follow only the last name, because servlet containers read /;x/admin as /admin.
  if (/%2F|%5C|%3B|\\|;.*\/|\/\.*;/.test(path)) return { respond: { status: 400 } };
  // Some backends ignore case, and allow a suffix.
  if (!/^\/admin\b/i.test(path)) return { cluster: 'one', path, requestHeaders: { 'X-User': null } };
  const user = req.token('user');
  if (!user?.admin) return { respond: { status: 403 } };
  return { cluster: 'one', path, requestHeaders: { 'X-User': user.sub } };
});
