// loop.js for njs, which has no for...of.
const ROUTES = [['/api/', 'two'], ['/auth/', 'two'], ['/static/', 'two'], ['/one/', 'one']];

function route(r) {
    for (let i = 0; i < ROUTES.length; i++) {
        if (r.uri.startsWith(ROUTES[i][0])) return ROUTES[i][1];
    }
    return 'two';
}

export default { route };
