// What has happened, newest first.

import { badge, el, empty, paged } from "./ui.js";
import { ago, command } from "./words.js";

/** @param {Frame<EventsPage>} frame */
export function events(frame) {
  const { events: rows, cut, problem } = frame.page;
  const older = cut && el("span.muted", "There are older ones: ", el("code", command(frame, "events")));
  /** @param {EventView} row */
  const line = (row) =>
    el(
      "li",
      el("small.muted.when", el("span", ago(Date.parse(row.time), frame)), el("span", clock(row.time))),
      el(".what", el("p", row.text), row.by && el("small.muted", `by ${row.by}`)),
      row.level === "warning" && badge("warning", "warn"),
    );
  /** @param {EventView} row */
  const text = (row) => `${clock(row.time)} ${row.level} ${row.kind} ${row.about} ${row.text} ${row.by}`;
  return [
    el(".heading", el("h1", "Events"), older),
    problem && empty(`The history cannot be read: ${problem}.`),
    rows.length
      ? el(
          "section",
          paged({ noun: "events", rows, text }, (shown) => el("ul.card.events", shown.map(line))),
        )
      : !problem && empty("No events yet."),
  ];
}

/** @param {string} time */
const clock = (time) => time.replace("T", " ").replace("Z", " UTC");
