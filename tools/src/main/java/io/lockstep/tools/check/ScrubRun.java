package io.lockstep.tools.check;

import io.lockstep.core.Outcome;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.Calls;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.ScrubReplicas;
import io.lockstep.wire.message.ScrubRow;
import io.lockstep.wire.message.ScrubSizes;
import io.lockstep.wire.message.ScrubSizesReply;
import io.lockstep.wire.message.SetConfigMessage;
import io.lockstep.wire.message.VolumeRow;
import io.lockstep.wire.message.WrongSizeRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;

/** Has storage daemons scrub their replicas, and waits for the end. Confined to its caller. */
public final class ScrubRun {
  private static final long ASK_NS = TimeUnit.SECONDS.toNanos(10);
  private static final long POLL_NS = TimeUnit.MILLISECONDS.toNanos(100);
  private static final int POLLS_PER_MESSAGE = 10;
  private static final long SIZES_NS = TimeUnit.MINUTES.toNanos(1);
  private static final int PAGES_PER_MESSAGE = 100;
  private static final int WRONG_SIZES_MAX = 10;

  /**
   * The scrub of one replica. Immutable.
   *
   * @param storage the name of its daemon
   * @param wrong blocks that did not match their checksum
   * @param repaired those that now do
   * @param lost those that no other replica in step has
   * @param problem the last one, in words; or empty
   */
  public record Result(
      String storage,
      long set,
      long files,
      long bytes,
      long wrong,
      long repaired,
      long lost,
      String problem) {}

  private final AdminConnection connection;
  private final Consumer<String> progress;

  public ScrubRun(AdminConnection connection, Consumer<String> progress) {
    this.connection = connection;
    this.progress = progress;
  }

  /** Scrubs all replicas of a volume that can be reached, on all daemons at once. */
  public List<Result> volume(VolumeRow volume) throws Outcome {
    note(volume.getName());
    return run(targets(volume));
  }

  /** The same, but returns when the scrubs have begun. */
  public void begin(VolumeRow volume) throws Outcome {
    note(volume.getName());
    begin(targets(volume));
  }

  private void note(String name) {
    connection.note("scrub", name, "scrub " + name);
  }

  private void begin(List<Target> targets) throws Outcome {
    for (Target target : targets) {
      ask(target.address(), target.before().getSet(), true);
    }
  }

  private List<Target> targets(VolumeRow volume) throws Outcome {
    List<Target> targets = new ArrayList<>();
    for (SetConfigMessage set : volume.getSetsList()) {
      for (MemberMessage member : VolumeCheck.needed(set, volume.getReplicas())) {
        if (!member.getAddress().isEmpty()) {
          targets.addAll(targets(MemberView.name(member), member.getAddress(), set.getSet()));
        }
      }
    }
    return targets;
  }

  /** Scrubs all replicas of one daemon. */
  public List<Result> daemon(String name, String address) throws Outcome {
    note(name);
    return run(targets(name, address, 0));
  }

  /**
   * Has the leader compare the sizes of a set's files with their objects. Returns the first wrong
   * ones.
   */
  public List<WrongSizeRow> sizes(long set) throws Outcome {
    List<WrongSizeRow> wrong = new ArrayList<>();
    ScrubSizes.Builder next = ScrubSizes.newBuilder().setSet(set);
    int pages = 0;
    do {
      ScrubSizesReply page =
          connection
              .ask(Request.newBuilder().setScrubSizes(next).build(), SIZES_NS)
              .getScrubSizes();
      page.getWrongList().stream().limit(WRONG_SIZES_MAX - wrong.size()).forEach(wrong::add);
      next.setCursor(page.getCursor());
      if (++pages % PAGES_PER_MESSAGE == 0) {
        progress.accept("set " + set + ": comparing sizes, at inode " + page.getCursor());
      }
    } while (next.getCursor() != 0 && wrong.size() < WRONG_SIZES_MAX);
    return wrong;
  }

  /** How far a running scrub is, in words. */
  public static String progress(ScrubRow row) {
    String files = row.getObjectsDone() + " of " + row.getObjectsTotal() + " files";
    return row.getBytesTotal() == 0
        ? files
        : files + ", " + (row.getBytesDone() >> 20) + " of " + (row.getBytesTotal() >> 20) + " MiB";
  }

  private record Target(String name, String address, ScrubRow before) {}

  private List<Target> targets(String name, String address, long set) throws Outcome {
    List<Target> targets = new ArrayList<>();
    ask(address, set, false).forEach(row -> targets.add(new Target(name, address, row)));
    return targets;
  }

  private List<ScrubRow> ask(String address, long set, boolean start) throws Outcome {
    ScrubReplicas scrub = ScrubReplicas.newBuilder().setSet(set).setStart(start).build();
    return Calls.await(
            connection.peer(address), Request.newBuilder().setScrubReplicas(scrub).build(), ASK_NS)
        .getScrubReplicas()
        .getRowsList();
  }

  private List<Result> run(List<Target> targets) throws Outcome {
    begin(targets);
    List<Result> results = new ArrayList<>();
    for (Target target : targets) {
      await(target).ifPresent(results::add);
    }
    return results;
  }

  /** Empty if the replica has moved to another daemon, which reads it back by itself. */
  private Optional<Result> await(Target target) throws Outcome {
    ScrubRow before = target.before();
    for (int polls = 0; ; polls++) {
      List<ScrubRow> rows = ask(target.address(), before.getSet(), false);
      if (rows.isEmpty()) {
        return Optional.empty();
      }
      ScrubRow row = rows.getFirst();
      boolean ended = row.getFinished() > before.getFinished() || !row.getRunning();
      if (ended) {
        boolean read = row.getFinished() > before.getFinished();
        return Optional.of(
            new Result(
                target.name(),
                before.getSet(),
                row.getObjectsDone(),
                row.getBytesDone(),
                row.getWrongBlocks() - before.getWrongBlocks(),
                row.getRepairedBlocks() - before.getRepairedBlocks(),
                row.getLostBlocks(),
                read ? row.getProblem() : "not in step, so it was not read"));
      }
      if (polls % POLLS_PER_MESSAGE == 0) {
        progress.accept(target.name() + ": " + progress(row));
      }
      LockSupport.parkNanos(POLL_NS);
    }
  }
}
