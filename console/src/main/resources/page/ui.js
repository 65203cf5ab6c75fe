// The parts of all pages. Preact makes text nodes of strings, so no name can become markup.

import { Component, h } from "./vendor/preact/preact.module.js";
import { number } from "./words.js";

const CIRCLE = "M12 2.5a9.5 9.5 0 1 0 0 19a9.5 9.5 0 0 0 0-19z";

/** Each tone has a shape, so that colour is never needed. */
const SHAPES = {
  good: `${CIRCLE}M8 12.5l2.7 2.7L16 9.5`,
  warn: "M12 3L2 20.5h20zM12 10v4M12 17.2v.1",
  bad: "M8 2.5h8L21.5 8v8L16 21.5H8L2.5 16V8zM9 9l6 6M15 9l-6 6",
  busy: "M20.5 12a8.5 8.5 0 1 1-2.5-6l2.5 2.5M20.5 3.5v5h-5",
  unknown: `${CIRCLE}M9.5 9.5a2.5 2.5 0 1 1 3.7 2.2Q12 12.4 12 13.5M12 16.8v.1`,
};

/** @type {Record<string, Tone>} */
const TONES = {
  clean: "good",
  running: "good",
  healing: "busy",
  waiting: "busy",
  verifying: "busy",
  moving: "busy",
  draining: "busy",
  drained: "warn",
  slow: "warn",
  starting: "busy",
  "out of step": "warn",
};

/**
 * An element, like `el("p.muted", "text")`.
 * @param {string} selector
 * @param {Content[]} content
 */
export function el(selector, ...content) {
  const [tag, ...classes] = selector.split(".");
  return h(tag || "div", { class: classes.join(" ") || undefined }, ...content);
}

/** @param {Tone} tone */
export const icon = (tone) =>
  h("svg", { class: `icon ${tone}`, viewBox: "0 0 24 24", "aria-hidden": true }, h("path", { d: SHAPES[tone] }));

/**
 * @param {string} state
 * @param {Tone} tone
 */
export const badge = (state, tone = TONES[state] ?? "bad") => el(`span.badge.${tone}`, icon(tone), state);

/**
 * Decorates figures that stand beside it as text.
 * @param {number} share
 * @param {Tone | "plain"} tone
 */
export const bar = (share, tone = share >= 0.9 ? "warn" : "plain") =>
  el(`.bar.${tone}`, h("div", { style: { width: `${Math.min(100, 100 * share || 0)}%` } }));

/**
 * @param {string} title
 * @param {Content} aside
 * @param {Content[]} content
 */
export const section = (title, aside, ...content) =>
  h("section", { key: title, "aria-label": title }, el(".heading", el("h2", title), aside), ...content);

/** @param {Content[]} content */
export const empty = (...content) => el("p.card.empty", ...content);

/**
 * @param {"volume" | "machine" | "disk"} page
 * @param {string} name
 */
export const link = (page, name) => h("a", { href: `#${page}/${name}` }, name);

/** @param {string} name */
export const volumeLink = (name) => name && link("volume", name);

/**
 * The address of the page that shows what fills a directory.
 * @param {string} path that begins with the volume
 */
export const spaceLink = (path) => `#space/${encodeURIComponent(path)}`;

/**
 * @param {string} label
 * @param {Content} value
 */
export const tile = (label, value) => el(".card.padded", el("dt", label), el("dd", value));

/**
 * @template Row
 * @typedef {object} Listing
 * @property {string} noun what the rows are
 * @property {Row[]} rows
 * @property {(row: Row) => string} text what the filter searches
 * @property {number} [size] of a page
 */

/**
 * @template Row
 * @typedef {{show: (rows: Row[]) => Content}} Shown
 */

/**
 * Shows long lists in pages, with a filter.
 * @template Row
 * @extends {Component<Listing<Row> & Shown<Row>>}
 */
class Pager extends Component {
  state = { page: 0, filter: "" };

  render() {
    const { noun, rows, text, show, size = 20 } = this.props;
    const { filter } = this.state;
    if (rows.length <= size && !filter) return show(rows);
    const found = rows.filter((row) => text(row).toLowerCase().includes(filter.toLowerCase()));
    const last = Math.max(0, Math.ceil(found.length / size) - 1);
    const page = Math.min(this.state.page, last);
    const shown = found.slice(page * size, (page + 1) * size);
    const range = `${page * size + 1}–${page * size + shown.length} of ${number(found.length)}`;
    /**
     * @param {string} label
     * @param {number} to
     */
    const turn = (label, to) =>
      h("button", { "aria-disabled": to === page, onClick: () => this.setState({ page: to }) }, label);
    const search = h("input", {
      type: "search",
      placeholder: `Filter ${noun}`,
      "aria-label": `Filter ${noun}`,
      onInput: (event) => this.setState({ filter: event.currentTarget.value, page: 0 }),
    });
    const turns = [turn("Previous", Math.max(0, page - 1)), turn("Next", Math.min(last, page + 1))];
    return [
      el(".pager", search, el("span.muted", shown.length > 0 && range), turns),
      shown.length ? show(shown) : empty(`No ${noun} match.`),
    ];
  }
}

/**
 * @template Row
 * @param {Listing<Row>} listing
 * @param {(rows: Row[]) => Content} show
 */
export const paged = (listing, show) => h(/** @type {typeof Pager<Row>} */ (Pager), { ...listing, show });

/**
 * @template Row
 * @param {Listing<Row>} listing
 * @param {Record<string, (row: Row) => Content>} columns
 */
export function table(listing, columns) {
  if (!listing.rows.length) return empty(`No ${listing.noun}.`);
  const names = Object.keys(columns);
  const head = names.map((name) => el("th", name));
  /** @param {Row} row */
  const cells = (row) => names.map((name) => h("td", { "data-label": name }, el("", columns[name](row))));
  /** @param {Row} row */
  const line = (row) => el("tr", cells(row));
  return paged(listing, (rows) => el(".card", el("table", el("thead", el("tr", head)), el("tbody", rows.map(line)))));
}
