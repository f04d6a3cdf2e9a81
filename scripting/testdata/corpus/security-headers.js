// Adds security headers to every response.
// request: GET /
// expect: one
export default () => ({
  cluster: 'one',
  responseHeaders: {
    'Strict-Transport-Security': 'max-age=31536000; includeSubDomains',
    'Content-Security-Policy': "default-src 'self'",
    'X-Content-Type-Options': 'nosniff',
    'Referrer-Policy': 'same-origin',
    'X-Powered-By': null,
  },
});
