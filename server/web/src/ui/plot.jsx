// uPlot as a component that follows its box's width and the theme.

import { useLayoutEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";

/** Returns a function that reads a design token. uPlot calls it at each drawing: `stroke: cssColor("--accent")`. */
export function cssColor(token) {
  return () => getComputedStyle(document.documentElement).getPropertyValue(token).trim();
}

function themed(axis) {
  const line = { stroke: cssColor("--line"), width: 1 };
  return { stroke: cssColor("--muted"), font: "11px system-ui, sans-serif", grid: line, ticks: { show: false }, ...axis };
}

/** `options(uPlot)` returns uPlot's options, and is called again when `deps` change. `label` says in words what the chart shows. */
export function Plot({ label, height, data, options, deps = [] }) {
  const box = useRef();
  const plot = useRef();
  useLayoutEffect(() => {
    const { axes = [{}, {}], ...rest } = options(uPlot);
    const size = () => ({ width: box.current?.clientWidth ?? 0, height });
    const made = new uPlot({ ...size(), legend: { show: false }, axes: axes.map(themed), ...rest }, data, box.current);
    plot.current = made;
    const resizes = new ResizeObserver(() => made.setSize(size()));
    resizes.observe(box.current);
    const themes = new MutationObserver(() => made.redraw(false));
    themes.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    return () => {
      resizes.disconnect();
      themes.disconnect();
      made.destroy();
    };
  }, [height, ...deps]);
  useLayoutEffect(() => plot.current.setData(data), [data]);
  return <div ref={box} class="plot" role="img" aria-label={label} style={{ height: `${height}px` }} />;
}
