// What the page reads of the Java records of the same names, in io.lockstep.console and tools.cli.views.

type Content = import("preact").ComponentChildren;
type Tone = "good" | "warn" | "bad" | "busy" | "unknown";
interface Frame<Page = unknown> {
  allowsChanges: boolean;
  options: string;
  failed: boolean;
  findings: Finding[];
  nowMs: number;
  ageMs: number;
  safety: Safety | null;
  page: Page;
}
type Finding = { about: string; state: string; why: string; next: string };
type Safety = { tone: Tone; sentence: string; caveat: string; machines: number; disks: number; masters: number };

type OverviewPage = {
  precautions: Finding[];
  room: Record<string, number>;
  classRoom: Record<string, Record<string, number>>;
  machines: MachineView[];
  repairs: RepairView;
};
type MachineView = { name: string; zone: string; masters: MasterView[]; disks: DiskView[] };
type MasterView = { master: string; role: string; state: string; copies: string; address: string; version: string };
type DiskView = { daemon: DaemonView; replicas: number; state: string; draining: boolean };
type DaemonView = {
  name: string;
  daemon: string;
  address: string;
  version: string;
  state: string;
  filesystem: string;
  diskClass: string;
  capacityBytes: number;
  usedBytes: number;
  freeBytes: number;
};
type Work = { disk: string; kind: string; done: number; total: number; leftMs: number };
interface RepairView {
  paused: boolean;
  held: string;
  afterMs: number;
  repairsLeft: number;
  movesLeft: number;
  bytesLeft: number;
  leftMs: number;
  work: Work[];
}

type VolumesPage = { volumes: Summary[]; load: Point[] };
type VolumePage = {
  minReplicas: number;
  diskClass: string;
  mirrors: MirrorView[];
  volume: VolumeDetail;
  snapshots: SnapshotLine[] | null;
  load: Point[];
};
type VolumeDetail = { summary: Summary; sets: number; scrubbedMs: number; disks: Share[]; mounts: MountView[] };
interface Summary {
  name: string;
  state: string;
  replicas: number;
  redundancy: { condition: Condition; inStep: number };
  liveBytes: number;
  takenBytes: number | null;
  quotaBytes: number;
  liveFiles: number;
  filesMax: number;
  mounts: number;
  backups: BackupView[];
}
type Condition = "DAMAGED" | "UNREADABLE" | "READ_ONLY" | "DEGRADED" | "SINGLE" | "COMPLETE";
type Share = { disk: string; state: string; replicas: number };
type MirrorView = { follower: string; state: string; copyOfMs: number; late: boolean; cause: string };
type BackupView = { target: string; everySeconds: number; succeededMs: number; failure: string };
type MountView = { host: string; mountPoint: string; state: string; openFiles: number };
type SnapshotLine = { name: string; state: string; createdMs: number; everySeconds: number };
type Point = { atMs: number; read: number; written: number; p50Ms: number; p99Ms: number };

type EventsPage = { events: EventView[]; cut: boolean; problem: string };
type EventView = { time: string; level: string; kind: string; about: string; text: string; by: string };

type FilesView = { counted: boolean; note: string; busiest: FileLine[]; changingHands: FileLine[] };
interface FileLine {
  volume: string;
  path: string;
  operationsPerSecond: number;
  readBytesPerSecond: number;
  writtenBytesPerSecond: number;
  turnsPerSecond: number;
  mounts: { host: string; mountPoint: string }[];
}

type LocksView = { files: LockedFile[]; leases: LeaseView[]; cut: boolean };
type LockedFile = { volume: string; path: string; claims: Claim[] };
type Claim = { lock: FileLockView; session: string; waitsFor: FileLockView[] };
type LeaseView = { volume: string; file: string; mode: string; state: string; ageMs: number; holder: string };
interface FileLockView {
  kind: string;
  write: boolean;
  start: number;
  end: number;
  waiting: boolean;
  ageMs: number;
  pid: number;
  holder: string;
}

type MachinePage = { machine: MachineView; disks: DiskDetail[] };
type DiskDetail = {
  machine: string;
  disk: DiskView;
  directory: string;
  error: string;
  flushUs: number;
  peersFlushUs: number;
  replicas: ReplicaLine[];
};
type ReplicaLine = {
  volume: string;
  state: string;
  bytes: number;
  scrubbedMs: number;
  repairedBlocks: number;
  lostBlocks: number;
};

type SpacePage = { path: string; view: SpaceView | null; progress: string; refusal: string };
interface SpaceView {
  surveyedMs: number;
  current: boolean;
  growthMs: number;
  total: SpaceRow;
  entryCount: number;
  entries: SpaceRow[];
  largestFiles: SpaceRow[];
  volume: VolumeSpace | null;
}
type SpaceGrowth = { bytes: number; atLeast: boolean };
interface SpaceRow {
  path: string;
  type: string;
  uid: number;
  user: string | null;
  bytes: number;
  files: number;
  growth: SpaceGrowth | null;
}
type OwnerSpace = { id: number; name: string | null; bytes: number; files: number; growth: SpaceGrowth | null };
interface VolumeSpace {
  users: OwnerSpace[];
  groups: OwnerSpace[];
  ownersMissing: boolean;
  snapshotBytes: number;
  snapshotBytesMax: number;
  deletedBytes: number;
}
