// typical.js for njs. nginx.conf sets the headers.
const ASSET = /\.(css|js|png|svg)$/, API = /^\/api\/v\d+\//, PAGE = /^\/one\/(\w*)/;

function route(r) {
    const path = r.uri;
    if (ASSET.test(path) || API.test(path) || !PAGE.test(path)) return 'two';
    r.variables.group = r.variables.cookie_group || 'none';
    r.variables.caching = 'private';
    return 'one';
}

export default { route };
