package rollout

// NoScript is the name of the version of settings without a file. It lets a sidecar's first script take the path
// of any other change. It is never a fallback, and only Rollback restores it.
const NoScript = "built-in"

// noScriptName cannot be the name of a script's file.
const noScriptName = "(built-in rule)"

// noScript returns the built-in rule as a script.
func noScript() snapshot {
	return snapshot{Name: noScriptName, Code: []byte(`function route(req, ctx) {
  const name = req.path.startsWith('/one/') ? 'one' : 'two';
  return Object.keys(ctx.clusters).find((cluster) => cluster === name) ?? null;
}`)}
}
