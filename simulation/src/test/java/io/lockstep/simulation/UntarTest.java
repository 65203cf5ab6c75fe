package io.lockstep.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.Files;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.simulation.cluster.Cluster;
import io.lockstep.simulation.cluster.MasterNode;
import io.lockstep.simulation.cluster.MountNode;
import io.lockstep.simulation.cluster.StorageNode;
import io.lockstep.simulation.cluster.Variants;
import io.lockstep.simulation.world.Fibers;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.message.ApplyChanges;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Request;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Kills a mount, or cuts the power of everything, at a random moment while a program unpacks a tree
 * whose names are written behind (P18). {@code -Duntar.seeds=N} says how often.
 */
@Timeout(3_600)
class UntarTest {
  private static final int SEEDS = Integer.getInteger("untar.seeds", 3);
  private static final int SEEDS_MAX = 40;
  private static final long MILLISECOND_NS = TimeUnit.MILLISECONDS.toNanos(1);
  private static final Caller ROOT = Caller.getDefaultInstance();

  private enum Blow {
    KILL,
    POWER
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void whatIsLeftIsAPrefixWithAllThatWasSynced(Blow blow) {
    int withLosses = 0;
    for (int seed = 1; seed <= SEEDS; seed++) {
      try (Run run = new Run(seed, blow, Variants.production())) {
        assertThat(run.problems()).as("seed %d", seed).isEmpty();
        withLosses += run.found.size() < run.made.size() - 1 ? 1 : 0;
      }
    }
    System.out.println(blow + ": " + withLosses + " of " + SEEDS + " runs have lost names");
    assertThat(withLosses).as("runs that were hit with changes in the queue").isPositive();
  }

  @Test
  @Tag("long")
  void renameOfAFileWhoseBytesAreNotSentIsCaught() {
    noticed(
        Blow.KILL, "was renamed", () -> Tamper.skips("mount", to -> true, Request::hasWriteObject));
  }

  @Test
  @Tag("long")
  void fsyncThatMakesNoBytesDurableIsCaught() {
    noticed(
        Blow.POWER, "was synced", () -> Tamper.skips("mount", to -> true, Request::hasSyncObjects));
  }

  @Test
  @Tag("long")
  void batchThatLeavesAChangeOutIsCaught() {
    noticed(Blow.KILL, "no prefix", () -> Tamper.sends("mount", UntarTest::withoutFirstLink));
  }

  private static Request withoutFirstLink(Request request) {
    List<ApplyChanges.Change> changes = request.getApplyChanges().getChangesList();
    for (int i = 0; i < changes.size(); i++) {
      if (changes.get(i).getCreateInode().getType() == FileType.SYMLINK) {
        ApplyChanges.Builder fewer = request.getApplyChanges().toBuilder().removeChanges(i);
        return request.toBuilder().setApplyChanges(fewer).build();
      }
    }
    return request;
  }

  private static void noticed(Blow blow, String problem, Supplier<Variants> mutant) {
    for (int seed = 1; seed <= SEEDS_MAX; seed++) {
      try (Run run = new Run(seed, blow, mutant.get())) {
        if (run.problems().stream().anyMatch(found -> found.contains(problem))) {
          System.out.println("noticed by seed " + seed + ": " + run.problems().get(0));
          return;
        }
      }
    }
    throw new AssertionError("the mutant survives " + SEEDS_MAX + " seeds");
  }

  /** One program, one blow, and what another mount finds afterwards. A file contains its name. */
  private static final class Run implements AutoCloseable {
    private static final String TEMPORARY = "new";

    private final Cluster cluster;
    private final Random random;
    private final Blow blow;

    /** The names in the order in which the program has begun to make them. */
    private final List<String> made = new ArrayList<>();

    /** The files that must have all their bytes if they are there, and why. */
    private final Map<String, String> whole = new HashMap<>();

    private final Map<String, String> found = new HashMap<>();

    /** So many names were made before an fsync. */
    private int synced;

    /** So many names were begun when a mount last sent any. */
    private int sent;

    Run(int seed, Blow blow, Variants variants) {
      this.cluster = new Cluster(seed, 3, 2, variants.withPeers((role, peers) -> watching(peers)));
      this.random = new Random(seed * 0x9E3779B97F4A7C15L);
      this.blow = blow;
      cluster.start();
      MountNode writer = cluster.mounts().get(0);
      MountNode reader = cluster.mounts().get(1);
      cluster.await("a lease", 10, writer::isLeaseValid);
      start(writer, () -> unpack(writer.vfs()));
      long blowNs = cluster.time().nowNs() + random.nextLong(1_500 * MILLISECOND_NS);
      cluster.await("the blow", 10, () -> cluster.time().nowNs() >= blowNs);
      if (seed % 2 == 1) {
        cluster.await("names in the queue", 60, () -> made.size() > sent + 2);
      }
      writer.host().crash();
      if (blow == Blow.POWER) {
        cutPower(reader);
      }
      Fibers.Fiber listing = start(reader, () -> list(reader.vfs(), reader.vfs().options().root()));
      cluster.await("the listing", 120, listing::isEnded);
    }

