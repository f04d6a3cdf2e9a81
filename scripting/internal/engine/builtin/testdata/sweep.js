// Returns calls of every built-in function with large operands, each as a name, a function that makes the
// operand, and one that uses it. An operand takes a sixteenth of the memory that a call may use.
(function (memory, node) {
  const text = (unit, bytes) => {
    while (unit.length < memory / 16 / bytes) unit += unit;
    return unit;
  };
  const ascii = text('"&', 1);
  const wide = text('\ufdfa\u0390', 2);
  const digits = text('1', 1);
  const list = (value) => Array(memory / 16 / 16 + 1).fill(value);
  const bytes = () => node.Buffer.alloc(memory / 16, 200);
  const large = {
    ascii: () => ascii, wide: () => wide, digits: () => digits, boxed: () => Object(ascii), converted: () => ({ toString: () => wide }),
    number: () => 1e6 - 1, numbers: () => list(1e-7 / 3), texts: () => list('"&'), boxes: () => Array(16).fill(Object(ascii)), holes: () => Array(1e6 - 1),
    bytes: () => new Uint8Array(bytes().buffer), json: () => `[${'{},'.repeat(memory / 48)}0]`,
  };
  const small = { text: () => '', form: () => 'NFKD', object: () => ({}) };

  // Methods of these prototypes are also called on the small values here.
  const instances = new Map([
    () => 'é', () => [1, 2], () => new Uint8Array(2), () => node.Buffer.alloc(2), () => /(.)/g, () => 1.5, () => new Date(0), () => new Map(), () => new Set(),
    () => new URL('http://a'), () => new URLSearchParams('a=1'), () => new TextEncoder(), () => new TextDecoder(), () => node.createHash('md5'),
    () => new Intl.NumberFormat(), () => new Intl.DateTimeFormat(), () => new PrefixMap({}), () => Object.bind(),
  ].map((make) => [Object.getPrototypeOf(make()), make]));
  const TypedArray = Object.getPrototypeOf(Uint8Array);
  instances.set(TypedArray.prototype, instances.get(Uint8Array.prototype)).set(TypedArray, () => Float64Array);

  const calls = [];
  function addCalls(name, f, self, isMethod) {
    for (const [kind, make] of Object.entries(large)) {
      const add = (form, call) => calls.push([`${name} ${form} ${kind}`, make, call]);
      add('first', (x) => f.call(self(), x));
      if (f.prototype) add('new', (x) => new f(x));
      if (isMethod) add('this', (x) => f.call(x));
      for (const [other, makeOther] of Object.entries(small)) {
        add(`after-${other}`, (x) => f.call(self(), makeOther(), x));
        if (isMethod) add(`this-with-${other}`, (x) => f.call(x, makeOther()));
      }
      add('all', (x) => f.call(isMethod ? x : self(), x, x));
      if (isMethod) add('this-with-function', (x) => f.call(x, Object));
    }
  }

  const seen = new Set();
  function visit(path, owner) {
    for (const key of Reflect.ownKeys(owner)) {
      let value = Object.getOwnPropertyDescriptor(owner, key).set;
      try { value = path.endsWith('.prototype') && value ? value : owner[key]; } catch { continue; }
      if (Object(value) !== value || seen.has(value) || key === 'constructor' || String(key).startsWith('%')) continue;
      seen.add(value);
      const name = `${path}.${String(key)}`;
      const isMethod = path.endsWith('.prototype');
      if (typeof value === 'function') addCalls(name, value, instances.get(owner) ?? (() => (isMethod ? {} : owner)), isMethod);
      visit(name, value);
    }
  }
  visit('', { globalThis, node, TypedArray, Hash: node.createHash('md5').constructor });

  for (const f of [
    (x) => ({ ...x }), (x) => [...x], ({ ...rest }) => rest, ([...rest]) => rest, (x) => { for (const key in x) return key; },
    (x) => { const { a: { ...rest } } = { a: x }; return rest; }, (x) => ({ ...x } = x),
  ]) addCalls(String(f), f, () => null, false);
  return calls;
});
