// The types that the parts of the module share, and the parts of Node that they use. Those include some
// that @types/node leaves out.

/** What the module knows of the configuration. node.go puts this and the next three before the parts. */
declare const sidecar: {
  clusters: { name: string; host: string; port: number; intercept: boolean }[];
  /** The names of the called services, which are not among those clusters. */
  services: string[];
  /** Whether outbound.allow is set. */
  restricted: boolean;
};
/** Whether Node runs the module as its program. */
declare const isProgram: boolean;
/** Prints a line on standard error. */
declare function print(text: string): void;
/** Prints a line that also fails `outrider run --strict`. */
declare function warn(text: string): void;

type Environment = Record<string, string | undefined>;

interface Address {
  host: string;
  port: number;
}

/** What a tunnel carries: cleartext HTTP/1 for its host or for another one, cleartext HTTP/2, or anything else. */
type Content = 'http' | 'vhost' | 'h2c' | '';

interface Tunnel {
  proxy: Address;
  target: Address;
  content: () => Content;
  /** Those of the target, if the app has looked it up. */
  addresses: string[];
}

/** A socket whose TCP handle is about to connect. */
interface Connection {
  socket: Socket;
  handle: Handle;
  request: ConnectRequest;
}

interface Handle {
  /** The TCP handle below one for TLS. */
  _parent?: Handle;
  connect(request: ConnectRequest): number;
  connect6(request: ConnectRequest): number;
  getpeername(name: object): number;
  readStart(): number;
  readStop(): number;
}

interface ConnectRequest {
  oncomplete(status: number, ...result: unknown[]): unknown;
}

interface SystemError extends Error {
  code?: string;
  syscall?: string;
}

type Lookup = (host: string, hints: object, done: (error: SystemError | null, found?: string | { address: string }[], family?: number) => void) => void;

interface ConnectOptions {
  host?: string;
  port?: number | string;
  path?: string | null;
  socket?: Socket;
  blockList?: unknown;
  lookup?: Lookup;
  family?: number | string;
  autoSelectFamily?: boolean;
  localAddress?: string;
  servername?: string;
  secureContext?: unknown;
  ALPNProtocols?: unknown;
  ca?: string | string[];
  protocol?: string;
  method?: string;
  headers?: Record<string, unknown>;
}

interface SpawnOptions {
  file: string;
  args?: string[];
  cwd?: string;
  envPairs?: string[];
}

interface Origin {
  protocol?: string;
  hostname?: string;
  host?: string;
  port?: number | string;
}

interface Socket {
  connecting: boolean;
  destroyed: boolean;
  encrypted?: boolean;
  connect(this: Socket, ...args: any[]): Socket;
  emit(event: string, ...args: unknown[]): boolean;
  on(event: 'end' | 'close' | 'error', listener: () => void): this;
  removeListener(event: 'end' | 'close', listener: () => void): this;
  listenerCount(event: string): number;
  push(chunk: Buffer): boolean;
  destroy(error?: Error): this;
  _handle: Handle | null;
  _write(text: string, encoding: 'latin1', done: (error?: Error) => void): void;
  _writev(chunks: { chunk: string | Buffer }[], done: () => void): void;
}

interface ClientRequest {
  protocol: string;
  path: string;
  getHeader(name: string): unknown;
}

declare class Buffer {
  static from(text: string, encoding: 'latin1'): Buffer;
  slice(start: number, end: number): Buffer;
  toString(encoding: 'latin1'): string;
}

declare const URL: new (text: string) => Origin;
declare function queueMicrotask(task: () => void): void;
declare const process: {
  env: Environment;
  versions: { node: string; deno?: string; bun?: string };
  argv: string[];
  execArgv: string[];
  execPath: string;
};
declare const __filename: string;
declare function require(name: string): any;

declare module '_http_common' {
  class HTTPParser {
    static RESPONSE: number;
    static kOnExecute: number;
    [callback: number]: () => void;
    initialize(type: number, resource: object): void;
    consume(handle: Handle): void;
    unconsume(): void;
    getCurrentBuffer(): Buffer;
    close(): void;
  }
}

declare module 'child_process' {
  const children: { ChildProcess: { prototype: { spawn: Function } }; spawnSync: Function; execSync: Function; execFileSync: Function };
  export = children;
}

declare module 'crypto' {
  const X509Certificate: new (pem: string) => { subject: string };
}

declare module 'diagnostics_channel' {
  function channel(name: string): {
    subscribe(listener: (message: { connectParams: Origin; request: { origin: string | Origin; path: string; host?: string | null } }) => void): void;
  };
}

declare module 'dns' {
  const lookup: Lookup;
}

declare module 'fs' {
  const constants: { X_OK: number };
  function accessSync(path: string, mode: number): undefined;
  function existsSync(path: string): boolean;
  function readFileSync(path: string, encoding: 'latin1' | 'utf8'): string;
  function realpathSync(path: string): string;
  function statSync(path: string): { isFile(): boolean };
  function writeSync(descriptor: number, text: string): number;
}

declare module 'http' {
  const http: {
    Agent: { prototype: { createSocket: Function; getName(options?: ConnectOptions): string } };
    ClientRequest: { new (): ClientRequest; prototype: ClientRequest };
  };
  export = http;
}

declare module 'http2' {
  const http2: { connect: Function };
  export = http2;
}

declare module 'net' {
  const Socket: { new (): Socket; prototype: Socket };
  const BlockList: undefined | (new () => {
    addSubnet(network: string, bits: number, family: string): void;
    check(address: string, family: string): boolean;
  });
  function isIP(text: string): 0 | 4 | 6;
  function isIPv4(text: string): boolean;
  const getDefaultAutoSelectFamily: undefined | (() => boolean);
}

declare module 'path' {
  function basename(path: string): string;
  function resolve(...parts: string[]): string;
}

declare module 'timers' {
  function setImmediate(task: () => void): void;
  function setTimeout(task: () => void, ms: number): object;
  function clearTimeout(timer: object | undefined): void;
}

declare module 'tls' {
  const tls: { connect(...args: any[]): Socket; TLSSocket: new () => Socket };
  export = tls;
}

declare module 'worker_threads' {
  const threads: { isMainThread: boolean; Worker: Function };
  export = threads;
}
