// Lag and throughput over the last minutes.

import { useMemo, useState } from "preact/hooks";
import { clock, count, seconds } from "../lib/format.js";
import { cssColor, Plot } from "../ui/index.js";

const WINDOW_SECONDS_MIN = 60;
const COLORS = ["--accent", "--code-keyword", "--code-number", "--info"];
const perSecond = (value) => (value == null ? "–" : `${count(Math.round(value))}/s`);
const compact = new Intl.NumberFormat("en-US", { notation: "compact" });

/** Two charts with one line for each of `lines`, which are `{key, name}`. */
export function Curves({ history, lines }) {
  return (
    <div class="curves">
      <Curve
        title="Lag"
        field="seconds"
        format={seconds}
        tick={(value) => `${compact.format(value)} s`}
        least={1}
        {...{ history, lines }}
      />
      <Curve title="Operations replicated" field="rate" format={perSecond} tick={compact.format} least={10} {...{ history, lines }} />
    </div>
  );
}

function Curve({ title, field, format, tick, least, history, lines }) {
  const [pointed, setPointed] = useState(null);
  const keys = lines.map(({ key }) => key).join(" ");
  const data = useMemo(() => [history.times, ...lines.map(({ key }) => history.of(key)[field])], [history.times, keys]);
  const options = () => ({
    padding: [8, 26, 0, 0],
    cursor: { y: false, drag: { x: false }, points: { show: false } },
    hooks: { setCursor: [(plot) => setPointed(plot.cursor.idx)] },
    scales: {
      x: { range: () => windowOf(history.times) },
      y: { range: (_, __, most) => [0, Math.max(least, (most ?? 0) * 1.15)] },
    },
    axes: [
      { size: 24, space: 90, grid: { show: false }, values: (_, times) => times.map((time) => clock(time * 1000)) },
      { size: 48, space: 28, values: (_, values) => values.map(tick) },
    ],
    series: [
      {},
      ...lines.map((_, i) => {
        const stroke = cssColor(COLORS[i % COLORS.length]);
        return { stroke, fill: () => `${stroke()}22`, width: 2, points: { show: false } };
      }),
    ],
  });
  const at = pointed ?? history.times.length - 1;
  const values = lines.map((line, i) => ({ ...line, color: COLORS[i % COLORS.length], text: format(data[i + 1][at]) }));
  return (
    <div class="panel curve">
      <div class="row">
        <h2 class="grow">{title}</h2>
        {values.map(({ key, name, color, text }) => (
          <span key={key} class="reading">
            <span class="dot" style={{ background: `var(${color})` }} />
            <span class="muted">{name}</span>
            <strong>{text}</strong>
          </span>
        ))}
      </div>
      <Plot label={`${title} over the last minutes`} height={116} data={data} options={options} deps={[keys]} />
    </div>
  );
}

function windowOf(times) {
  const last = times.at(-1) ?? Date.now() / 1000;
  return [Math.min(times[0] ?? last, last - WINDOW_SECONDS_MIN), last];
}

/** The last minute of a follower's lag, without axes. */
export function Sparkline({ values }) {
  const recent = values.slice(-60);
  const most = Math.max(1, ...recent);
  const point = (value, i) =>
    `${recent[i - 1] == null ? "M" : "L"}${(60 - recent.length + i) * 1.5 + 1},${(21 - (value / most) * 19).toFixed(1)}h0`;
  return (
    <svg class="sparkline" viewBox="0 0 92 24" aria-hidden="true">
      <path d={recent.map((value, i) => (value == null ? "" : point(value, i))).join("")} />
    </svg>
  );
}
