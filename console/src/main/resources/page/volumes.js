// The list of volumes.

import { changeButton } from "./dialog.js";
import { plots } from "./plots.js";
import { badge, bar, el, section, table, volumeLink } from "./ui.js";
import { ago, bytes, count, number } from "./words.js";

/**
 * The worst first.
 * @type {Record<Condition, [string, Tone]>}
 */
const CONDITIONS = {
  DAMAGED: ["damaged", "bad"],
  UNREADABLE: ["unreadable", "bad"],
  READ_ONLY: ["takes no writes", "bad"],
  DEGRADED: ["degraded", "warn"],
  SINGLE: ["one replica", "warn"],
  COMPLETE: ["complete", "good"],
};

const CREATE = {
  label: "Create volume",
  title: "Create volume",
  text: "Its root directory belongs to the user who runs the console.",
  action: "create-volume",
  done: "The volume is ready to be mounted.",
  fields: [
    { name: "volume", label: "Name", hint: "Letters, digits, dots, dashes and underscores", required: true },
    { name: "replicas", label: "Replicas", hint: "1 to 7, each on another machine", value: "3", required: true },
  ],
};

/** @param {Summary} row */
export const condition = (row) =>
  row.state === "LIVE" ? badge(...CONDITIONS[row.redundancy.condition]) : badge(row.state.toLowerCase(), "busy");

/**
 * @param {number} used
 * @param {number} limit
 * @param {(value: number) => string} format
 */
export const usage = (used, limit, format) => [
  format(used),
  limit > 0 && [" ", el("span.muted", `of ${format(limit)}`), bar(used / limit)],
];

/** @param {Summary} row */
export const taken = (row) => (row.takenBytes === null ? el("span.muted", "unknown") : bytes(row.takenBytes));

/** @param {Summary} row */
const rank = (row) => Object.keys(CONDITIONS).indexOf(row.redundancy.condition);

/**
 * @param {Frame} frame
 * @param {BackupView[]} all
 */
function lastBackup(frame, all) {
  if (!all.length) return el("span.muted", "none");
  return all.some((each) => each.failure)
    ? badge("failed")
    : ago(Math.max(...all.map((each) => each.succeededMs)), frame);
}

/** @param {Frame<VolumesPage>} frame */
export function volumes(frame) {
  const rows = [...frame.page.volumes].sort((a, b) => rank(a) - rank(b));
  const size = rows.reduce((sum, row) => sum + row.liveBytes, 0);
  const list = table(
    { noun: "volumes", rows, text: (row) => row.name },
    {
      Volume: (row) => volumeLink(row.name),
      State: condition,
      Replicas: (row) => `${row.redundancy.inStep} of ${row.replicas}`,
      Space: (row) => usage(row.liveBytes, row.quotaBytes, bytes),
      Taken: taken,
      Files: (row) => usage(row.liveFiles, row.filesMax, number),
      Mounts: (row) => row.mounts,
      Backup: (row) => lastBackup(frame, row.backups),
    },
  );
  return [
    el(".heading", el("h1", "Volumes"), changeButton(frame, CREATE)),
    plots(frame.page.load, "All volumes; latency of the slowest"),
    section("All volumes", el("span.muted", `${count(rows.length, "volume")} · ${bytes(size)}`), list),
  ];
}
