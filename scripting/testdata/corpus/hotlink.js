// Refuses images to pages of other sites.
// request: GET /images/cat.png
// header: referer: https://example.com/gallery
// expect: three
export default (req) => {
  const referer = req.headers.get('referer');
  if (/\.(png|jpe?g|gif|webp)$/i.test(req.path) && referer && new URL(referer).hostname !== req.host) return { respond: { status: 403 } };
  return 'three';
};
