// Package scripts contains the tests of what script authors use outside of Outrider:
// scripts/testing.js in Node's test runner, scripts/outrider.d.ts in the TypeScript
// compiler, and harmful scripts in a sidecar with little memory.
package scripts
