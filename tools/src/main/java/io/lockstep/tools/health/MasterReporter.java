package io.lockstep.tools.health;

import io.lockstep.metadata.history.Thresholds;
import io.lockstep.metadata.store.DamageNotes;
import io.lockstep.storage.files.InodeSpace;
import io.lockstep.tools.room.MasterRoom;
import io.lockstep.wire.Calls;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.DiskInodes;
import io.lockstep.wire.message.DownReason;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.MasterHealth;
import io.lockstep.wire.message.MasterRow;
import io.lockstep.wire.message.ReportMaster;
import io.lockstep.wire.message.Request;
import java.io.IOException;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Collection;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Tells all masters how full the disk of this one is, and why it is down. Any thread may call it;
 * one at a time refreshes it.
 */
public final class MasterReporter implements Reporter {

  /** The log and RocksDB take room in steps of tens of MiB. */
  private static final long LOW_BYTES_MIN = 128L << 20;

  /** Counting inodes loads a native library, which should not compete with the start. */
  private static final int REFRESHES_WITHOUT_INODES = 6;

  private final Path data;
  private final String name;
  private final String address;
  private final PeerDirectory peers;
  private final MasterHealth mended;

  /** The last answer of each master, by address; an empty one if the call has failed. */
  private final Map<String, ListMastersReply> answers = new ConcurrentHashMap<>();

  private volatile List<String> masters;
  private volatile MasterHealth disk = MasterHealth.getDefaultInstance();
  private volatile @Nullable MasterRoom room;
  private @Nullable InodeSpace inodes;
  private long refreshes;
  private final Deque<Integer> probesMs = new ArrayDeque<>();

  /**
   * @param others their addresses, until this master has read its log
   */
  public MasterReporter(
      Path data, String name, String address, Collection<String> others, PeerDirectory peers) {
    this.data = data.toAbsolutePath();
    this.name = name;
    this.address = address;
    this.peers = peers;
    this.masters = List.copyOf(others);
    DamageNotes notes = new DamageNotes(data);
    boolean isNews = notes.pending().isEmpty() && notes.mendedMs() != 0;
    this.mended =
        isNews
            ? MasterHealth.newBuilder()
                .setMended(notes.mendedText())
                .setMendedMs(notes.mendedMs())
                .build()
            : MasterHealth.getDefaultInstance();
  }

  /** Reports from now on whether this master is short of room (P47). */
  public void follow(MasterRoom own) {
    room = own;
  }

  /** A probe of the disk has taken so long. On the thread that refreshes. */
  public void onProbe(long tookNs, LeadershipTransfer lead) {
    probesMs.add((int) TimeUnit.NANOSECONDS.toMillis(tookNs));
    if (probesMs.size() > LeadershipTransfer.PROBES) {
      probesMs.remove();
    }
    lead.ifSlow(name, List.copyOf(answers.values()));
  }

  @Override
  public void refresh() {
    try {
      FileStore store = Files.getFileStore(data);
      if (inodes == null && ++refreshes > REFRESHES_WITHOUT_INODES) {
        inodes = InodeSpace.of(data, store);
      }
      long freeBytes = store.getUsableSpace();
      disk =
          judge(
                  store.getTotalSpace(),
                  freeBytes + (room == null ? 0 : room.spareBytes()),
                  inodes == null ? DiskInodes.getDefaultInstance() : inodes.available())
              .setFreeBytes(freeBytes)
              .mergeFrom(mended)
              .addAllProbesMs(probesMs)
              .setDirectory(data.toString())
              .setFilesystem(InodeSpace.disk(data))
              .build();
    } catch (IOException _) {
      // The last figures stay. The probe judges the disk.
    }
  }

  static MasterHealth.Builder judge(long capacityBytes, long freeBytes, DiskInodes inodes) {
    MasterHealth.Builder health =
        MasterHealth.newBuilder().setCapacityBytes(capacityBytes).setFreeBytes(freeBytes);
    if (Thresholds.areFew(inodes)) {
      return health.setLow(true).setFreeInodes(inodes.getFree());
    }
    long lowBytes = Math.max(LOW_BYTES_MIN, Thresholds.lowBytes(capacityBytes));
    return health.setLow(capacityBytes > 0 && freeBytes < lowBytes);
  }

  @Override
  public CompletableFuture<Boolean> report(@Nullable DownReason down) {
    MasterHealth health = down == null ? disk : disk.toBuilder().setDown(down).build();
    if (room != null && room.isShort()) {
      health = health.toBuilder().setShortOfRoom(true).setLow(true).build();
    }
    Request request =
        Request.newBuilder()
            .setReportMaster(ReportMaster.newBuilder().setMaster(name).setHealth(health))
            .build();
    Set<String> all = new HashSet<>(masters);
    all.add(address);
    answers.keySet().retainAll(all);
    return CompletableFuture.allOf(
            all.stream()
                .map(master ->
                    Calls.async(peers.peer(master), request, ANSWER_NS)
                        .thenAccept(reply -> onAnswer(master, reply.getListMasters())))
                .toArray(CompletableFuture<?>[]::new))
        .thenApply(_ -> true);
  }

  private void onAnswer(String master, ListMastersReply answer) {
    answers.put(master, answer);
    if (master.equals(address) && answer.getMastersCount() > 0) {
      masters =
          answer.getMastersList().stream()
              .map(MasterRow::getAddress)
              .filter(each -> !each.isEmpty())
              .toList();
    }
  }

  @Override
  public boolean isInTheWay() {
    return isInTheWay(name, List.copyOf(answers.values()));
  }

  /**
   * A leader commits nothing without its own disk, and keeps the lead. It gives way only to a
   * majority with sound disks: storage that all masters share may hang and come back.
   */
  static boolean isInTheWay(String name, List<ListMastersReply> answers) {
    long sound =
        answers.stream()
            .filter(answer -> !answer.getSelf().equals(name))
            .filter(answer ->
                has(answer, answer.getSelf(), row -> row.getVotes() && !row.getHealth().hasDown()))
            .count();
    return answers.stream()
        .anyMatch(answer ->
            has(answer, name, MasterRow::getLeads)
                && 2 * sound
                    > answer.getMastersList().stream().filter(MasterRow::getVotes).count());
  }

  private static boolean has(ListMastersReply answer, String master, Predicate<MasterRow> test) {
    return answer.getMastersList().stream()
        .anyMatch(row -> row.getMaster().equals(master) && test.test(row));
  }
}
