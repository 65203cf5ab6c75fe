package io.lockstep.metadata.raft;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.Checksums;
import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Properties;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.RaftConfigurationProto;
import org.apache.ratis.thirdparty.com.google.protobuf.InvalidProtocolBufferException;

/**
 * Checks the two files that Ratis stores without a checksum: {@code raft-meta} with the term and
 * the vote, and {@code raft-meta.conf} with the masters. A seal is an empty file beside them:
 *
 * <pre>
 * vote-TERM-CRC     of the master that got the vote; 0 = none has
 * group-INDEX-CRC   of the rest of that entry
 * </pre>
 *
 * <p>A name needs no flush but that of its directory. A file may be newer than its seal, after a
 * crash, or after a version without seals has run. Immutable.
 */
record RaftSeals(Path directory) {
  private static final String VOTE = "vote";
  private static final String GROUP = "group";

  private record Seal(long number, long crc) {}

  static UUID groupId(long cluster) {
    return new UUID(0x6c6f636b73746570L, cluster);
  }

  static RaftSeals of(Path data, long cluster) {
    return new RaftSeals(data.resolve("raft/" + groupId(cluster) + "/current"));
  }

  Path voteFile() {
    return directory.resolve("raft-meta");
  }

  Path groupFile() {
    return directory.resolve("raft-meta.conf");
  }

  /** Makes Ratis' last vote durable, with its seal. Several threads may call this at once. */
  void syncVote(long term, String master) throws IOException {
    Files.write(file(VOTE, new Seal(term, crc(master.getBytes(UTF_8)))), new byte[0]);
    DurableFiles.sync(directory);
    remove(VOTE, seal -> seal.number() < term);
  }

  /** Ratis has stored this list of masters. */
  void onGroup(long term, long index, RaftConfigurationProto group) throws IOException {
    Seal next = seal(term, index, group);
    Files.write(file(GROUP, next), new byte[0]);
    remove(GROUP, seal -> !seal.equals(next));
  }

  /**
   * On a full disk, Ratis replaces either file by an empty one. This writes it anew, if the seals
   * prove that nothing is forgotten by that: each vote is sealed before another master learns of
   * it.
   *
   * @param loggedGroups the lists of masters that the log has
   * @return whether it has changed a file
   */
  boolean tryRefill(long termOfLog, Set<LogEntryProto> loggedGroups) throws IOException {
    boolean changed = false;
    List<Seal> votes = seals(VOTE);
    List<Seal> groups = seals(GROUP);
    if (isEmpty(voteFile()) && !(votes.isEmpty() && groups.isEmpty())) {
      long term = votes.stream().mapToLong(Seal::number).reduce(termOfLog, Math::max);
      DurableFiles.replace(voteFile(), ("term=" + (term + 1) + "\nvotedFor=\n").getBytes(UTF_8));
      changed = true;
    }
    Optional<LogEntryProto> group =
        loggedGroups.stream()
            .filter(entry -> groups.contains(seal(entry)))
            .max(Comparator.comparingLong(LogEntryProto::getIndex));
    if (isEmpty(groupFile()) && group.isPresent()) {
      DurableFiles.replace(groupFile(), group.get().toByteArray());
      changed = true;
    }
    return changed;
  }

  private static boolean isEmpty(Path file) throws IOException {
    return Files.exists(file) && Files.size(file) == 0;
  }

  /**
   * Whether this master remembers all that it has promised. A term that has risen breaks no
   * promise.
   */
  boolean isVoteSound(long termOfLog) throws IOException {
    try {
      Properties stored = new Properties();
      stored.load(new StringReader(new String(LogRepair.read(voteFile()), UTF_8)));
      long term = Long.parseLong(stored.getProperty("term", ""));
      String master = stored.getProperty("votedFor");
      if (master == null || term < termOfLog) {
        return false;
      }
      List<Seal> fitting = List.of(new Seal(term, 0), new Seal(term, crc(master.getBytes(UTF_8))));
      return seals(VOTE).stream().allMatch(seal -> seal.number() < term || fitting.contains(seal));
    } catch (NoSuchFileException | IllegalArgumentException _) {
      return false;
    }
  }

  /** The stored list of masters; empty if its file is missing, or holds something else. */
  Optional<LogEntryProto> group() throws IOException {
    try {
      LogEntryProto entry = LogEntryProto.parseFrom(LogRepair.read(groupFile()));
      boolean whole =
          entry.getConfigurationEntry().getPeersCount() > 0
              && entry.getUnknownFields().asMap().isEmpty();
      return whole ? Optional.of(entry) : Optional.empty();
    } catch (NoSuchFileException | InvalidProtocolBufferException _) {
      return Optional.empty();
    }
  }

  /** A newer list differs from a seal in both numbers, and a damaged list in one of them. */
  boolean isGroupSound() throws IOException {
    List<Seal> seals = seals(GROUP);
    LogEntryProto entry = group().orElse(null);
    if (entry == null) {
      return seals.isEmpty() && Files.notExists(groupFile());
    }
    Seal found = seal(entry);
    return seals.contains(found)
        || seals.stream()
            .noneMatch(seal -> seal.number() == found.number() || seal.crc() == found.crc());
  }

  private static Seal seal(LogEntryProto entry) {
    return seal(entry.getTerm(), entry.getIndex(), entry.getConfigurationEntry());
  }

  private static Seal seal(long term, long index, RaftConfigurationProto group) {
    return new Seal(
        index,
        crc(
            LogEntryProto.newBuilder()
                .setTerm(term)
                .setConfigurationEntry(group)
                .build()
                .toByteArray()));
  }

  private static long crc(byte[] bytes) {
    return Integer.toUnsignedLong(Checksums.crc32c(bytes));
  }

  private Path file(String kind, Seal seal) {
    return directory.resolve(kind + "-" + seal.number() + "-" + seal.crc());
  }

  private List<Seal> seals(String kind) throws IOException {
    List<Path> files = Files.isDirectory(directory) ? DurableFiles.list(directory) : List.of();
    return files.stream()
        .map(file -> String.valueOf(file.getFileName()))
        .map(Pattern.compile(kind + "-([0-9]+)-([0-9]+)")::matcher)
        .filter(Matcher::matches)
        .map(name -> new Seal(Long.parseLong(name.group(1)), Long.parseLong(name.group(2))))
        .toList();
  }

  private void remove(String kind, Predicate<Seal> outdated) throws IOException {
    for (Seal seal : seals(kind)) {
      if (outdated.test(seal)) {
        Files.deleteIfExists(file(kind, seal));
      }
    }
  }
}
