// Package scripts contains the files for authors of routing scripts: the built-in rule,
// the type declarations, a guide and examples.
package scripts

import "embed"

// Default is the built-in rule as a script. An edit of default.js does not change it.
//
//go:embed original/default.js
var Default []byte

// Types contains the type declarations of the script API, outrider.d.ts. They are in a
// namespace because browsers have a global Request, too; and the type of route comes from
// defineRoute because a declaration of route would collide with the script's own.
//
//go:embed outrider.d.ts
var Types []byte

// Testing creates requests and contexts for other test runners, testing.js.
//
//go:embed testing.js
var Testing []byte

// Files contains all files by path: default.js, outrider.d.ts, testing.js, README.md and
// examples/.
//
//go:embed default.js outrider.d.ts testing.js README.md examples
var Files embed.FS
