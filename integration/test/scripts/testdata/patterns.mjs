// Random searches, for Node and for the sidecar. They avoid the differences that the manual lists.
export function trials(seed) {
  const below = (n) => (seed = (seed * 48271) % 2147483647) % n;
  const pick = (list) => list[below(list.length)];
  const some = (most, make) => Array.from({ length: below(most + 1) }, make).join('');
  const chars = String.raw`a a b b A é 😀 \/ . \d \w \W \s \S \n \u00e9 \ud83d\ude00 [ab] [^a] [^] [(/] [\s\S] [^\S\n] [\Sa] [\\S]`.split(' ');
  const counts = ['*', '+', '?', '*?', '+?', '{2}', '{0,2}'];

  function pattern(backtracks) {
    let names = 0;
    const terms = [
      () => pick(chars), () => pick(chars), () => pick(chars) + pick(counts), () => pick(['^', '$', '\\b']),
      () => `(${pick(chars)}|${pick(chars)}${pick(chars)})${pick(counts)}`,
      (depth) => `${pick(['(', '(?:', `(?<userId_${names++}>`])}${choice(depth + 1)})`,
    ];
    if (backtracks) {
      terms.push((depth) => `${pick(['(?=', '(?!', '(?<=', '(?<!'])}${choice(depth + 1)})`);
      terms.push(() => `(?<same${names}>${pick(chars)})\\k<same${names++}>`);
    }
    const sequence = (depth) => some(3, () => (depth > 1 ? pick(chars) : pick(terms)(depth)));
    const choice = (depth) => sequence(depth) + some(1, () => `|${sequence(depth)}`);
    return choice(0);
  }

  const show = (m) => m && [[...m], m.index, m.groups];
  const template = () => some(3, () => pick(['-', 'é', '$', '$$', '$&', '$`', "$'", '$0', '$1', '$2', '$01', '$10', '$<', '$<userId_0>', '$<>']));
  const searches = {
    exec: (re, text) => [show(re.exec(text)), show(re.exec(text))],
    test: (re, text) => [re.test(text), re.test(text)],
    match: (re, text) => show(text.match(re)),
    matchAll: (re, text) => [...text.matchAll(re)].map(show),
    search: (re, text) => text.search(re),
    split: (re, text) => text.split(re, pick([undefined, undefined, 0, 2, -1])),
    replace: (re, text) => text.replace(re, template()),
    // With the flags g and u, Node 20 sometimes passes '' for a group that took no part.
    callback: (re, text) => text.replace(re, (...all) => JSON.stringify(all, (key, v) => (re.unicode ? v ?? '' : v))),
    string: (re, text) => text[pick(['replace', 'replaceAll'])](pick(['', 'a', 'ab', 'é']), template()),
  };

  const lines = [];
  for (let i = 0; i < 100; i++) {
    const re = new RegExp(pattern(below(4) === 0), [...'ggimsuy'].filter(() => below(3) === 0).join('').replace('gg', 'g'));
    const alphabet = [...pick(['aab', 'abA1 /\n', re.unicode ? 'ab éÉ' : 'ab é😀', 'ab😀'])];
    const text = some(7, () => pick(alphabet));
    const name = pick(Object.keys(searches));
    const from = [...text].slice(0, below(3)).join('').length;
    re.lastIndex = from;
    let result;
    try {
      result = searches[name](re, text);
    } catch (error) {
      result = error.name;
    }
    lines.push(`${name} ${re} ${JSON.stringify([text, from, result, re.lastIndex])}`);
  }
  return lines.join('\n');
}

export const route = (req) => ({ respond: { body: trials(Number(req.id)) } });
