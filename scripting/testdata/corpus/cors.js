// Answers preflight requests, and allows known origins.
// request: GET /api/items
// header: origin: https://app.example.com
// expect: one
const ORIGINS = ['https://app.example.com', 'https://admin.example.com'];
const COMMON = { 'Access-Control-Allow-Methods': 'GET, POST, OPTIONS', 'Access-Control-Allow-Headers': 'Content-Type' };

export default (req) => {
  const origin = req.headers.get('origin') ?? '';
  const headers = { ...COMMON, Vary: 'Origin' };
  if (ORIGINS.includes(origin)) headers['Access-Control-Allow-Origin'] = origin;
  if (req.method === 'OPTIONS') return { respond: { status: 204, headers } };
  return { cluster: 'one', responseHeaders: headers };
};