    private PeerDirectory watching(PeerDirectory peers) {
      return address ->
          (request, payload, timeoutNs, onReply) -> {
            if (request.hasApplyChanges() || request.hasCreateInode()) {
              sent = made.size();
            }
            peers.peer(address).call(request, payload, timeoutNs, onReply);
          };
    }

    private void cutPower(MountNode reader) {
      MasterNode master = cluster.masters().nodes().get(0);
      reader.host().crash();
      master.host().crash();
      cluster.storages().forEach(storage -> storage.kill(true));
      master.start();
      cluster.storages().forEach(StorageNode::start);
      reader.start();
      cluster.await("the mount", 60, reader::isMounted);
    }

    private interface Program {
      void run() throws Outcome;
    }

    private Fibers.Fiber start(MountNode mount, Program program) {
      Runnable body =
          () -> {
            try {
              program.run();
            } catch (Outcome e) {
              throw new AssertionError(e);
            }
          };
      return mount.fibers().start(mount.host(), mount.host().name() + ".1", body);
    }

    private void unpack(Vfs vfs) throws Outcome {
      long directory = vfs.options().root();
      while (true) {
        String name = "n" + made.size();
        made.add(name);
        int choice = random.nextInt(40);
        if (choice < 3) {
          directory = vfs.makeDirectory(ROOT, directory, bytes(name), 0755).getInode();
        } else if (choice < 6) {
          vfs.symlink(ROOT, directory, bytes(name), bytes("target"));
        } else if (choice == 6) {
          write(vfs, directory, name, name, true);
          whole.put(name, "was synced");
          synced = made.size();
        } else if (choice == 7) {
          // Received bytes outlive their mount. Only synced ones outlive the power.
          write(vfs, directory, TEMPORARY, name, blow == Blow.POWER);
          whole.put(name, "was renamed");
          vfs.rename(ROOT, directory, bytes(TEMPORARY), directory, bytes(name));
        } else {
          write(vfs, directory, name, name, false);
        }
        cluster.fibers().sleep(random.nextLong(20 * MILLISECOND_NS));
      }
    }

    private static void write(Vfs vfs, long directory, String name, String text, boolean sync)
        throws Outcome {
      Files files = vfs.files();
      long handle = files.create(ROOT, directory, bytes(name), 0644, OpenMode.READ_WRITE).handle();
      files.write(handle, 0, ByteBuffer.wrap(text.getBytes(UTF_8)), false);
      files.flush(handle);
      if (sync) {
        files.fsync(handle, true);
      }
      files.release(handle);
    }

    private void list(Vfs vfs, long directory) throws Outcome {
      List<ByteString> names = new ArrayList<>();
      long handle = vfs.directories().open(directory);
      vfs.directories().read(handle, 2, false, (name, inode, type, next, shown) -> names.add(name));
      vfs.directories().release(handle);
      names.remove(bytes(TEMPORARY));
      for (ByteString name : names) {
        Attributes entry = vfs.lookup(directory, name);
        boolean file = entry.getType() == FileType.REGULAR;
        found.put(name.toStringUtf8(), file ? read(vfs.files(), entry.getInode()) : "");
        if (entry.getType() == FileType.DIRECTORY) {
          list(vfs, entry.getInode());
        }
      }
    }

    private static String read(Files files, long inode) throws Outcome {
      long handle = files.open(ROOT, inode, OpenMode.READ);
      ByteBuffer bytes = ByteBuffer.allocate(100);
      int count = files.read(handle, 0, bytes);
      files.release(handle);
      return new String(bytes.array(), 0, count, UTF_8);
    }

    private static ByteString bytes(String name) {
      return ByteString.copyFromUtf8(name);
    }

    List<String> problems() {
      List<String> problems = new ArrayList<>();
      if (!found.keySet().equals(Set.copyOf(made.subList(0, found.size())))) {
        problems.add("the " + found.size() + " names are no prefix");
      }
      if (found.size() < synced) {
        problems.add(found.size() + " names are there, but " + synced + " were synced");
      }
      found.forEach((name, text) -> {
        if (!text.equals(name) && (whole.containsKey(name) || !text.isEmpty())) {
          problems.add(
              name + " " + whole.getOrDefault(name, "was written") + ", but has '" + text + "'");
        }
      });
      return problems;
    }

    @Override
    public void close() {
      cluster.close();
    }
  }
}
