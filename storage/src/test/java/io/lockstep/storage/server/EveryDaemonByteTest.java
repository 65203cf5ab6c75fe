package io.lockstep.storage.server;

import static io.lockstep.storage.server.TestCluster.SET;
import static io.lockstep.storage.server.TestCluster.ok;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Await;
import io.lockstep.core.DurableFiles;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Injury;
import io.lockstep.core.MemberMode;
import io.lockstep.core.Outcome;
import io.lockstep.storage.directory.StampFile;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.rows.LayerRules;
import io.lockstep.wire.Payload;
import io.lockstep.wire.message.Durability;
import io.lockstep.wire.message.ListQuarantine;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.StoredStamp;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Injures each kind of file in the directory of a daemon, and starts the daemon on it. It refuses,
 * or has every synced byte and mark.
 */
class EveryDaemonByteTest extends StorageCase {
  /** What an injury costs, the least first. */
  private enum Cost {
    NOTHING,
    FAILED_READ,
    REBUILD,
    COMMAND
  }

  /** The most that an injury to each kind of file may cost, as far as the daemon decides that. */
  private static final Map<String, Cost> KINDS =
      Map.ofEntries(
          Map.entry("identity", Cost.COMMAND),
          Map.entry("incarnation", Cost.NOTHING),
          Map.entry("lock", Cost.NOTHING),
          Map.entry("masters", Cost.NOTHING),
          Map.entry("stamp", Cost.NOTHING),
          Map.entry("stopped", Cost.NOTHING),
          Map.entry("db/N.log", Cost.REBUILD),
          Map.entry("db/N.sst", Cost.REBUILD),
          Map.entry("db/CURRENT", Cost.REBUILD),
          Map.entry("db/MANIFEST-N", Cost.REBUILD),
          Map.entry("db/IDENTITY", Cost.NOTHING),
          Map.entry("db/LOCK", Cost.NOTHING),
          Map.entry("db/LOG", Cost.NOTHING),
          Map.entry("db/LOG.old.N", Cost.NOTHING),
          Map.entry("db/OPTIONS-N", Cost.NOTHING),
          Map.entry("db/SYNCED", Cost.NOTHING),
          Map.entry("quarantine/N-stray", Cost.NOTHING),
          Map.entry("quarantine/N-stray.reason", Cost.NOTHING),
          Map.entry("replicas/N/replica", Cost.NOTHING),
          Map.entry("replicas/N/objects/N/N.N", Cost.FAILED_READ),
          Map.entry("replicas/N/layers/N/N", Cost.FAILED_READ));

  private static final int SIZE = 600;
  private static final long SHARED = 1;
  private static final long KEPT = 2;
  private static final long PLAIN = 3;
  private static final long INLINE = 4;

  @Test
  @Tag("long")
  void sampleOfInjuriesGivesNoWrongAnswer() throws Exception {
    injure(Integer.getInteger("injuries", 1));
  }

  @Test
  @Tag("soak")
  @Timeout(1800)
  void noInjuryGivesAWrongAnswer() throws Exception {
    injure(Integer.MAX_VALUE);
  }

  private void injure(int count) throws Exception {
    LayerRules sharesAll =
        new LayerRules() {
          @Override
          public int copiedBlocksMax() {
            return 0;
          }
        };
    try (TestCluster cluster = new TestCluster(root, 1).with(sharesAll).start()) {
      Path sound = fill(cluster);
      List<Path> files = Injury.files(sound);
      assertThat(files.stream().map(EveryDaemonByteTest::kind)).hasSameElementsAs(KINDS.keySet());
      Map<Cost, Integer> costs = new TreeMap<>();
      for (Path file : files) {
        // RocksDB only writes these files, and they are a hundred times as long as the others.
        int most = kind(file).matches("db/(LOG|OPTIONS).*") ? Math.min(count, 50) : count;
        for (Injury injury : Injury.sample(Injury.all(sound, file), most)) {
          injury.applyToCopy(sound, cluster.directory(1));
          Cost cost = start(cluster, injury);
          assertThat(cost).as("%s", injury).isLessThanOrEqualTo(KINDS.get(kind(file)));
          costs.merge(cost, 1, Integer::sum);
          DurableFiles.deleteTree(cluster.directory(1));
        }
      }
      System.out.println("injuries by cost: " + costs);
      assertThat(costs).containsOnlyKeys(Cost.values());
    }
  }

