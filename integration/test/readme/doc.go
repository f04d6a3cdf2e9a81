// Package readme runs the README's commands in a shell, as they are printed. Their ports are
// fixed, so the tests have a network namespace of their own. The compose suite runs the command
// that needs Docker, and the release suite installs the program.
package readme
