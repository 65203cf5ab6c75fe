// The page of one volume.

import { changeButton, commandButton } from "./dialog.js";
import { plots } from "./plots.js";
import { badge, el, empty, link, section, spaceLink, table, tile } from "./ui.js";
import { h } from "./vendor/preact/preact.module.js";
import { condition, taken, usage } from "./volumes.js";
import { ago, bytes, command, count, number, schedule } from "./words.js";

/** @param {Frame<VolumePage>} frame */
export function volume(frame) {
  const { summary, scrubbedMs } = frame.page.volume;
  return [
    el(".heading", el(".line", el("h1", summary.name), condition(summary)), actions(frame, summary.name)),
    el(
      "dl.tiles",
      tile("Space", usage(summary.liveBytes, summary.quotaBytes, bytes)),
      tile("Largest directories", h("a", { href: spaceLink(summary.name) }, "What fills it")),
      tile("Taken with snapshots", [taken(summary), el("span.muted", " per replica")]),
      tile("Files", usage(summary.liveFiles, summary.filesMax, number)),
      tile("Replicas in step", [summary.redundancy.inStep, el("span.muted", ` of ${summary.replicas}`)]),
      tile("Writes need", count(frame.page.minReplicas, "replica")),
      frame.page.diskClass && tile("Class of disks", frame.page.diskClass),
      tile("Scrubbed", ago(scrubbedMs, frame)),
      frame.page.mirrors.map((row) => mirror(frame, row)),
    ),
    frame.page.mirrors.map(mirrorCause),
    plots(frame.page.load, "As its mounts see it"),
    el(".pair", snapshots(frame, summary.name), backups(frame, summary.backups)),
    el(".pair", replicas(frame.page.volume), mounts(frame.page.volume.mounts)),
  ];
}

/**
 * @param {Frame} frame
 * @param {MirrorView} row
 */
function mirror(frame, row) {
  if (!row.follower && row.state === "demoted") return tile("Demoted", "takes no writes");
  const age = ago(row.copyOfMs, frame);
  return tile(
    row.follower ? `Copied to ${row.follower}` : "Copied from its source",
    row.late ? badge(age, "warn") : age,
  );
}

/**
 * A cause is too long for a tile.
 * @param {MirrorView} row
 */
function mirrorCause(row) {
  const name = row.follower ? `The mirror at ${row.follower}` : "This mirror";
  return row.cause && el("p", `${name} is held up: ${row.cause}`);
}

/**
 * @param {Frame} frame
 * @param {string} name
 */
function actions(frame, name) {
  const given = { volume: name };
  return el(
    ".buttons",
    changeButton(frame, {
      label: "Create snapshot",
      title: `Create snapshot of ${name}`,
      text: "Writes wait for a moment. Each mount then shows it in .snapshots.",
      action: "create-snapshot",
      given,
      done: "The snapshot is made.",
      fields: [{ name: "name", label: "Name", required: true }],
    }),
    changeButton(frame, {
      label: "Set quota",
      title: `Set quota of ${name}`,
      text: "Beyond a limit, writes fail and deleting still works. An empty field keeps its limit.",
      action: "set-quota",
      given,
      done: "The quota is set.",
      fields: [
        { name: "space", label: "Space", hint: "Like 500GiB, or none" },
        { name: "files", label: "Files", hint: "Like 1000000, or none" },
      ],
    }),
    changeButton(frame, {
      label: "Scrub",
      title: `Scrub ${name}`,
      text: "Reads all replicas, and repairs each block that does not match its checksum.",
      action: "scrub",
      given,
      done: "The scrub has begun. The overview shows how far it is.",
    }),
    commandButton({
      label: "Delete",
      title: `Delete ${name}`,
      text: "A volume that has files also needs --force. They are then lost for good.",
      command: command(frame, "volume", "delete", name),
    }),
  );
}

/**
 * @param {Frame<VolumePage>} frame
 * @param {string} name
 */
function snapshots(frame, name) {
  if (!frame.page.snapshots) return section("Snapshots", null, empty("Waiting for the master…"));
  /** @param {SnapshotLine} row */
  const commands = (row) =>
    el(
      ".buttons",
      commandButton({
        label: "Revert",
        title: `Revert ${name} to ${row.name}`,
        text: "All newer changes are taken back. The command first makes a snapshot, which can undo that for a day.",
        command: command(frame, "snapshot", "revert", name, row.name),
      }),
      commandButton({
        label: "Delete",
        title: `Delete snapshot ${row.name}`,
        text: "The files that only this snapshot keeps are lost.",
        command: command(frame, "snapshot", "delete", name, row.name),
      }),
    );
  const list = table(
    { noun: "snapshots", rows: [...frame.page.snapshots].reverse(), size: 8, text: (row) => row.name },
    {
      Snapshot: (row) => row.name,
      Made: (row) => [ago(row.createdMs, frame), el("span.muted", ` · ${schedule(row.everySeconds)}`)],
      Commands: (row) => (row.state === "READY" ? commands(row) : badge(row.state.toLowerCase(), "busy")),
    },
  );
  return section("Snapshots", null, list);
}

/**
 * @param {Frame} frame
 * @param {BackupView[]} rows
 */
function backups(frame, rows) {
  const list = table(
    { noun: "backups", rows, text: (row) => row.target },
    {
      Target: (row) => [row.target, row.failure && el("p.muted", badge("failed"), " ", row.failure)],
      Runs: (row) => schedule(row.everySeconds),
      "Last success": (row) => ago(row.succeededMs, frame),
    },
  );
  return section("Backups", null, list);
}

/** @param {VolumeDetail} detail */
function replicas({ disks, sets }) {
  const rows = [...disks].sort((a, b) => Number(a.state === "clean") - Number(b.state === "clean"));
  const list = table(
    { noun: "disks", rows, size: 8, text: (row) => row.disk },
    {
      Disk: (row) => link("disk", row.disk),
      State: (row) => badge(row.state),
      Replicas: (row) => number(row.replicas),
    },
  );
  return section("Replicas", el("span.muted", count(sets, "replica set")), list);
}

/** @param {MountView[]} rows */
function mounts(rows) {
  /** @param {MountView} row */
  const text = (row) => `${row.host}:${row.mountPoint}`;
  const list = table(
    { noun: "mounts", rows, size: 8, text },
    { Mount: text, State: (row) => badge(row.state), "Open files": (row) => number(row.openFiles) },
  );
  return section("Mounts", null, list);
}
