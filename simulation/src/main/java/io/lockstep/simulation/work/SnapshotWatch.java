package io.lockstep.simulation.work;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.VolumeRecord;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * Checks each snapshot of the volume, whoever has ordered it (P16). When the log executes a cut,
 * the models note what each file may hold. Later the whole snapshot is read, and they judge it.
 * Each further reading must find the same. Confined to the thread of the simulation and its fibers.
 */
public final class SnapshotWatch implements Part {
  private record Cut(long atNs, List<SnapshotImage.Expectation> expectations) {}

  private final Cluster cluster;
  private final List<Part> parts;
  private final ApplicationPool pool;
  private final Map<Long, Cut> cuts = new HashMap<>();

  /** By snapshot and path: a hash of what the first reading has found. */
  private final Map<Long, Map<String, Integer>> seen = new HashMap<>();

  private final Set<Long> missed = new HashSet<>();
  private long seenIndex;

  public SnapshotWatch(Run run, ApplicationPool pool) {
    this.cluster = run.cluster();
    this.parts = run.parts();
    this.pool = pool;
  }

  @Override
  public void prepare() {
    cluster.time().watch(this::afterEvent);
  }

  private Cut cut() {
    return new Cut(
        cluster.time().nowNs(), parts.stream().flatMap(part -> part.atCut().stream()).toList());
  }

  private void afterEvent() {
    if (cluster.masters().appliedIndex() != seenIndex) {
      seenIndex = cluster.masters().appliedIndex();
      snapshots().forEach(each -> cuts.computeIfAbsent(each.getSnapshot(), _ -> cut()));
    }
  }

  private List<SnapshotRecord> snapshots() {
    VolumeRecord volume = cluster.masters().volume();
    return volume == null
        ? List.of()
        : cluster.masters().catalogue(all -> all.snapshots(volume.getVolume())).getSnapshotsList();
  }

  private List<SnapshotRecord> readable() {
    return snapshots().stream()
        .filter(each -> each.getState() == SnapshotRecord.State.READY && !each.getRestored())
        .toList();
  }

  /** Checks a snapshot that is about to be deleted. */
  void checkNamed(Vfs vfs, String name) throws Outcome {
    for (SnapshotRecord each : readable()) {
      if (each.getName().equals(name)) {
        check(vfs, each);
      }
    }
  }

  /** Checks all snapshots while there are no faults. */
  @Override
  public void check() {
    pool.runToEnd("the snapshots to be read", app -> checkAll(app.vfs()));
    for (long snapshot : cuts.keySet()) {
      if (!seen.containsKey(snapshot) && missed.add(snapshot)) {
        cluster.time().withdraw("a snapshot that was gone or not ready when it was to be read");
      }
    }
  }

  private void checkAll(Vfs vfs) {
    for (SnapshotRecord each : readable()) {
      try {
        check(vfs, each);
      } catch (Outcome e) {
        if (readable().contains(each)) {
          throw new AssertionError(
              "P16 snapshot "
                  + each.getName()
                  + " cannot be read, though nothing is wrong any more",
              e);
        }
      }
    }
  }

  private void check(Vfs vfs, SnapshotRecord snapshot) throws Outcome {
    long all = vfs.lookup(vfs.options().root(), Application.bytes(".snapshots")).getInode();
    SortedMap<String, SnapshotImage.Entry> entries = new TreeMap<>();
    addDirectory(
        vfs, vfs.lookup(all, Application.bytes(snapshot.getName())).getInode(), "", entries);
    Cut cut = cuts.get(snapshot.getSnapshot());
    SnapshotImage image = new SnapshotImage(snapshot.getName(), cut.atNs, entries);
    Map<String, Integer> hashes = new TreeMap<>();
    entries.forEach((path, entry) -> hashes.put(path, entry.hashCode()));
    Map<String, Integer> first = seen.putIfAbsent(snapshot.getSnapshot(), hashes);
    if (first == null) {
      cut.expectations.forEach(each -> each.judge(image));
    } else {
      first.forEach(
          (path, hash) -> image.require(hash.equals(hashes.get(path)), path, "has changed"));
      hashes.keySet().forEach(path -> image.require(first.containsKey(path), path, "has appeared"));
    }
    cluster.time().note("watch", "has checked " + entries.size() + " files of " + image.reader());
  }

  private static void addDirectory(
      Vfs vfs, long directory, String prefix, Map<String, SnapshotImage.Entry> entries)
      throws Outcome {
    for (String name : TreeImage.names(vfs, directory)) {
      Attributes found = vfs.lookup(directory, Application.bytes(name));
      entries.put(prefix + name, new SnapshotImage.Entry(found.getMode(), bytes(vfs, found)));
      if (found.getType() == FileType.DIRECTORY) {
        addDirectory(vfs, found.getInode(), prefix + name + "/", entries);
      }
    }
  }

  private static ByteString bytes(Vfs vfs, Attributes file) throws Outcome {
    if (file.getType() != FileType.REGULAR || file.getSize() == 0) {
      return ByteString.EMPTY;
    }
    ByteBuffer bytes = ByteBuffer.allocate((int) file.getSize());
    long handle = vfs.files().open(Application.CALLER, file.getInode(), OpenMode.READ);
    try {
      return ByteString.copyFrom(bytes.array(), 0, vfs.files().read(handle, 0, bytes));
    } finally {
      vfs.files().release(handle);
    }
  }
}
