// The parts of Node that the module uses. They include some that @types/node leaves out.

/** The addresses of the clusters, which node.go puts before the sources. */
declare const clusters: { name: string; host: string; port: number; intercept: boolean }[];

/** Prints a line on standard error. It comes from node.go too. */
declare function warn(text: string): void;

interface ConnectOptions {
  host?: string;
  hostname?: string;
  port?: number | string;
  path?: string | null;
  socket?: Socket;
  blockList?: unknown;
  lookup?: Function;
  localAddress?: string;
  onread?: unknown;
  servername?: string;
  secureContext?: unknown;
  ALPNProtocols?: unknown;
  timeout?: number;
  ca?: string | string[];
  protocol?: string;
  method?: string;
  headers?: Record<string, unknown>;
  agents?: { https?: { options?: Record<string, unknown> } };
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
  encrypted?: boolean;
  connect(this: Socket, ...args: any[]): Socket;
  emit(event: string, ...args: unknown[]): boolean;
  on(event: 'data', listener: (chunk: Buffer) => void): this;
  on(event: 'error', listener: (error: Error) => void): this;
  on(event: 'end' | 'close', listener: () => void): this;
  once(event: 'connect', listener: () => void): this;
  push(chunk: Buffer | null): boolean;
  write(chunk: Buffer, done: () => void): boolean;
  end(done: () => void): this;
  destroy(error?: Error): this;
  pause(): this;
  resume(): this;
  ref(...args: unknown[]): Socket;
  unref(...args: unknown[]): Socket;
  setKeepAlive(...args: unknown[]): Socket;
  setNoDelay(on: boolean): this;
  setTimeout(ms: number): this;
  _getpeername(): object;
  _getsockname(): object;
  _read(size: number): void;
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
  env: Record<string, string | undefined>;
  versions: { node: string };
  argv: string[];
  execArgv: string[];
  execPath: string;
};
declare const __filename: string;
declare const module: unknown;
declare const require: { (name: string): any; main: unknown };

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

declare module 'fs' {
  const constants: { X_OK: number };
  function accessSync(path: string, mode: number): undefined;
  function closeSync(descriptor: number): void;
  function existsSync(path: string): boolean;
  function openSync(path: string, flags: 'r'): number;
  function readFileSync(path: string, encoding: 'latin1' | 'utf8'): string;
  function readSync(descriptor: number, buffer: Uint8Array, offset: number, length: number, position: number): number;
  function realpathSync(path: string): string;
  function statSync(path: string): { isFile(): boolean };
  function writeSync(descriptor: number, text: string): number;
}

declare module 'http' {
  const http: {
    Agent: { prototype: { createSocket: Function; getName(options?: ConnectOptions): string } };
    ClientRequest: { new (): ClientRequest; prototype: ClientRequest };
    request: Function;
  };
  export = http;
}

declare module 'http2' {
  const http2: { connect: Function };
  export = http2;
}

declare module 'https' {
  const request: Function;
}

declare module 'net' {
  const Socket: { new (options: { allowHalfOpen: boolean }): Socket; prototype: Socket };
  const BlockList: undefined | (new () => {
    addSubnet(network: string, bits: number, family: string): void;
    check(address: string, family: string): boolean;
  });
  function isIP(text: string): 0 | 4 | 6;
}

declare module 'path' {
  function basename(path: string): string;
  function resolve(...parts: string[]): string;
}

declare module 'stream' {
  const Duplex: new (methods: {
    read(): void;
    write(chunk: Buffer, encoding: string, done: () => void): void;
    final(done: () => void): void;
  }) => { push(chunk: Buffer | null): boolean };
}

declare module 'tls' {
  const tls: { connect(...args: any[]): Socket };
  export = tls;
}

declare module 'worker_threads' {
  const threads: { isMainThread: boolean; Worker: Function };
  export = threads;
}
