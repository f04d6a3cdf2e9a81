// Defines features of the language that are newer than the engine. Go calls this function when a
// script first uses one of them. Each result is installed at the place that its key names.
(function () {
  'use strict';

  const groups = (items, keyOf, add) => {
    if (typeof keyOf !== 'function') throw new TypeError('groupBy needs a function');
    let i = 0;
    for (const item of items) add(keyOf(item, i++), item);
  };

  const callable = (f, what) => {
    if (typeof f !== 'function') throw new TypeError(`${what} needs a function`);
    return f;
  };

  const count = (n, what) => {
    const limit = Math.trunc(Number(n));
    if (!(limit >= 0)) throw new RangeError(`${what} needs a number that is not negative`);
    return limit;
  };

  // The methods of Iterator.prototype (ECMA-262, section 27.1.4). They are generic, and lazy where
  // the specification says so.
  const iterating = (it) => ({ [Symbol.iterator]: () => it });
  const lazily = {
    *map(f) { let i = 0; for (const x of iterating(this)) yield f(x, i++); },
    *filter(f) { let i = 0; for (const x of iterating(this)) if (f(x, i++)) yield x; },
    *flatMap(f) { let i = 0; for (const x of iterating(this)) yield* f(x, i++); },
    *take(n) { if (n > 0) for (const x of iterating(this)) { yield x; if (--n <= 0) return; } },
    *drop(n) { for (const x of iterating(this)) if (n-- <= 0) yield x; },
  };
  const iterator = {
    map(f) { return lazily.map.call(this, callable(f, 'map')); },
    filter(f) { return lazily.filter.call(this, callable(f, 'filter')); },
    flatMap(f) { return lazily.flatMap.call(this, callable(f, 'flatMap')); },
    take(n) { return lazily.take.call(this, count(n, 'take')); },
    drop(n) { return lazily.drop.call(this, count(n, 'drop')); },
    toArray() { return [...iterating(this)]; },
    forEach(f) { let i = 0; for (const x of iterating(this)) f(x, i++); },
    some(f) { let i = 0; for (const x of iterating(this)) if (f(x, i++)) return true; return false; },
    every(f) { let i = 0; for (const x of iterating(this)) if (!f(x, i++)) return false; return true; },
    find(f) { let i = 0; for (const x of iterating(this)) if (f(x, i++)) return x; return undefined; },
    reduce(f, ...start) {
      let [i, some, sum] = [0, start.length > 0, start[0]];
      for (const x of iterating(this)) {
        sum = some ? f(sum, x, i) : x;
        some = true;
        i++;
      }
      if (!some) throw new TypeError('Reduce of empty iterator with no initial value');
      return sum;
    },
  };

  const prototype = Object.getPrototypeOf(Object.getPrototypeOf([][Symbol.iterator]()));
  const Iterator = function Iterator() {
    if (new.target === undefined || new.target === Iterator) throw new TypeError('Iterator is an abstract class');
  };
  Iterator.prototype = prototype;
  Iterator.from = (value) => {
    const it = typeof value[Symbol.iterator] === 'function' ? value[Symbol.iterator]() : value;
    return it instanceof Iterator ? it : (function* () { yield* iterating(it); })();
  };

  return {
    global: { Iterator },
    iterator,
    Object: {
      groupBy(items, keyOf) {
        const result = Object.create(null);
        groups(items, keyOf, (key, item) => { (result[key] ??= []).push(item); });
        return result;
      },
    },
    Map: {
      groupBy(items, keyOf) {
        const result = new Map();
        groups(items, keyOf, (key, item) => {
          if (!result.has(key)) result.set(key, []);
          result.get(key).push(item);
        });
        return result;
      },
    },
    Error: {
      captureStackTrace(object) {
        const { stack } = new Error(object.message);
        Object.defineProperty(object, 'stack', { value: stack, writable: true, configurable: true });
      },
    },
  };
});
