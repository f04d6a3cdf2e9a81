// The latest snapshot of the sidecar, and the figures of the last minutes. All figures that are not
// about now cover the same time, WINDOW.

export const WINDOW = 240; // seconds, as the sidecar keeps them

export const state = {
  snapshot: null,
  series: new Map(), // cluster -> seconds, oldest first; '' is for requests without a cluster
  backends: new Map(), // cluster and address -> [attempts, failed] for each second
  recent: new Map(), // cluster -> its percentiles, which the sidecar computes from histograms
  failures: null, // groups of failed requests, see GET /failures; null: not known
  overdue: [], // some requests that have been waiting far longer than usual, from the same endpoint
};

export const backendKey = (cluster, address) => `${cluster} ${address}`;

const ranks = { down: 0, trial: 1, suspect: 2, draining: 3, pending: 3, up: 4 };

// worstFirst sorts backends by their state, and otherwise keeps their order.
export const worstFirst = (backends) => backends.toSorted((a, b) => ranks[a.state] - ranks[b.state]);

// take processes an event of the stream. fresh marks the first event of a connection, which
// contains the whole traffic history.
export function take(snapshot, fresh) {
  const { traffic, status } = snapshot;
  const before = fresh ? 0 : (state.snapshot?.traffic.last ?? 0);
  const ticks = Math.min(traffic.last - before, WINDOW);
  const append = (known, news) => [...(fresh ? [] : (known ?? [])), ...news].slice(-WINDOW);

  const series = new Map();
  for (const { cluster, seconds } of [...traffic.clusters, { cluster: '', seconds: traffic.unrouted }]) series.set(cluster, append(state.series.get(cluster), seconds));

  const attempts = new Map(traffic.attempts.map((one) => [backendKey(one.cluster, one.address), one.seconds]));
  const idle = Array(ticks).fill([0, 0]);
  const backends = new Map();
  for (const cluster of status.clusters) {
    for (const { address } of cluster.backends) {
      const key = backendKey(cluster.name, address);
      backends.set(key, append(state.backends.get(key), attempts.get(key) ?? idle));
    }
  }
  const recent = new Map([['', status.unrouted], ...status.clusters.map((one) => [one.name, one.recent])]);
  Object.assign(state, { series, backends, recent, snapshot });
}

// covered returns the number of seconds that the figures cover: less than WINDOW after a start.
export const covered = () => Math.min(state.snapshot?.traffic.last ?? 0, WINDOW);

// at returns the time of a second, counted back from the last one.
export const timeOf = (ago) => new Date(Date.parse(state.snapshot.at) - ago * 1000);

export const failedOf = (second) => second.failed + (second.unanswered ?? 0);

// lacksFailures reports whether the list of failures is empty, although requests have just failed.
export const lacksFailures = () => state.failures?.length === 0 && [...state.series.values()].some((seconds) => seconds.length && failedOf(seconds.at(-1)) > 0);

const counted = ['requests', 'failed', 'unanswered', 'limited', 'left', 'injected', 'mirrored', 'replayed'];

// totals returns the counts of some clusters.
export function totals(names) {
  const sum = Object.fromEntries(counted.map((one) => [one, 0]));
  for (const name of names) {
    for (const second of state.series.get(name) ?? []) {
      for (const one of counted) sum[one] += second[one] ?? 0;
    }
  }
  sum.rate = sum.requests / (covered() || 1);
  return sum;
}

// latencyOf returns the percentiles of a cluster in milliseconds; 0 if nothing was measured.
export const latencyOf = (name) => ({ p50: state.recent.get(name)?.p50_ms ?? 0, p99: state.recent.get(name)?.p99_ms ?? 0 });

// attemptsOf returns the attempts on a backend in each second, and their mean.
export function attemptsOf(cluster, address) {
  const rates = (state.backends.get(backendKey(cluster, address)) ?? []).map(([n]) => n);
  return { rates, rate: rates.reduce((sum, n) => sum + n, 0) / (covered() || 1) };
}

// problemsOf returns the problems that the sidecar reports for the requests to a cluster.
export const problemsOf = (name) => (state.snapshot.status.problems ?? []).filter((one) => one.cluster === name);

// overdueOf returns the problem of a cluster whose requests wait far longer than usual, or undefined.
export const overdueOf = (name) => problemsOf(name).find((one) => one.kind === 'waiting');
