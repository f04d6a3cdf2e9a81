// The parts of node:buffer and node:crypto that scripts can import. Go calls this function when a
// script first needs one of them; host provides what is implemented in Go. Messages name the type
// of a wrong argument and never its value, which may be a key.
(function (host) {
  'use strict';

  const fail = (Type, code, message) => {
    throw Object.assign(new Type(message), { code });
  };

  const wrongType = (what, expected, value) => {
    const kind = value === null || value === undefined ? value : `of type ${typeof value}`;
    fail(TypeError, 'ERR_INVALID_ARG_TYPE', `${what} is ${kind}; expected ${expected}`);
  };

  const encodings = new Map(Object.entries({
    utf8: 'utf8', 'utf-8': 'utf8', hex: 'hex', base64: 'base64', base64url: 'base64url', latin1: 'latin1', binary: 'latin1', ascii: 'ascii',
    utf16le: 'utf16le', 'utf-16le': 'utf16le', ucs2: 'utf16le', 'ucs-2': 'utf16le',
  }));

  const encodingOf = (name = 'utf8') => encodings.get(name) ?? encodings.get(String(name).toLowerCase()) ??
    fail(TypeError, 'ERR_UNKNOWN_ENCODING', 'unknown encoding; expected utf8, hex, base64, base64url, latin1, ascii or utf16le');

  // Returns the bytes of an ArrayBuffer or of a view, without a copy; undefined for other values.
  const viewOf = (value) => {
    if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
    return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined;
  };

  const bytesOf = (what, value, encoding) => {
    if (typeof value === 'string') return Buffer.from(value, encoding);
    return viewOf(value) ?? wrongType(what, 'a string, a Buffer or a typed array', value);
  };

  // Is bytesOf for the host, which also takes a text as UTF-8.
  const dataOf = (what, value, encoding) => (typeof value === 'string' && !encoding || host.isBytes(value) ? value : bytesOf(what, value, encoding));

  // Returns the position of a text, a byte or a sequence of bytes; -1 if it is absent.
  const search = (buffer, backward, value, offset, encoding) => {
    if (typeof offset === 'string') return search(buffer, backward, value, undefined, offset);
    const wanted = typeof value === 'number' ? Uint8Array.of(value) : bytesOf('the value to search for', value, encoding);
    let at = Math.trunc(offset);
    if (Number.isNaN(at)) at = backward ? buffer.length : 0;
    if (at < 0) at += buffer.length;
    if (at < 0 && backward && wanted.length > 0) return -1;
    return host.search(buffer, wanted, at, backward);
  };

  // A method of Uint8Array is replaced if Node's gives another result.
  class Buffer extends Uint8Array {
    static from(value, encodingOrOffset, length) {
      if (typeof value === 'string') return host.decode(value, encodingOf(encodingOrOffset || undefined));
      if (value instanceof ArrayBuffer) return new Buffer(value, encodingOrOffset, length);
      if (host.isBytes(value)) return host.copyBytes(value);
      if (value instanceof Uint8Array) return Buffer.concat([value]);
      if (typeof value?.length === 'number' && typeof value === 'object') return new Buffer(value);
      return wrongType('the argument of Buffer.from', 'a string, a list, a Buffer or an ArrayBuffer', value);
    }

    static concat(list, length) {
      if (!Array.isArray(list)) wrongType('the argument of Buffer.concat', 'a list', list);
      for (const part of list) {
        if (!(part instanceof Uint8Array)) wrongType('an item for Buffer.concat', 'a Buffer or a Uint8Array', part);
      }
      const whole = Buffer.alloc(length ?? list.reduce((sum, part) => sum + part.length, 0));
      let at = 0;
      for (const part of list) {
        const fitting = viewOf(part).subarray(0, whole.length - at);
        whole.set(fitting, at);
        at += fitting.length;
      }
      return whole;
    }

    static alloc(size, fill = 0) {
      if (typeof size !== 'number') wrongType('the size for Buffer.alloc', 'a number', size);
      if (typeof fill !== 'number') wrongType('the value for Buffer.alloc', 'a number', fill);
      const made = host.allocate(size);
      return fill ? made.fill(fill) : made;
    }

    static byteLength(value, encoding) { return bytesOf('the argument of Buffer.byteLength', value, encoding).length; }
    static isBuffer(value) { return value instanceof Buffer; }

    toString(encoding, start = 0, end = Infinity) {
      if (start === 0 && end === Infinity && host.isBytes(this)) return host.encode(this, encodingOf(encoding));
      return host.encode(viewOf(this).subarray(Math.max(start, 0), Math.max(end, 0)), encodingOf(encoding));
    }

    toLocaleString(...options) { return this.toString(...options); }
    toJSON() { return { type: 'Buffer', data: Array.from(this) }; }

    equals(other) {
      if (!(other instanceof Uint8Array)) wrongType('the argument of equals', 'a Buffer or a Uint8Array', other);
      return host.equal(this, other);
    }

    indexOf(value, offset, encoding) { return search(this, false, value, offset, encoding); }
    lastIndexOf(value, offset, encoding) { return search(this, true, value, offset, encoding); }
    includes(value, offset, encoding) { return this.indexOf(value, offset, encoding) >= 0; }

    fill(value, start, end) {
      if (typeof value !== 'number') wrongType('the value for fill', 'a number', value);
      return super.fill(value, start, end);
    }

    subarray(start, end) {
      const part = viewOf(this).subarray(start, end);
      return new Buffer(part.buffer, part.byteOffset, part.length);
    }

    slice(start, end) { return this.subarray(start, end); }
  }

  for (const [name, type] of Object.entries({ UInt8: 'Uint8', UInt16BE: 'Uint16', UInt16LE: 'Uint16', UInt32BE: 'Uint32', UInt32LE: 'Uint32' })) {
    function value(offset = 0) {
      return new DataView(this.buffer, this.byteOffset, this.length)[`get${type}`](offset, name.endsWith('LE'));
    }
    Object.defineProperty(Buffer.prototype, `read${name}`, { value, writable: true, configurable: true });
  }

  class Hash {
    #state;

    constructor(state) { this.#state = state; }

    #open() {
      return this.#state ?? fail(Error, 'ERR_CRYPTO_HASH_FINALIZED', 'digest was already called: create a hash for each value, inside route');
    }

    update(data, encoding) {
      host.update(this.#open(), dataOf('the data for update', data, encoding));
      return this;
    }

    digest(encoding) {
      const state = this.#open();
      this.#state = undefined;
      return !encoding || encoding === 'buffer' ? host.digest(state) : host.digest(state, encodingOf(encoding));
    }

    copy() { return new Hash(host.copy(this.#open())); }
  }

  const algorithmOf = (name) => (typeof name === 'string' ? name : wrongType('the algorithm', "a name such as 'sha256'", name));

  const createHash = (algorithm) => new Hash(host.hash(algorithmOf(algorithm)));

  const createHmac = (algorithm, key, options) => {
    if (key === undefined) fail(TypeError, 'ERR_INVALID_ARG_TYPE', 'the key for createHmac is undefined; a variable of ctx.env must be set, and listed in script.secrets');
    return new Hash(host.hash(algorithmOf(algorithm), dataOf('the key for createHmac', key, options?.encoding)));
  };

  const hash = (algorithm, data, encoding = 'hex') => createHash(algorithm).update(data).digest(encoding);

  const comparable = (value) => (host.isBytes(value) ? value : viewOf(value) ?? wrongType('an argument of timingSafeEqual', 'bytes: write Buffer.from(text)', value));

  const timingSafeEqual = (first, second) => {
    const a = comparable(first), b = comparable(second);
    if (host.lengthOf(a) !== host.lengthOf(b)) {
      fail(RangeError, 'ERR_CRYPTO_TIMING_SAFE_EQUAL_LENGTH', 'the arguments of timingSafeEqual differ in length: write a.length === b.length && timingSafeEqual(a, b)');
    }
    return host.equal(a, b);
  };

  const randomBytes = (size) => {
    const bytes = Buffer.alloc(size);
    bytes.set(new Uint8Array(host.randomBytes(bytes.length)));
    return bytes;
  };

  return { Buffer, createHash, createHmac, hash, timingSafeEqual, randomBytes, randomUUID: host.randomUUID };
});
