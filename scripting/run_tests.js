// Defines the globals for test files: test, expect, request and context. Go calls this
// function once in each runtime that runs tests; host provides what is implemented in Go.
(function (host) {
  'use strict';

  const isObject = (value) => typeof value === 'object' && value !== null;
  const classOf = (value) => Object.prototype.toString.call(value).slice('[object '.length, -1);

  // Shows the contents that JSON leaves out.
  const withContents = (_, value) => (['Map', 'Set', 'URLSearchParams'].includes(classOf(value)) ? { [classOf(value)]: [...value] } : value);

  const describeValue = (value) => {
    if (typeof value === 'string') return JSON.stringify(value);
    if (typeof value === 'function') return value.name ? `the function ${value.name}` : 'a function';
    if (!isObject(value)) return Object.is(value, -0) ? '-0' : String(value);
    if (value instanceof RegExp || value instanceof Error) return String(value);
    return JSON.stringify(value, withContents);
  };

  // Compares the entries of two Maps or Sets in any order, as Jest does.
  const sameEntries = (a, b, same) => {
    const entriesOf = (all) => [...all].map((entry) => (classOf(all) === 'Set' ? [entry] : entry));
    const unmatched = new Map(entriesOf(b));
    const keyFor = (key, value) => {
      for (const other of isObject(key) ? unmatched.keys() : [key]) {
        if (unmatched.has(other) && same(key, other) && same(value, unmatched.get(other))) return other;
      }
      return {}; // which is no key
    };
    return a.size === b.size && entriesOf(a).every(([key, value]) => unmatched.delete(keyFor(key, value)));
  };

  const sameText = (a, b) => String(a) === String(b);

  // These classes keep their contents outside their properties.
  const contentComparisons = new Map([
    ['Map', sameEntries],
    ['Set', sameEntries],
    ['Date', (a, b) => Object.is(a.getTime(), b.getTime())],
    ['URL', sameText],
    ['URLSearchParams', sameText],
  ]);

  // Compares deeply, and uses same for the parts. A property that is undefined counts as absent.
  const equal = (a, b, same = equal) => {
    if (Object.is(a, b)) return true;
    if (!isObject(a) || !isObject(b) || Array.isArray(a) !== Array.isArray(b)) return false;
    const sameContents = contentComparisons.get(classOf(a)) ?? contentComparisons.get(classOf(b));
    if (sameContents) return classOf(a) === classOf(b) && sameContents(a, b, same);
    if (a instanceof RegExp || a instanceof Error) return Object.getPrototypeOf(a) === Object.getPrototypeOf(b) && sameText(a, b);
    if (Array.isArray(a) && a.length !== b.length) return false;
    return Object.keys({ ...a, ...b }).every((key) => same(a[key], b[key]));
  };

  // Reports whether whole contains every property of part, at every depth.
  const matches = (whole, part) => {
    if (!isObject(part) || Array.isArray(part) || contentComparisons.has(classOf(part))) return matchesWhole(whole, part);
    return isObject(whole) && Object.keys(part).every((key) => matches(whole[key], part[key]));
  };

  // An object in an array has to be equal. One in a Map or a Set may match in part, as in Jest.
  const matchesWhole = (whole, part) => equal(whole, part, contentComparisons.has(classOf(part)) ? matches : matchesWhole);

  const thrownBy = (f) => {
    if (typeof f !== 'function') throw new TypeError('toThrow takes a function: expect(() => route(...)).toThrow()');
    try {
      f();
    } catch (error) {
      return { error };
    }
    return null;
  };

  const messageOf = (error) => (error instanceof Error ? error.message : String(error));

  const fits = (text, pattern) => (pattern instanceof RegExp ? pattern.test(text) : text.includes(pattern));

  // Each returns whether the check holds, the expectation, and optionally the actual result if that is not the value.
  const matchers = {
    toBe: (got, want) => [Object.is(got, want), describeValue(want)],
    toEqual: (got, want) => [equal(got, want), describeValue(want)],
    toMatchObject: (got, want) => [matches(got, want), `at least ${describeValue(want)}`],
    toMatch: (got, want) => [typeof got === 'string' && fits(got, want), `a text with ${describeValue(want)}`],
    toContain: (got, want) => [got !== null && got !== undefined && typeof got.includes === 'function' && got.includes(want), `something with ${describeValue(want)}`],
    toHaveLength: (got, want) => [got !== null && got !== undefined && got.length === want, `a length of ${want}`],
    toBeNull: (got) => [got === null, 'null'],
    toBeUndefined: (got) => [got === undefined, 'undefined'],
    toBeDefined: (got) => [got !== undefined, 'something'],
    toBeTruthy: (got) => [Boolean(got), 'something true'],
    toBeFalsy: (got) => [!got, 'something false'],
    toBeGreaterThan: (got, want) => [got > want, `more than ${want}`],
    toBeGreaterThanOrEqual: (got, want) => [got >= want, `${want} or more`],
    toBeLessThan: (got, want) => [got < want, `less than ${want}`],
    toBeLessThanOrEqual: (got, want) => [got <= want, `${want} or less`],
    toBeCloseTo: (got, want, digits = 2) => [Math.abs(got - want) < 10 ** -digits / 2, `${want}, to ${digits} digits`],
    toThrow: (f, want) => {
      const thrown = thrownBy(f);
      const got = thrown ? `it throws ${describeValue(thrown.error)}` : 'it throws nothing';
      if (want === undefined) return [thrown !== null, 'an exception', got];
      return [thrown !== null && fits(messageOf(thrown.error), want), `an exception with ${describeValue(want)}`, got];
    },
  };

  const expect = (value) => {
    const checks = { not: {} };
    for (const [name, matcher] of Object.entries(matchers)) {
      checks[name] = (...want) => {
        const [holds, expected, got = describeValue(value)] = matcher(value, ...want);
        if (!holds) host.fail(name, expected, got);
      };
      checks.not[name] = (...want) => {
        const [holds, expected, got = describeValue(value)] = matcher(value, ...want);
        if (holds) host.fail(`not.${name}`, `not ${expected}`, got);
      };
    }
    return checks;
  };

  const only = (what, options, known) => {
    if (!isObject(options)) throw new TypeError(`${what} takes an object of options`);
    for (const key of Object.keys(options)) {
      if (!known.includes(key)) throw new TypeError(`${what} has no option ${JSON.stringify(key)}; expected one of ${known.join(', ')}`);
    }
  };

  const listOf = (value) => (Array.isArray(value) ? value : [value]);

  const request = (line, options = {}) => {
    only('request', options, ['headers', 'host', 'ip', 'id', 'listener', 'peer', 'subject', 'altNames', 'json', 'form', 'body', 'token']);
    const fields = [];
    for (const [name, values] of Object.entries(options.headers || {})) {
      for (const value of listOf(values)) fields.push(name, String(value));
    }
    const { host: authority = '', ip = '', id = '', listener = '', peer = '', subject = '', altNames = '' } = options;
    let body = options.json === undefined ? String(options.body ?? '') : JSON.stringify(options.json);
    if (options.form !== undefined) {
      body = String(new URLSearchParams(options.form));
      fields.push('Content-Type', 'application/x-www-form-urlencoded');
    }
    const claims = {};
    for (const [name, value] of Object.entries(options.token || {})) {
      if (value !== null) claims[name] = JSON.stringify(value);
    }
    return host.request(String(line), fields, authority, ip, id, listener, subject, body, claims, peer, altNames);
  };

  const context = (options = {}) => {
    only('context', options, ['down', 'load', 'ask', 'data', 'env', 'now']);
    const { down = [], load = {}, now = 0 } = options;
    const given = {};
    for (const key of ['data', 'env']) {
      if (key in options) given[key] = { value: freeze(JSON.parse(JSON.stringify(options[key]))), enumerable: true };
    }
    const ms = now instanceof Date ? now.getTime() : typeof now === 'string' ? Date.parse(now) : now;
    if (typeof ms !== 'number' || Number.isNaN(ms)) throw new TypeError(`context: ${describeValue(now)} is not a time`);
    const loads = Object.entries(load).map(([name, values]) => {
      only('load', values, ['errors', 'latency', 'inFlight']);
      return [name, values.errors || 0, values.latency || 0, values.inFlight || 0];
    });
    const replies = {};
    for (const [name, reply] of Object.entries(options.ask || {})) {
      const whole = typeof reply === 'number' ? { status: reply } : reply;
      only('ask', whole, ['status', 'headers', 'json', 'text']);
      if (whole.text !== undefined && typeof whole.text !== 'string') throw new TypeError(`ask: text is ${describeValue(whole.text)}; expected a string`);
      const headers = Object.entries(whole.headers || {}).map(([field, values]) => [field.toLowerCase(), listOf(values).map(String)]);
      replies[name] = JSON.stringify({ status: 200, ...whole, headers: Object.fromEntries(headers) });
    }
    return host.context(given, listOf(down).map(String), ms, loads, replies);
  };

  const freeze = (value) => {
    if (isObject(value)) Object.values(value).forEach(freeze);
    return Object.freeze(value);
  };

  let prefix = '';
  const test = (name, run) => {
    if (typeof run !== 'function') throw new TypeError('test takes a name and a function');
    host.test(prefix + String(name), run);
  };
  const describe = (name, define) => {
    const outer = prefix;
    prefix += `${name}: `;
    try {
      define();
    } finally {
      prefix = outer;
    }
  };

  return { test, it: test, describe, expect, request, context };
});