  private static String kind(Path file) {
    return file.toString().replaceAll("\\b[0-9][0-9a-f]*\\b|[0-9a-f]{16}", "N");
  }

  private Path fill(TestCluster cluster) throws Exception {
    Path data = cluster.directory(1);
    for (long inode : List.of(SHARED, PLAIN)) {
      cluster.writeAll(inode, LEASE, 1, 0, filled(1, SIZE));
      cluster.clearAll(inode, LEASE, 1);
    }
    SharedBlocksTest.copy(cluster, SHARED, KEPT, NEXT);
    cluster.stopDaemon(1);
    Files.writeString(data.resolve("replicas/stray"), "?");
    cluster.startDaemon(1);
    putInStep(cluster);
    Request.Builder save = cluster.write(INLINE, LEASE, 1, 0);
    save.getWriteObjectBuilder().setDurability(Durability.DATA);
    ok(cluster.call(1, save, Payload.of(filled(2, SIZE))));
    cluster.writeAll(INLINE, LEASE, 1, 0, filled(1, SIZE));
    ok(cluster.sync(1, INLINE));
    cluster.stopDaemon(1);
    // The master of this test sends neither.
    new StampFile(data).write(StoredStamp.newBuilder().putInStep(SET, 1).build());
    StorageDirectory.keepMasters(data, List.of("master:7100"));
    // Copying 250 empty directories would take most of the time.
    for (Path group :
        DurableFiles.list(DurableFiles.list(data.resolve("replicas")).get(0).resolve("objects"))) {
      if (Long.parseLong(group.getFileName().toString(), 16) > INLINE) {
        Files.delete(group);
      }
    }
    return Files.move(data, root.resolve("sound"));
  }

  private static void putInStep(TestCluster cluster) throws Exception {
    cluster.become(1, MemberMode.RW);
    cluster.adopt(false, 1);
  }

  private static Cost start(TestCluster cluster, Injury injury) throws Exception {
    try {
      cluster.openUnregistered(1);
    } catch (Outcome e) {
      assertThat(e.code()).as("%s: %s", injury, e).isEqualTo(ErrorCode.CORRUPT);
      assertThat(e).hasMessageContaining(injury.file().toString());
      return Cost.COMMAND;
    }
    try {
      ok(
          cluster.call(
              1, Request.newBuilder().setListQuarantine(ListQuarantine.getDefaultInstance())));
      if (cluster.sync(1, PLAIN).code() == ErrorCode.CLOSING) {
        assertThat(cluster.daemon(1).counters()).containsEntry("quarantined", 0L);
        return Cost.REBUILD;
      }
      Await.until("the daemon registers", cluster.daemon(1)::isRegistered);
      putInStep(cluster);
      return readAll(cluster, injury);
    } finally {
      cluster.stopDaemon(1);
    }
  }

  private static Cost readAll(TestCluster cluster, Injury injury) throws Exception {
    Cost cost = Cost.NOTHING;
    for (long inode : List.of(SHARED, KEPT, PLAIN, INLINE)) {
      TestCluster.Answer answer = cluster.read(1, inode, 0, SIZE);
      if (answer.code().isOk()) {
        assertThat(answer.bytes())
            .as("object %d after %s", inode, injury)
            .isEqualTo(filled(1, SIZE));
      } else {
        cost = Cost.FAILED_READ;
      }
    }
    if (cost == Cost.NOTHING) {
      assertThat(cluster.marks(1, 0).getObjectsList())
          .as("marks after %s", injury)
          .anyMatch(marked -> marked.getInode() == INLINE);
    }
    return cost;
  }
}
