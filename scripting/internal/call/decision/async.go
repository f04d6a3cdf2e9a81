package decision

// InsteadOfAsync ends the messages about async code. It does not advise to remove await, since an async check
// without it lets every client pass.
const InsteadOfAsync = "a script must decide synchronously, so verify a JWT with req.token, a signature with node:crypto, and call a server with ctx.ask (docs/recipes/workers.md)"
