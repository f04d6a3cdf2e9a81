//go:build integration

package scripts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"outrider/scripting"
	"outrider/scripting/cases"
)

// cryptoTrials is a module whose function trials returns a line for each call of node:crypto and
// node:buffer. Its inputs depend only on the seed.
const cryptoTrials = `
import crypto, { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import { Buffer } from 'buffer';

const ENCODINGS = ['utf8', 'UTF-8', 'hex', 'base64', 'base64url', 'latin1', 'binary', 'ascii', 'utf16le'];
const ALGORITHMS = ['md5', 'sha1', 'sha224', 'SHA256', 'sha-256', 'RSA-SHA256', 'sha384', 'sha512', 'sha512-256', 'sha3-256', 'sha3-384', 'sha3-512'];
const ALPHABETS = ['0123456789abcdefABCDEF', '09afg ', 'AZaz09+/-_', 'AZaz09+/-_ \n.', 'a\0é€\ud83d\ude00\ufeff'];

export function trials(seed) {
  const next = (n) => (seed = (seed * 48271) % 2147483647) % n;
  const pick = (list) => list[next(list.length)];
  const text = (alphabet = pick(ALPHABETS)) => Array.from({ length: next(24) }, () => pick(alphabet)).join('');
  const bytes = () => Buffer.from(Array.from({ length: next(3) ? next(12) : next(200) }, () => pick([next(256), 0xe2, 0x82, 0xf0, 0x9f])));
  const lines = [];
  const trial = (f, ...inputs) => {
    let result;
    try { result = f(...inputs); } catch (e) { result = e.name + ' ' + e.code; }
    lines.push(JSON.stringify([inputs, result]).replace(/[^ -~]/g, (c) => '\\u' + c.charCodeAt(0).toString(16)).slice(-300));
  };
  for (let i = 0; i < 10; i++) {
    trial((t, e) => Buffer.from(t, e), text(pick(ALPHABETS.slice(0, 4))) + pick(['', '=', '==']), pick(ENCODINGS));
    trial((t, e) => [Buffer.from(t, e), Buffer.byteLength(t)], text(ALPHABETS[4]), pick(['utf8', 'latin1', 'utf16le']));
    trial((b, e, from, to) => b.toString(e, from, to), bytes(), pick(ENCODINGS), next(4) - 1, next(30) - 1);
    trial((a, t, b, e) => createHash(a).update(t).copy().update(b.subarray(1)).digest(e), pick(ALGORITHMS), text(), bytes(), pick([undefined, 'hex', 'base64url', 'latin1']));
    trial((a, key, t) => crypto.createHmac(a, key).update(t, 'latin1').digest('base64'), pick(ALGORITHMS), pick([text(), bytes()]), text());
    trial((a, b) => [a.equals(b), timingSafeEqual(a, b)], Buffer.from(text('ab').slice(0, 2)), Buffer.from(text('ab').slice(0, 2)));
    trial((a, b, n) => Buffer.concat([a, b.slice(-3)], n), bytes(), bytes(), pick([undefined, 5, 30]));
    trial((b, v, at) => [b.indexOf(v, at), b.lastIndexOf(v, at), b.includes(v, at)], Buffer.from(text('abé')),
      pick(['', 'ab', 'é', Buffer.from('ba'), 98, 98 + 256]), pick([undefined, null, NaN, 'latin1', -99, -3, 0, 1.5, 4, 99]));
  }
  for (const f of [
    () => createHmac('sha256'), () => createHmac('sha256', 7), () => createHash(), () => createHash('md5').update(), () => createHash('md5').update({}),
    () => { const h = createHash('md5'); h.digest(); h.update('a'); }, () => timingSafeEqual('a', 'a'), () => Buffer.from(null), () => Buffer.from(7),
    () => Buffer.from('a', 'utf9'), () => Buffer.concat(['a']), () => [Buffer.isBuffer(new Uint8Array(1)), Buffer.alloc(2, 7) instanceof Uint8Array],
    () => { const b = createHash('md5').update(new Uint16Array([1, 2])).digest(); return [b.readUInt32BE(), b.subarray(3).readUInt16LE(1), b.readUInt8(15)]; },
    () => { const a = Buffer.from('ab'), copy = Buffer.from(a); a.slice(1)[0] = 99; return a + '' + copy; },
    () => Buffer.from('abc').indexOf('63', 1, 'hex'), () => Buffer.from('abc').includes(), () => Buffer.from('abc').toLocaleString(),
    () => [Buffer.from('abc').map((byte) => byte ^ 1).toString('hex'), Buffer.from('abc').filter((byte) => byte > 97).toString()],
    () => createHmac('sha1', new TextEncoder().encode('key').buffer).digest('hex'),
    () => [crypto.randomBytes(5).toString('hex').length, crypto.randomUUID().length],
  ]) trial(f);
  return lines.join('\n');
}

export const route = (req) => ({ respond: { body: trials(Number(req.id)) } });
`

func TestCryptoAndBufferGiveTheResultsOfNode(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trials.mjs")
	if err := os.WriteFile(file, []byte(cryptoTrials), 0o600); err != nil {
		t.Fatal(err)
	}
	compareWithNode(t, file, strings.Fields("1 2 3 5 8 13 21 34 55 89 144 233 377 610 987 1597 2584 4181 6765 10946"))
}

func TestTestingShowsTheBodyThatTheSidecarShows(t *testing.T) {
	const bodies = `[{}, { body: 'é\n' }, { body: ' {"a": 1}' }, { json: { a: 'é' } }, { form: { a: 'b c' } },
  { body: 'a=1&a=2', headers: { 'Content-Type': 'application/x-www-form-urlencoded' } }]
  .map((options) => request('POST /', options)).map((req) => [req.rawBody.toString('hex'), req.json, req.form])`
	folder := workplace(t, map[string]string{"print.js": "import { request } from './testing.js';\nconsole.log(JSON.stringify(" + bodies + "));"})
	inNode, err := node(t, folder, "print.js")
	if err != nil {
		t.Fatalf("%v\n%s", err, inNode)
	}
	test := filepath.Join(folder, "route.test.js")
	if err := os.WriteFile(test, []byte("test('bodies', () => expect(JSON.parse(JSON.stringify("+bodies+"))).toEqual("+string(inNode)+"));"), 0o600); err != nil {
		t.Fatal(err)
	}
	source := scripting.Source{Name: "route.js", Code: []byte("function route() { return null; }")}
	report, err := cases.Run(t.Context(), []string{test}, cases.Subject{Source: source, Options: scripting.Options{Timeout: time.Minute}})
	if err != nil {
		t.Fatal(err)
	}
	if err := report.Err(); err != nil {
		t.Error(err)
	}
}

func TestAProjectsOwnTypesOfNodeTakePrecedence(t *testing.T) {
	folder := workplace(t, map[string]string{
		"node.d.ts": "declare module 'crypto' { export function createHash(name: string): { ofNode: true }; }\ndeclare module 'node:crypto' { export * from 'crypto'; }",
		"app.ts":    "import { createHash } from 'node:crypto';\nexport const ofNode: true = createHash('md5').ofNode;",
	})
	if faults := check(t, "outrider.d.ts", filepath.Join(folder, "node.d.ts"), filepath.Join(folder, "app.ts")); faults != "" {
		t.Error(faults)
	}
}
