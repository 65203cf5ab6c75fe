// The first screen: is the data safe, what is wrong, and what is being done about it.

import { changeButton, commandButton } from "./dialog.js";
import { badge, bar, el, icon, link, paged, section } from "./ui.js";
import { bytes, command, count, duration, number } from "./words.js";

/**
 * @param {Safety} safety
 * @param {string} doubt why the figures may be wrong by now; or empty
 */
export function verdict(safety, doubt) {
  if (doubt) return hero("bad", doubt, `Last known: ${safety.sentence}`);
  /**
   * @param {number} spare
   * @param {string} noun
   */
  const tally = (spare, noun) => el("li", el("b", spare), ` ${noun}${spare === 1 ? "" : "s"}`);
  const tallies = el(
    "ul",
    tally(safety.machines, "machine"),
    tally(safety.disks, "disk"),
    tally(safety.masters, "master"),
  );
  return hero(
    safety.tone,
    safety.sentence,
    safety.caveat,
    el(".spare", el("p", "May still fail without stopping work"), tallies),
  );
}

/**
 * @param {Tone} tone
 * @param {string} sentence
 * @param {Content} note
 * @param {Content} [aside]
 */
export const hero = (tone, sentence, note, aside) =>
  el(`.hero.${tone}`, icon(tone), el("", el("h1", sentence), note && el("p", note)), aside);

/** @param {Finding[]} rows */
export function findings(rows) {
  if (!rows.length) return null;
  const list = paged({ noun: "findings", rows, size: 5, text: (row) => `${row.about} ${row.state}` }, (shown) =>
    el("ol.card.rows", shown.map(finding)),
  );
  return section("Needs attention", rows.length > 1 && el("span.muted", "Causes come before their effects"), list);
}

