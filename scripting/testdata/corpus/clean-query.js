// Removes tracking parameters and sorts the rest, for a cache.
// request: GET /list?utm_source=mail&size=m&colour=red
// expect: one
export default (req) => {
  const url = new URL(req.url);
  for (const name of [...url.searchParams.keys()]) {
    if (name.startsWith('utm_')) url.searchParams.delete(name);
  }
  url.searchParams.sort();
  return { cluster: 'one', path: url.pathname + url.search };
};
