// Sends visitors to the site of their country.
// request: GET /shop?item=7
// header: x-country: FR
// expect: 302
const SITES = { DE: 'de.example.com', FR: 'fr.example.com', JP: 'jp.example.com' };

export default (req) => {
  const site = SITES[req.headers.get('x-country')];
  if (!site) return 'one';
  const url = new URL(req.url);
  url.hostname = site;
  return { respond: { status: 302, headers: { Location: url.toString() } } };
};
