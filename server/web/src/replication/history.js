// The last minutes of lag and throughput, for the curves. They exist only in this page: Prometheus is for longer.

const SAMPLES_MAX = 300;
/** A longer time between two samples is drawn as a gap. */
const GAP_MILLIS = 5000;

export class History {
  /** Epoch seconds. */
  times = [];
  /** For each follower and each link, by its key: `seconds` and `rate`, as long as `times`. */
  #series = new Map();

  /** Adds a sample of an `overview`. */
  record(millis, { followers, links }) {
    if (millis - this.times.at(-1) * 1000 > GAP_MILLIS) this.#add(millis - 1000, []);
    this.#add(millis, [...followers, ...links]);
  }

  #add(millis, things) {
    const values = new Map(things.map((thing) => [thing.key, thing]));
    const unknown = () => this.times.map(() => null);
    for (const key of values.keys()) {
      if (!this.#series.has(key)) this.#series.set(key, { seconds: unknown(), rate: unknown() });
    }
    const append = (list, value) => [...list.slice(1 - SAMPLES_MAX), value ?? null];
    this.times = append(this.times, millis / 1000);
    for (const [key, series] of this.#series) {
      series.seconds = append(series.seconds, values.get(key)?.lag?.seconds);
      series.rate = append(series.rate, values.get(key)?.rate);
      if (!values.has(key) && series.seconds.every((value) => value === null)) this.#series.delete(key);
    }
  }

  of(key) {
    return this.#series.get(key) ?? { seconds: this.times.map(() => null), rate: this.times.map(() => null) };
  }
}
