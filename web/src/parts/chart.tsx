// Bars over time. A step in which a node was away is hatched, and a step without figures has no bar.
import { useRef, useState } from "preact/hooks";
import type { Counts, Point } from "../api";
import { t } from "../texts";
import { texts } from "../texts/home";

/** *kind* is the class of its colour; *read* returns null where there is nothing to measure. */
export type Series = { label: string; kind: string; read: (counts: Counts, seconds: number, point: Point) => number | null };

const DAY_S = 86_400;
const HEIGHT = 100;

/** Return the next round number above *value*, whose half is round too. */
function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value || 1));
  return unit * [1, 2, 3, 4, 6, 8, 10].find((times) => times * unit >= value)!;
}

const format = (at: number, how: Intl.DateTimeFormatOptions) => new Date(at * 1000).toLocaleString("en-GB", how);
const CLOCK = { hour: "2-digit", minute: "2-digit" } as const;
const DAY = { day: "numeric", month: "short" } as const;

/** Return the ticks of the time axis at round local times, each with its place from 0 to 1. */
function findTicks(first: number, length: number): [number, string][] {
  const apart = length > 7 * DAY_S ? 7 * DAY_S : length > DAY_S ? 2 * DAY_S : length / 4;
  const offset = new Date(first * 1000).getTimezoneOffset() * 60;
  const found: [number, string][] = [];
  for (let at = Math.ceil((first - offset) / apart) * apart + offset; at < first + length; at += apart) {
    found.push([(at - first) / length, format(at, length > DAY_S ? DAY : CLOCK)]);
  }
  return found.filter(([place]) => place > 0.06 && place < 0.94);
}

/** Return a path through the *values*, scaled so that *most* is at the top; null leaves a gap. */
function linePath(values: (number | null)[], most: number): string {
  const y = (value: number) => HEIGHT - (value / most) * HEIGHT;
  // A value between two gaps is a short dash.
  return values.map((value, n) => (value === null ? "" : (values[n - 1] ?? null) === null ? `M${n + 0.2} ${y(value)}h0.6` : `L${n + 0.5} ${y(value)}`)).join("");
}

const readAll = (points: Point[], read: Series["read"]) => points.map((point) => point.counts && read(point.counts, Math.max(1, point.seconds), point));

