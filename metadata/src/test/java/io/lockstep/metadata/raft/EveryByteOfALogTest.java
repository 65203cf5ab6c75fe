package io.lockstep.metadata.raft;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.Injury;
import io.lockstep.metadata.backup.Restore;
import io.lockstep.metadata.store.MasterDamage;
import io.lockstep.metadata.store.MasterDirectory;
import io.lockstep.wire.message.ListMastersReply;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

/**
 * Injures each file of a real master outside of {@code state/}. Its start must refuse, or have all
 * that it had (P39).
 */
@Tag("long")
@Execution(ExecutionMode.CONCURRENT)
class EveryByteOfALogTest {
  private static final int LAST = 21;
  private static final int SAMPLE = 2;

  /** Think about what damage to a new kind of file does, and check that below. */
  private static final Set<String> KINDS =
      Set.of(
          "identity",
          "lock",
          "masters",
          "in_use.lock",
          "raft-meta",
          "raft-meta.conf",
          "log_N-N",
          "log_inprogress_N",
          "vote-N-N",
          "group-N-N");

  @Test
  void oneOfThreeRefusesOrHasAll() throws IOException {
    injureOneOfThree(SAMPLE);
  }

  @Test
  void onlyMasterLeadsOrAdvisesARestoreThatKeepsAll() throws IOException {
    injureTheOnlyOne(1);
  }

  @Test
  void filesThatAFullDiskHasEmptiedOnAllMastersCostNothing() throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      masters.found(FeatureLevel.HIGHEST, "m2", "m3");
      LongStream.rangeClosed(2, LAST).forEach(masters::write);
      masters.awaitEqual();
      masters.stop("m1", "m2", "m3");

      for (String name : List.of("m1", "m2", "m3")) {
        RaftSeals seals = RaftSeals.of(masters.path(name), 7);
        Files.write(seals.voteFile(), new byte[0]);
        Files.write(seals.groupFile(), new byte[0]);
        masters.start(name);
      }

      assertThat(masters.read(masters.leader())).isEqualTo(LAST);
      masters.write(LAST + 1);
    }
  }

  @Test
  @Tag("soak")
  @Timeout(1500)
  void everyInjury() throws IOException {
    injureOneOfThree(Integer.MAX_VALUE);
    injureTheOnlyOne(20);
  }

  private static void injureOneOfThree(int count) throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      masters.found(FeatureLevel.HIGHEST, "m2", "m3");
      // Each of two has to vote, and the new term begins a new file.
      masters.stop("m1");
      LongStream.rangeClosed(2, LAST).forEach(masters::write);
      masters.awaitEqual();
      masters.stop("m2", "m3");
      Path data = masters.path("m2");
      masters.start("m2");
      List<Object> before = memory(masters, "m2");
      masters.stop("m2");
      Properties vote = vote(data);
      assertThat(vote.getProperty("votedFor")).isNotEmpty();
      List<Injury> injuries = injuries(masters, "m2", count);
      assertThat(injuries.stream().map(each -> kind(each.file()))).hasSameElementsAs(KINDS);
      int refused = 0;
      for (Injury injury : injuries) {
        injure(masters, "m2", injury);
        try {
          masters.start("m2");
          assertThat(memory(masters, "m2")).as("%s", injury).isEqualTo(before);
          assertThat(vote(data))
              .as("%s", injury)
              .matches(
                  now -> term(now) > term(vote) || now.entrySet().containsAll(vote.entrySet()));
        } catch (MasterDamage e) {
          refused++;
        }
        masters.stop("m2");
        assertThat(MasterDirectory.glance(data))
            .as("%s", injury)
            .isEqualTo(MasterDirectory.glance(masters.path("m2.old")));
      }
      System.out.println(refused + " of " + injuries.size() + " injured logs were refused");
      assertThat(refused).isBetween(1, injuries.size() - 1);
    }
  }

  private static void injureTheOnlyOne(int count) throws IOException {
    try (RealMasters masters = new RealMasters(RaftOptions.SNAPSHOT_ENTRIES)) {
      Path data = masters.path("m1");
      masters.found(FeatureLevel.HIGHEST);
      masters.stop("m1");
      masters.start("m1");
      LongStream.rangeClosed(2, LAST).forEach(masters::write);
      masters.stop("m1");
      for (Injury injury : injuries(masters, "m1", count)) {
        injure(masters, "m1", injury);
        try {
          masters.start("m1");
        } catch (IOException e) {
          assertThat(e)
              .as("%s", injury)
              .hasMessageEndingWith("lockstep metadata restore " + data + " --data " + data);
          masters.stop("m1");
          try (MasterDirectory own = MasterDirectory.open(data, 0, "")) {
            Restore.of(own, index -> {}).replace(own, Instant.now());
          }
          masters.start("m1");
        }
        assertThat(masters.read(masters.leader())).as("%s", injury).isEqualTo(LAST);
        masters.write(LAST + 1);
        masters.stop("m1");
      }
    }
  }

  /** Also keeps a sound copy, whose open file has zeros at its end, as after a crash. */
  private static List<Injury> injuries(RealMasters masters, String name, int count)
      throws IOException {
    Path data = masters.path(name);
    List<Injury> injuries = new ArrayList<>();
    for (Path file : Injury.files(data)) {
      // An end at the edge of a sector would be doubted without any injury.
      if (kind(file).equals("log_inprogress_N") && Files.size(data.resolve(file)) % 512 != 0) {
        Files.write(data.resolve(file), new byte[32], StandardOpenOption.APPEND);
      }
      if (!file.startsWith("state")) {
        injuries.addAll(Injury.sample(Injury.all(data, file), count));
      }
    }
    masters.copy(name);
    return injuries;
  }

  private static void injure(RealMasters masters, String name, Injury injury) throws IOException {
    DurableFiles.deleteTree(masters.path(name));
    MasterFiles.renew(injury.applyToCopy(masters.path(name + ".old"), masters.path(name)));
  }

  private static String kind(Path file) {
    return String.valueOf(file.getFileName()).replaceAll("[0-9]+", "N");
  }

  private static List<Object> memory(RealMasters masters, String name) {
    ListMastersReply group = masters.get(name).group();
    return List.of(
        masters.read(name), group.getLogStart(), group.getLogEnd(), group.getMastersList());
  }

  private static Properties vote(Path data) throws IOException {
    Properties vote = new Properties();
    vote.load(new ByteArrayInputStream(Files.readAllBytes(RaftSeals.of(data, 7).voteFile())));
    return vote;
  }

  private static long term(Map<Object, Object> vote) {
    return Long.parseLong((String) vote.get("term"));
  }
}
