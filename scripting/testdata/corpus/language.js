// Puts the preferred language in front of the path.
// request: GET /products
// header: accept-language: fr-CH, de;q=0.9, en;q=0.8
// expect: 307
const LOCALES = ['en', 'de', 'nl'];

export default (req) => {
  if (LOCALES.some((locale) => req.path === `/${locale}` || req.path.startsWith(`/${locale}/`))) return 'one';
  const wishes = (req.headers.get('accept-language') ?? '').split(',').map((part) => part.split(';')[0].trim().slice(0, 2).toLowerCase());
  const locale = wishes.find((wish) => LOCALES.includes(wish)) ?? 'en';
  return { respond: { status: 307, headers: { Location: `/${locale}${req.path}` } } };
};