/** The course of one figure, without axes. */
export function Sparkline({ points, read }: { points: Point[]; read: Series["read"] }) {
  const values = readAll(points, read);
  if (values.filter((value) => value !== null).length < 3) return null;
  return (
    <svg class="sparkline" viewBox={`0 0 ${points.length} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      <path d={linePath(values, Math.max(...values.map(Number)) || 1)} />
    </svg>
  );
}

type Props = {
  label: string; points: Point[]; step: number; series: Series[]; unit: (value: number) => string;
  /** Draw a line for each series, to compare them. */
  hasLines?: boolean;
  /** Round the top of the scale in multiples of this. */
  scaleUnit?: number;
  /** Returns the address to which a bar leads. */
  linkOf?: ((point: Point) => string) | undefined;
};

/** The *series* are stacked, the first at the bottom. */
export function Chart(props: Props) {
  const { label, points, step, series, unit, hasLines, scaleUnit = 1, linkOf } = props;
  const [chosen, choose] = useState(-1);
  const pointerType = useRef("");
  const columns = series.map(({ read }) => readAll(points, read));
  const values = points.map((_, n) => columns.map((column) => column[n] ?? null));
  const upTo = (row: (number | null)[], end?: number) => row.slice(0, end).reduce<number>((sum, value) => sum + (value ?? 0), 0);
  const most = scaleUnit * roundUp(Math.max(scaleUnit, ...(hasLines ? values.flat().map(Number) : values.map((row) => upTo(row)))) / scaleUnit);
  const bar = (n: number, from: number, size: number, inset = 0) => `M${n + inset} ${HEIGHT - from}v${-size}h${1 - 2 * inset}v${size}z`;
  // In a small chart, gaps between the bars would shimmer.
  const gap = series.length > 1 ? 0.1 : 0;
  const point = points[chosen];
  const address = point?.counts && linkOf?.(point);
  const follow = () => address && (location.hash = address);
  const pick = (event: PointerEvent) => {
    pointerType.current = event.pointerType;
    if ((event.target as Element).closest("a")) return;
    const { left, width } = (event.currentTarget as Element).getBoundingClientRect();
    choose(Math.floor(((event.clientX - left) / width) * points.length));
  };
  const move = ({ key }: KeyboardEvent) => {
    if (key === "Enter") follow();
    const by = { ArrowLeft: -1, ArrowRight: 1 }[key];
    if (by) choose((Math.max(0, chosen) + by + points.length) % points.length);
  };
  const share = (part: number) => `${(100 * part) / points.length}%`;
  return (
    <section class="card graph">
      <header>
        <h2>{label}</h2>
        {(series.length > 1 || hasLines) && series.map(({ label, kind }, k) => (hasLines || columns[k]!.some(Boolean)) && <small key={kind} class={`key ${kind}`}>{label}</small>)}
        {series.length > 1 && !hasLines && points.some(({ missing }) => missing.length) && <small class="key away">{t.home.away}</small>}
      </header>
      <div class="scale" aria-hidden="true">
        {[most, most / 2, 0].map((value) => <small key={value}>{value ? unit(value) : 0}</small>)}
      </div>
      <div
        class={address ? "plot leads" : "plot"} role="group" aria-label={label} tabIndex={0} onKeyDown={move}
        onBlur={({ currentTarget, relatedTarget }) => currentTarget.contains(relatedTarget as Node | null) || choose(-1)}
        // A finger first opens the readout, which has the link.
        onClick={() => pointerType.current === "mouse" && follow()}
        onPointerDown={pick} onPointerMove={pick} onPointerLeave={({ pointerType }) => pointerType === "mouse" && choose(-1)}
      >
        {points.map(({ missing }, n) => {
          if (!missing.length || points[n - 1]?.missing.length) return null;
          const length = [...points.slice(n), undefined].findIndex((later) => !later?.missing.length);
          return <i key={n} class="away" style={{ left: share(n), width: share(length) }} />;
        })}
        <svg viewBox={`0 0 ${points.length} ${HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
          {hasLines && series.map(({ kind }, k) => <path key={kind} class={`line ${kind}`} d={linePath(columns[k]!, most)} />)}
          {!hasLines && series.map(({ kind }, k) => (
            <path key={kind} class={kind} d={values.map((row, n) => (row[k] ? bar(n, (upTo(row, k) / most) * HEIGHT, (row[k] / most) * HEIGHT, gap) : "")).join("")} />
          ))}
          <path class="counted" d={points.map(({ counts }, n) => (counts ? bar(n, -1.5, 1.5) : "")).join("")} />
          {point && <path class="chosen" d={bar(chosen, 0, HEIGHT)} />}
        </svg>
        {findTicks(points[0]!.at_s, points.length * step).map(([place, text]) => (
          <small key={place} class="tick" style={{ left: `${100 * place}%` }}>{text}</small>
        ))}
        {point && (
          <div class={chosen < points.length / 2 ? "readout right" : "readout"} role="status">
            <b>{format(point.at_s, { ...DAY, ...CLOCK })}–{format(point.at_s + step, CLOCK)}</b>
            {point.counts
              ? series.map(({ label, kind }, k) => <p key={kind} class={`key ${kind}`}>{label} <b>{values[chosen]![k] === null ? "–" : unit(values[chosen]![k]!)}</b></p>)
              : <p>{t.home.notCounted}</p>}
            {point.missing.length > 0 && <p>{t.home.missing(point.missing)}</p>}
            {address && <a href={address} tabIndex={-1}>{texts.charts.showQueries}</a>}
          </div>
        )}
      </div>
    </section>
  );
}
