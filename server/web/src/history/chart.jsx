// @ts-check
// One figure, with a line for each node and a dashed mark for each event.

import { useMemo, useState } from "preact/hooks";
import { clock } from "../lib/format.js";
import { navigate } from "../lib/router.js";
import { cssColor, Panel, Plot } from "../ui/index.js";
import { valuesAt } from "./model.js";

/** @import uPlot from "uplot" */
/** @import { Mark, NodeHistory } from "./model.js" */
/** @typedef {{key: string, title: string, format: (value: number) => string}} Figure */

const COLORS = ["--accent", "--code-keyword", "--code-number", "--info", "--ok", "--muted"];

/** @param {{figure: Figure, nodes: NodeHistory[], times: number[], marks: Mark[]}} props */
export function Chart({ figure: { key, title, format }, nodes, times, marks }) {
  const [pointed, setPointed] = useState(/** @type {number | null | undefined} */ (null));
  const data = useMemo(() => [times, ...nodes.map((node) => valuesAt(node, key, times))], [nodes, times]);
  /** @type {(library: typeof uPlot) => Partial<uPlot.Options>} */
  const options = (library) => ({
    ms: 1,
    tzDate: (time) => library.tzDate(new Date(time), "Etc/UTC"),
    padding: [8, 40, 0, 0],
    cursor: { y: false, drag: { setScale: false }, points: { show: false } },
    hooks: { setCursor: [(plot) => setPointed(plot.cursor.idx)], setSelect: [zoom], draw: [(plot) => drawMarks(plot, marks)] },
    scales: {
      x: { range: [times[0] - 1000, times[times.length - 1] + 1000] },
      y: { range: (_, __, most) => [0, Math.max(1, (most ?? 0) * 1.15)] },
    },
    axes: [
      { size: 30, gap: 10, space: 100, grid: { show: false }, values: (_, ticks) => ticks.map(clock) },
      { size: 68, space: 28, values: (_, ticks) => ticks.map(format) },
    ],
    series: [
      {},
      ...nodes.map((_, i) => ({ stroke: cssColor(COLORS[i % COLORS.length]), width: 1.5, points: { size: 4, filter: isolated } })),
    ],
  });
  const at = pointed ?? times.indexOf(Math.max(...nodes.map((node) => node.times_millis.at(-1) ?? 0)));
  return (
    <Panel title={title} actions={<small>{clock(times[at])}</small>}>
      <Plot label={`${title} over time`} height={140} data={data} options={options} deps={[data, marks]} />
      <div class="row pad">
        {nodes.map((node, i) => {
          const value = data[i + 1][at];
          return (
            <span key={node.id}>
              <span class="dot" style={{ background: `var(${COLORS[i % COLORS.length]})` }} /> <span class="muted">{node.name}</span>{" "}
              <strong>{value == null ? "–" : format(value)}</strong>
            </span>
          );
        })}
      </div>
    </Panel>
  );
}

/**
 * Returns the positions of the values between two gaps, which no line shows.
 *
 * @param {uPlot} plot
 * @param {number} series
 */
function isolated(plot, series) {
  const values = plot.data[series];
  return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
}

/** @param {uPlot} plot */
function zoom(plot) {
  const { left, width } = plot.select;
  const [from, to] = [left, left + width].map((position) => Math.round(plot.posToVal(position, "x")));
  if (width > 4) navigate("history", { from, to });
}

/**
 * @param {uPlot} plot
 * @param {Mark[]} marks
 */
function drawMarks(plot, marks) {
  const { ctx: canvas, bbox: box } = plot;
  canvas.save();
  canvas.setLineDash([4, 4]);
  canvas.lineWidth = devicePixelRatio;
  for (const { millis, tone } of marks) {
    const x = plot.valToPos(millis, "x", true);
    canvas.strokeStyle = cssColor(`--${tone}-vivid`)();
    canvas.beginPath();
    canvas.moveTo(x, box.top);
    canvas.lineTo(x, box.top + box.height);
    canvas.stroke();
  }
  canvas.restore();
}
