// Throughput and latency of the last hour.

import { el, section } from "./ui.js";
import { Component, createRef, h } from "./vendor/preact/preact.module.js";
import { bytes } from "./words.js";

const LOGARITHMIC = 3;
const HEIGHT = 150;
const SPAN_S_MIN = 300;

/** Points that are further apart are not joined: nobody has measured between them. */
const GAP_MS = 30_000;

/**
 * @typedef {object} Kind
 * @property {string} title
 * @property {[keyof Point, string][]} lines the second one is dashed
 * @property {(value: number) => string} format
 * @property {import("uplot").Scale} scale
 * @property {number | null} zero what 0 stands for
 * @property {import("uplot").Axis} axis
 */

/** @type {Kind[]} */
const KINDS = [
  {
    title: "Throughput",
    lines: [
      ["written", "Written"],
      ["read", "Read"],
    ],
    format: (value) => `${bytes(value)}/s`,
    scale: { range: (_, _min, max) => [0, Math.max(1024, max * 1.1)] },
    zero: 0,
    axis: { incrs: Array.from({ length: 50 }, (_, power) => 2 ** power) },
  },
  {
    title: "Latency",
    lines: [
      ["p50Ms", "Median"],
      ["p99Ms", "99 % within"],
    ],
    format: (value) => `${Number(value.toPrecision(3))} ms`,
    scale: { distr: LOGARITHMIC, range: (_, _min, max) => [0.01, max > 100 ? Math.max(10_000, max) : 100] },
    axis: {
      splits: (_, _axis, _min, max) => [0.01, 1, 100, 10_000].filter((ms) => ms <= max),
      filter: (_, all) => all,
    },
    zero: null,
  },
];

/** @param {number} seconds */
const clock = (seconds) => new Date(seconds * 1000).toTimeString().slice(0, 5);

/**
 * @param {Kind} kind
 * @param {Point[]} points
 * @returns {import("uplot").AlignedData}
 */
function columns(kind, points) {
  const spaced = points.flatMap((point, i) => (i && point.atMs - points[i - 1].atMs > GAP_MS ? [null, point] : point));
  const times = spaced.map((point, i) => (point?.atMs ?? Number(spaced[i - 1]?.atMs) + 1) / 1000);
  return [times, ...kind.lines.map(([key]) => spaced.map((point) => point && (point[key] || kind.zero)))];
}

/**
 * @param {Kind} kind
 * @param {HTMLElement} box
 * @returns {import("uplot").Options}
 */
function options(kind, box) {
  /** @param {string} name */
  const colour = (name) => () => getComputedStyle(box).getPropertyValue(name);
  const axis = { stroke: colour("--muted"), font: `11px ${getComputedStyle(box).fontFamily}`, ticks: { show: false } };
  // A value between two gaps would have no line.
  const points = { size: 3, show: kind.zero === null };
  return {
    width: box.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: { range: (_, min, max) => [Math.min(min, max - SPAN_S_MIN), max] },
      y: kind.scale,
    },
    axes: [
      {
        ...axis,
        size: 24,
        incrs: [60, 120, 300, 600, 900, 1800],
        grid: { show: false },
        values: (_, all) => all.map(clock),
      },
      {
        ...axis,
        size: 68,
        space: 24,
        ...kind.axis,
        grid: { stroke: colour("--line"), width: 1 },
        values: (_, all) => all.map(kind.format),
      },
    ],
    series: [
      {},
      { stroke: colour("--accent"), fill: colour("--area"), width: 1.5, points },
      { stroke: colour("--second"), dash: [5, 4], width: 1.5, points },
    ],
  };
}

/** @typedef {{kind: Kind, points: Point[]}} PlotProps */

/** @extends {Component<PlotProps>} */
class Plot extends Component {
  box = createRef();
  resizes = new ResizeObserver(([box]) => this.plot?.setSize({ width: box.contentRect.width, height: HEIGHT }));

  /** The index under the pointer; -1 = the latest. */
  state = { at: -1 };

  async componentDidMount() {
    // Loaded late: the first screen has no plot.
    const { default: uPlot } = await import("./vendor/uplot/uPlot.esm.js");
    const box = this.box.current;
    if (!box) return;
    const { kind, points } = this.props;
    const hooks = { setCursor: [() => this.setState({ at: this.plot?.cursor.idx ?? -1 })] };
    /** @type {import("uplot") | undefined} */
    this.plot = new uPlot({ ...options(kind, box), hooks }, columns(kind, points), box);
    this.resizes.observe(box);
  }

  /** @param {{points: Point[]}} before */
  componentDidUpdate(before) {
    if (before.points !== this.props.points) this.plot?.setData(columns(this.props.kind, this.props.points));
  }

  componentWillUnmount() {
    this.resizes.disconnect();
    this.plot?.destroy();
  }

  render() {
    const { kind, points } = this.props;
    const [, ...values] = columns(kind, points).map((column) => column.at(this.state.at));
    const legend = values.map((value, i) =>
      el("span.key", `${kind.lines[i][1]} `, el("b", value == null ? "–" : kind.format(value))),
    );
    const peak = Math.max(0, ...points.flatMap((point) => kind.lines.map(([key]) => point[key])));
    const label = `${kind.title} over time, at most ${kind.format(peak)}`;
    return el(
      "figure.card.padded",
      el("figcaption", el("h3", kind.title), legend),
      h("div", { class: "plot", ref: this.box, role: "img", "aria-label": label }),
    );
  }
}

/**
 * @param {Point[]} points
 * @param {string} note
 */
export function plots(points, note) {
  const both = KINDS.map((kind) => h(Plot, { kind, points }));
  return section("Last hour", el("span.muted", points.length ? note : "Measuring…"), el(".pair", both));
}