/** @param {Finding} row */
function finding(row) {
  // Every second part is a command.
  const next = row.next
    .split(/(?<=^|: )((?:\S*lockstep'?|kill|tail) (?:'[^']*'|[^;])+)/)
    .map((part, i) => (i % 2 ? el("code", part) : part));
  return el(
    "li.finding",
    el("h3", `${row.about} ${row.state}`),
    el("dl", el("dt", "Why"), el("dd", row.why), el("dt", "Next"), el("dd", next)),
  );
}

/** @param {Frame<OverviewPage>} frame */
export const overview = (frame) => [repairs(frame), machines(frame), precautions(frame.page.precautions)];

/** @param {Finding[]} rows */
function precautions(rows) {
  if (!rows.length) return null;
  /** @param {Finding} row */
  const line = (row) => el("li", el("b", `${row.about} ${row.state}`), el("p.muted", `${row.why}; ${row.next}`));
  const list = paged({ noun: "precautions", rows, size: 5, text: (row) => row.about }, (shown) =>
    el("ul.card.rows", shown.map(line)),
  );
  return section("Precautions", null, list);
}

/** @param {MachineView} row */
const isWell = (row) =>
  row.disks.every((each) => each.state === "clean") && row.masters.every((each) => each.state === "running");

/** @param {Frame<OverviewPage>} frame */
function machines(frame) {
  const rows = [...frame.page.machines].sort(
    (a, b) => Number(isWell(a)) - Number(isWell(b)) || b.masters.length - a.masters.length,
  );
  const daemons = rows.flatMap((row) => row.disks.map((each) => each.daemon));
  // Daemons that share a filesystem are one disk.
  const disks = new Map(daemons.map((each) => [each.filesystem, 0]));
  for (const each of daemons) if (each.state === "running") disks.set(each.filesystem, each.freeBytes);
  const free = [...disks.values()].reduce((sum, each) => sum + each, 0);
  const room = Object.entries({ "": frame.page.room, ...frame.page.classRoom }).flatMap(([diskClass, sizes]) =>
    Object.entries(sizes).map(([replicas, size]) => {
      const where = diskClass && ` on ${diskClass}`;
      return ` · room for ${bytes(size)} of files with ${count(Number(replicas), "replica")}${where}`;
    }),
  );
  /** @param {MachineView} row */
  const card = (row) => {
    const head = el(
      ".heading",
      el("h3", link("machine", row.name), row.zone && el("span.muted", ` · ${row.zone}`)),
      row.masters.map(master),
    );
    const lines = row.disks.map((each) => disk(frame, each));
    return el(".card.machine", head, el("ul", lines));
  };
  return section(
    "Machines",
    el("span.muted", `${count(rows.length, "machine")} · ${count(disks.size, "disk")} · ${bytes(free)} free`, room),
    paged({ noun: "machines", rows, size: 9, text: (row) => `${row.name} ${row.zone}` }, (shown) =>
      el(".machines", shown.map(card)),
    ),
  );
}

/** @param {MasterView} row */
export function master(row) {
  const name = row.master.startsWith("master") ? row.master : "master";
  if (row.state !== "running") return badge(`${name} ${row.state}`, "bad");
  if (row.copies) return badge(`${name} catches up`, "busy");
  return el(row.role === "leads" ? "span.chip.leader" : "span.chip", `${name} ${row.role}`);
}

/**
 * @param {Frame} frame
 * @param {DaemonView} daemon
 * @param {boolean} draining
 */
function drainButton(frame, { name, daemon }, draining) {
  const change = draining
    ? {
        label: "End drain",
        title: `End the drain of ${name}`,
        text: "It keeps the replicas that it still has, and gets new ones again.",
        action: "cancel-drain",
        done: `${name} is in use again.`,
      }
    : {
        label: "Drain",
        title: `Drain ${name}`,
        text: "Its replicas move to other disks, if they all fit. It gets no new ones until you end the drain.",
        action: "drain",
        done: `${name} is draining.`,
      };
  return changeButton(frame, { ...change, given: { daemon } });
}

/**
 * @param {Frame} frame
 * @param {DiskView} row
 */
function disk(frame, { daemon, replicas, state, draining }) {
  const runs = daemon.state === "running";
  const used = daemon.usedBytes / (daemon.usedBytes + daemon.freeBytes);
  const space = daemon.capacityBytes ? `${Math.round(100 * used)} % of ${bytes(daemon.capacityBytes)}` : "size unknown";
  const diskClass = daemon.diskClass && `${daemon.diskClass} · `;
  const button = runs
    ? drainButton(frame, daemon, draining)
    : commandButton({
        label: "Remove",
        title: `Remove ${daemon.name}`,
        text: "For a disk that is lost for good. The cluster gives up the replicas on it.",
        command: command(frame, "storage", "remove", "--gone", daemon.name),
      });
  return el(
    "li.disk",
    el(".line", el("b", link("disk", daemon.name)), badge(state)),
    bar(used, runs ? undefined : "unknown"),
    el(".line", el("small.muted", `${diskClass}${space} · ${count(replicas, "replica")}`), button),
  );
}

/** @param {Frame<OverviewPage>} frame */
function repairs(frame) {
  const view = frame.page.repairs;
  const list = paged({ noun: "repairs", rows: view.work, size: 5, text: (row) => `${row.kind} ${row.disk}` }, (shown) =>
    el("ul.card.rows", shown.map(work), el("li.muted", view.paused && [badge("paused", "warn"), " "], outlook(view))),
  );
  return section("Repairs", view.afterMs > 0 && changeButton(frame, view.paused ? RESUME : PAUSE), list);
}

const PAUSE = {
  label: "Pause",
  title: "Pause repairs",
  text: "For maintenance: no rebuild or move begins until you resume. A disk that returns still heals.",
  action: "pause-repairs",
  done: "Repairs are paused.",
};

const RESUME = {
  label: "Resume",
  title: "Resume repairs",
  text: "The replicas of silent disks are rebuilt on the others again.",
  action: "resume-repairs",
  done: "Repairs go on.",
};

/** @param {RepairView} view */
function outlook(view) {
  const time = view.leftMs ? `, at least ${duration(view.leftMs)}` : "";
  const left = `${count(view.repairsLeft, "rebuild")} and ${count(view.movesLeft, "move")} left: ${bytes(view.bytesLeft)}${time}. `;
  const idle = view.work.length ? "" : "None under way. ";
  const rule = view.afterMs
    ? `A disk that is silent for ${duration(view.afterMs)} is rebuilt on the others.`
    : "Lost disks are rebuilt by themselves only after lockstep cluster upgrade.";
  return (view.repairsLeft + view.movesLeft ? left : idle) + (view.held ? `None begins: ${view.held}` : rule);
}

/** @param {Work} row */
function work(row) {
  const files = row.total ? `${number(row.done)} of ${count(row.total, "file")}` : "about to begin";
  const left = row.leftMs ? ` · about ${duration(row.leftMs)} left` : "";
  return el(
    "li",
    el(".line", el("b", `${row.kind} ${row.disk}`), el("span.muted", files + left)),
    bar(row.done / row.total, "busy"),
  );
}
