// An app with Node's types.
import * as url from 'node:url';
import * as util from 'node:util';

export const classes: [typeof url.URL, typeof url.URLSearchParams, typeof util.TextEncoder, typeof util.TextDecoder] =
  [URL, URLSearchParams, TextEncoder, TextDecoder];
export const toGlobal = (address: url.URL, query: url.URLSearchParams): [URL, URLSearchParams] => [address, query];
export const subtle = crypto.subtle;
export const cloned: Parameters<typeof structuredClone> = [1, { transfer: [] }];
// @ts-expect-error: Node checks the options
console.dir(1, { depth: 'all' });
