// Stands for @types/node, which not every package of Node has. It declares its globals in the same way:
// from within modules, and yielding to the DOM. Its members differ from those that scripts have.

declare var process: { pid: number };
declare var Buffer: { poolSize: number };

declare module 'node:url' {
  class URLSearchParams { keys(): IterableIterator<string> & { ofNode?: true }; }
  class URL { static revokeObjectURL(id: string): void; href: string; }
}

declare module 'node:util' {
  class TextEncoder { encode(text?: string): Uint8Array & { ofNode: true }; }
  class TextDecoder { decode(bytes?: Uint8Array | null): string; }
}

declare module 'node:crypto' {
  namespace webcrypto { interface Crypto { subtle: object } }
}

declare module 'node:worker_threads' {
  type TransferListItem = ArrayBuffer;
}

declare module 'node:globals' {
  import { webcrypto } from 'node:crypto';
  import * as url from 'node:url';
  import * as util from 'node:util';

  global {
    interface Console { dir(value: any, options?: { depth?: number }): void }
    interface URL extends url.URL {}
    interface URLSearchParams extends url.URLSearchParams {}

    var console: Console;
    var crypto: typeof globalThis extends { onmessage: any; crypto: infer T } ? T : webcrypto.Crypto;
    var URL: typeof globalThis extends { onmessage: any; URL: infer T } ? T : typeof url.URL;
    var URLSearchParams: typeof globalThis extends { onmessage: any; URLSearchParams: infer T } ? T : typeof url.URLSearchParams;
    var TextEncoder: typeof globalThis extends { onmessage: any; TextEncoder: infer T } ? T : typeof util.TextEncoder;
    var TextDecoder: typeof globalThis extends { onmessage: any; TextDecoder: infer T } ? T : typeof util.TextDecoder;
    function structuredClone<T>(value: T, options?: { transfer?: ArrayBuffer[] }): T;
  }
}
