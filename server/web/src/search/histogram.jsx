// The number of documents over time. A click, a drag or the keyboard chooses the bars to zoom into.

import { useState } from "preact/hooks";
import { count, plural } from "../lib/format.js";
import { Button } from "../ui/index.js";
import { absolute, stampFor } from "./time.js";

export function Histogram({ bars, interval, field, onRange }) {
  // The bar that is pointed at, and the other end of the selection.
  const [cursor, setCursor] = useState();
  const last = bars.length - 1;
  const clamp = (i) => Math.max(0, Math.min(last, i));
  const ends = ({ at, anchor = at }) => [clamp(Math.min(at, anchor)), clamp(Math.max(at, anchor))];
  const [low, high] = cursor ? ends(cursor) : [0, last];
  const most = Math.max(1, ...bars.map((bar) => bar.count));
  const label = (millis) => stampFor(millis, interval.millis);
  const total = bars.slice(low, high + 1).reduce((sum, bar) => sum + bar.count, 0);
  const described = `${label(bars[low].from)} to ${label(bars[high].to)}: ${plural(total, "document")}`;

  const caption = `By ${field}. A bar is ${interval.name}; the highest has ${count(most)}. Drag to zoom in.`;

  const zoom = (chosen) => {
    const [from, to] = ends(chosen);
    setCursor();
    onRange(absolute(bars[from].from, bars[to].to));
  };
  const zoomOut = () => {
    const [from, to] = [bars[0].from, bars[last].to];
    onRange(absolute(from - (to - from) / 2, to + (to - from) / 2));
  };
  const under = (event) => {
    const { left, width } = event.currentTarget.getBoundingClientRect();
    return clamp(Math.floor(((event.clientX - left) / width) * bars.length));
  };
  const press = (event) => {
    if (event.button !== 0) return;
    event.currentTarget.setPointerCapture(event.pointerId);
    const at = under(event);
    setCursor({ at, anchor: at, isDragging: true });
  };
  const move = (event) => {
    const at = under(event);
    setCursor((before) => (before?.isDragging ? { ...before, at } : { at }));
  };
  const type = (event) => {
    const before = cursor?.at ?? last;
    const at = { ArrowLeft: before - 1, ArrowRight: before + 1, Home: 0, End: last }[event.key];
    if (at !== undefined) setCursor({ at: clamp(at), anchor: event.shiftKey ? (cursor?.anchor ?? before) : undefined });
    else if (event.key === "Enter") zoom(cursor ?? { at: last });
    else if (event.key === "-") zoomOut();
    else return;
    event.preventDefault();
  };
  return (
    <div class="search-histogram">
      <div class="row">
        <small class="grow">{cursor ? described : caption}</small>
        <Button small kind="quiet" icon="minus" onClick={zoomOut}>
          Zoom out
        </Button>
      </div>
      <div
        class="search-bars"
        role="slider"
        tabIndex={0}
        aria-label="Documents over time. Arrows move, Shift selects, Enter zooms in."
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={high}
        aria-valuetext={described}
        onPointerDown={press}
        onPointerMove={move}
        onPointerUp={(event) => cursor?.isDragging && zoom({ ...cursor, at: under(event) })}
        onPointerLeave={() => setCursor()}
        onPointerCancel={() => setCursor()}
        onBlur={() => setCursor()}
        onKeyDown={type}
      >
        {bars.map((bar, i) => (
          <span key={bar.from} class={cursor && i >= low && i <= high ? "chosen" : ""}>
            {bar.count > 0 && <span style={{ height: `${(100 * bar.count) / most}%` }} />}
          </span>
        ))}
      </div>
      <div class="search-axis" aria-hidden="true">
        <small>{label(bars[0].from)}</small>
        {bars.length > 3 && <small>{label((bars[0].from + bars[last].to) / 2)}</small>}
        <small>{label(bars[last].to)}</small>
      </div>
    </div>
  );
}
