package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.MasterState;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AddVolume;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.CollectInodes;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.CutSnapshot;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.KeepObject;
import io.lockstep.wire.message.KeptObject;
import io.lockstep.wire.message.LinkInode;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.PruneSnapshot;
import io.lockstep.wire.message.PublishVolume;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.RemoveEntry;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.RetireSnapshot;
import io.lockstep.wire.message.SetAttributes;
import io.lockstep.wire.message.SetXattr;
import io.lockstep.wire.message.SnapshotRecord;
import io.lockstep.wire.message.StartLockd;
import io.lockstep.wire.message.TokenMessage;
import io.lockstep.wire.message.VolumeRow;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Changes names and files at random through the log, and makes and deletes snapshots. The model of
 * a snapshot is the whole state of the store at its cut. After each step, a snapshot must have
 * exactly the rows and the bytes of its model. In the end, nothing may be left of deleted
 * snapshots.
 */
final class SnapshotRowVersionsFuzzTest {
  private static final int STEPS = Integer.getInteger("operations", 1_200);
  private static final int SNAPSHOTS = 5;
  private static final int INODES_MANY = 80;
  private static final int STEPS_PER_LOOKUPS = 40;

  /** The tables whose rows belong to one inode. */
  private static final byte[] FROM = {KeyLayout.INODE};

  private static final byte[] TO = {KeyLayout.ORPHAN};

  enum Mutant {
    KEEPS_FOR_DELETED(
        Patch.of(SnapshotRowVersions.class, "isDeleting(snapshots.get(newest))", "false")),
    IGNORES_ROWS_OF_DELETED(
        Patch.of(SnapshotRowVersions.class, "(newest, snapshots.size())", "(newest, newest + 1)")),
    COPYING_COUNTS_AS_KEPT(
        Patch.of(SnapshotObjects.class, "|| (kept != null && kept.getWhole())", "|| kept != null")),
    COPIES_AGAIN_AFTER_WHOLE(
        Patch.of(SnapshotObjects.class, "|| (kept != null && kept.getWhole())", "")),
    ASKS_ONLY_THE_NEWEST(
        Patch.of(
            SnapshotObjects.class,
            "return snapshot; } } return 0;",
            "return snapshot; } break; } return 0;")),
    REAPER_DOES_NOT_ASK(Patch.of(SnapshotObjects.class, "if (orphan.isRegular())", "if (false)")),
    PRUNING_DROPS_WHAT_THE_OLDER_NEEDS(Patch.of(Pruning.class, "if (older &&", "if (false &&"));

    private final Patch patch;

    Mutant(Patch patch) {
      this.patch = patch;
    }
  }

  @Test
  void everySnapshotStaysAsItWas() {
    long seed = Long.getLong("seed", 42);
    System.out.println("SnapshotRowVersionsFuzzTest seed " + seed);
    new Run(seed).run();
  }

  @ParameterizedTest
  @EnumSource(Mutant.class)
  @Tag("long")
  void aTestKillsEachMutant(Mutant mutant) {
    for (long seed = 1; seed <= 10; seed++) {
      long tried = seed;
      try {
        mutant.patch.run(() -> new Run(tried).run());
      } catch (AssertionError e) {
        System.out.println(mutant + " dies with seed " + seed + ": " + firstLine(e));
        return;
      }
    }
    throw new AssertionError(mutant + " survives");
  }

  private static String firstLine(Throwable e) {
    return String.valueOf(e.getMessage()).strip().lines().findFirst().orElse("");
  }

  /**
   * A snapshot that is not deleted.
   *
   * @param model the state at the cut
   * @param bytes the version of the bytes of each object at the cut
   */
  private record Cut(long id, KvReader model, Map<Long, Integer> bytes) {}

  /** One cluster with one volume. */
  private static final class Run {
    private final Random random;
    private final long seed;
    private final MemoryKvStore store = new MemoryKvStore();
    private final Namespace namespace;
    private final MasterState master;
    private final VolumeRow volume;
    private final long term;
    private final List<Cut> cuts = new ArrayList<>();
    private final Set<Long> deleting = new HashSet<>();
    private final Map<Long, Integer> bytes = new HashMap<>();
    private final List<KeptObject> told = new ArrayList<>();
    private final Set<String> met = new HashSet<>();
    private long index;
    private int version;
    private String step = "";

    Run(long seed) {
      this.seed = seed;
      this.random = new Random(seed);
      this.namespace = new Namespace();
      this.master = new MasterState(namespace);
      AddVolume.Builder add =
          AddVolume.newBuilder()
              .setName("v")
              .setReplicas(1)
              .setMinReplicas(1)
              .addMembers(
                  MemberMessage.newBuilder()
                      .setId(1)
                      .setMode(1)
                      .setIncarnation(1)
                      .setDaemon(Convert.message(new UUID(0, 1))));
      long id =
          log(LogOperation.newBuilder().setAddVolume(add)).getVolume().getVolume().getVolume();
      PublishVolume.Builder publish = PublishVolume.newBuilder().setVolume(id);
      this.volume =
          log(LogOperation.newBuilder().setPublishVolume(publish)).getVolume().getVolume();
      this.term =
          log(LogOperation.newBuilder().setStartLockd(StartLockd.getDefaultInstance()))
              .getStartLockd()
              .getTerm();
    }

    void run() {
      for (int i = 0; i < STEPS; i++) {
        step();
        if (!cuts.isEmpty()) {
          compare(cuts.get(random.nextInt(cuts.size())), i % STEPS_PER_LOOKUPS == 0);
        }
      }
      cuts.forEach(cut -> compare(cut, true));
      try (KvStore.Snapshot state = store.snapshot()) {
        assertThat(NamespaceAudit.run(state)).isEmpty();
      }
      assertThat(met).contains("copy", "empty", "broken off", "taken over", "moved", "late");
      removeEverything();
    }

    private void step() {
      int dice = random.nextInt(100);
      if (dice < 18) {
        create();
      } else if (dice < 30) {
        remove(pickDirectory());
      } else if (dice < 42) {
        rename();
      } else if (dice < 48) {
        link();
      } else if (dice < 54) {
        changeMode();
      } else if (dice < 60) {
        changeXattr();
      } else if (dice < 82) {
        write(pick());
      } else if (dice < 88) {
        collect();
      } else if (dice < 91) {
        cut();
      } else if (dice < 93) {
        retire();
      } else if (dice < 98) {
        prune(1 + random.nextInt(30));
      } else {
        tellLate();
      }
    }

    // ---- names

    private Reply log(LogOperation.Builder operation) {
      index++;
      LogEntry entry =
          LogEntry.newBuilder()
              .setVersion(1)
              .addOperations(operation.setWallTimeNs(index * 1_000_000))
              .build();
      try (KvStore.Batch batch = store.begin()) {
        Reply reply = master.apply(batch, entry, index).get(0);
        batch.commit();
        return reply;
      }
    }

    private void mutate(Request.Builder request) {
      step = request.getBodyCase().toString();
      long before = rowsOfDeleted();
      log(LogOperation.newBuilder().setSet(volume.getSets(0).getSet()).setMutation(request));
      assertThat(rowsOfDeleted()).as("rows that are still to be pruned").isEqualTo(before);
    }

    private long rowsOfDeleted() {
      long[] count = {0};
      try (KvStore.Snapshot state = store.snapshot()) {
        for (long id : deleting) {
          state.scan(Keys.of(KeyLayout.KEPT, id), (key, value) -> ++count[0] > 0);
        }
      }
      return count[0];
    }

    private List<Attributes> inodes() {
      List<Attributes> found = new ArrayList<>();
      try (KvStore.Snapshot state = store.snapshot()) {
        state.scan(FROM, (key, value) -> found.add(Inode.decode(value).attributes()));
      }
      return found;
    }

    private Attributes pick() {
      List<Attributes> all = inodes();
      return all.get(random.nextInt(all.size()));
    }

    private long pickDirectory() {
      List<Attributes> all = inodes();
      all.removeIf(inode -> inode.getType() != FileType.DIRECTORY);
      return all.get(random.nextInt(all.size())).getInode();
    }

    private ByteString pickName() {
      return ByteString.copyFromUtf8("" + (char) ('a' + random.nextInt(8)));
    }

    private void create() {
      if (inodes().size() > INODES_MANY) {
        remove(pickDirectory());
        return;
      }
      FileType type = random.nextInt(5) == 0 ? FileType.DIRECTORY : FileType.REGULAR;
      mutate(
          Request.newBuilder()
              .setCreateInode(
                  CreateInode.newBuilder()
                      .setParent(pickDirectory())
                      .setName(pickName())
                      .setType(type)
                      .setMode(0700)));
    }

    private void remove(long directory) {
      mutate(
          Request.newBuilder()
              .setRemoveEntry(
                  RemoveEntry.newBuilder()
                      .setParent(directory)
                      .setName(pickName())
                      .setDirectory(random.nextInt(4) == 0)));
    }

    private void rename() {
      mutate(
          Request.newBuilder()
              .setRenameEntry(
                  RenameEntry.newBuilder()
                      .setParent(pickDirectory())
                      .setName(pickName())
                      .setNewParent(pickDirectory())
                      .setNewName(pickName())));
    }

    private void link() {
      mutate(
          Request.newBuilder()
              .setLinkInode(
                  LinkInode.newBuilder()
                      .setInode(pick().getInode())
                      .setNewParent(pickDirectory())
                      .setNewName(pickName())));
    }

    private void changeMode() {
      mutate(
          Request.newBuilder()
              .setSetAttributes(
                  SetAttributes.newBuilder()
                      .setInode(pick().getInode())
                      .setMode(random.nextInt(0777))));
    }

    private void changeXattr() {
      mutate(
          Request.newBuilder()
              .setSetXattr(
                  SetXattr.newBuilder()
                      .setInode(pick().getInode())
                      .setName(ByteString.copyFromUtf8("user." + random.nextInt(2)))
                      .setValue(ByteString.copyFromUtf8("" + version))));
    }

    // ---- bytes

    /** Does what lockd and the master do before and after a mount writes a file. */
    private void write(Attributes file) {
      boolean open = file.getNlink() > 0 || isOrphan(file.getInode());
      if (file.getType() != FileType.REGULAR || !open) {
        return;
      }
      long inode = file.getInode();
      long object = keep(inode);
      for (int tries = 0; object != 0; tries++) {
        assertThat(tries).as("copies of one file before a write").isLessThan(3);
        bytes.put(object, -1);
        if (random.nextInt(4) == 0) {
          met.add("broken off");
          if (random.nextBoolean()) {
            KeptObject none =
                KeptObject.newBuilder().setInode(inode).setObject(object).setGivenUp(true).build();
            log(LogOperation.newBuilder().setKeptObject(none));
            told.add(none);
          }
          return;
        }
        if (random.nextInt(6) == 0) {
          cut();
          met.add("moved");
        }
        bytes.put(object, bytes.get(inode));
        KeptObject kept = KeptObject.newBuilder().setInode(inode).setObject(object).build();
        Reply reply = log(LogOperation.newBuilder().setKeptObject(kept));
        assertThat(Replies.isOk(reply)).as("%s of inode %d", step, inode).isTrue();
        told.add(kept);
        met.add("copy");
        object = keep(inode);
      }
      met.add(file.getSize() == 0 ? "empty" : "full");
      version++;
      bytes.put(inode, version);
      mutate(
          Request.newBuilder()
              .setRefreshInodes(
                  RefreshInodes.newBuilder()
                      .addUpdates(
                          RefreshInodes.Update.newBuilder()
                              .setInode(inode)
                              .setSize(random.nextInt(4))
                              .setToken(
                                  TokenMessage.newBuilder().setTerm(1).setSequence(version)))));
    }

    private boolean isOrphan(long inode) {
      try (KvStore.Snapshot state = store.snapshot()) {
        return state.get(KeyLayout.orphan(inode)) != null;
      }
    }

    private long keep(long inode) {
      step = "keep " + inode;
      return log(LogOperation.newBuilder().setKeepObject(KeepObject.newBuilder().setInode(inode)))
          .getKeepObject()
          .getObject();
    }

    /** An entry that was delayed says again that a copy is whole. */
    private void tellLate() {
      if (!told.isEmpty()) {
        step = "late";
        met.add("late");
        log(LogOperation.newBuilder().setKeptObject(told.get(random.nextInt(told.size()))));
      }
    }

    private boolean collect() {
      List<Long> orphans;
      try (KvStore.Snapshot state = store.snapshot()) {
        orphans = namespace.orphans(state, 0, 3, orphan -> true);
      }
      for (long inode : orphans) {
        step = "collect " + inode;
        log(
            LogOperation.newBuilder()
                .setCollectInodes(
                    CollectInodes.newBuilder()
                        .addItems(CollectInodes.Item.newBuilder().setInode(inode))));
        try (KvStore.Snapshot state = store.snapshot()) {
          if (namespace.attributes(state, inode) == null) {
            bytes.remove(inode);
          } else {
            met.add("taken over");
          }
        }
      }
      return !orphans.isEmpty();
    }

    // ---- snapshots

    private void cut() {
      if (cuts.size() == SNAPSHOTS) {
        return;
      }
      step = "cut";
      KvReader model = store.snapshot();
      version++;
      Reply reply =
          log(
              LogOperation.newBuilder()
                  .setCutSnapshot(
                      CutSnapshot.newBuilder()
                          .setVolume(volume.getVolume())
                          .setName("s" + version)
                          .setLockdTerm(term)));
      assertThat(Replies.code(reply)).isEqualTo(ErrorCode.OK);
      cuts.add(new Cut(reply.getSnapshot().getId(), model, Map.copyOf(bytes)));
    }

    private void retire() {
      if (cuts.isEmpty()) {
        return;
      }
      long id = cuts.remove(random.nextInt(cuts.size())).id;
      step = "retire " + id;
      deleting.add(id);
      log(
          LogOperation.newBuilder()
              .setRetireSnapshot(
                  RetireSnapshot.newBuilder().setVolume(volume.getVolume()).setSnapshot(id)));
    }

    private void prune(int rowsMax) {
      for (long id : List.copyOf(deleting)) {
        step = "prune " + id;
        Reply reply =
            log(
                LogOperation.newBuilder()
                    .setPruneSnapshot(
                        PruneSnapshot.newBuilder()
                            .setVolume(volume.getVolume())
                            .setSnapshot(id)
                            .setRowsMax(rowsMax)));
        if (Replies.isOk(reply)) {
          deleting.remove(id);
        }
      }
    }

    private Map<ByteString, ByteString> rows(KvReader state) {
      Map<ByteString, ByteString> rows = new HashMap<>();
      state.scan(
          FROM,
          TO,
          (key, value) -> {
            rows.put(ByteString.copyFrom(key), ByteString.copyFrom(value));
            return true;
          });
      return rows;
    }

    /**
     * @param lookups whether each row is also looked up alone
     */
    private void compare(Cut cut, boolean lookups) {
      try (KvStore.Snapshot state = store.snapshot()) {
        List<SnapshotRecord> all =
            new Catalogue(state).snapshots(volume.getVolume()).getSnapshotsList();
        SnapshotView view = new SnapshotView(state, all, cut.id);
        String where = "snapshot " + cut.id + " after " + step + ", seed " + seed;
        Map<ByteString, ByteString> expected = rows(cut.model);
        assertThat(rows(view).equals(expected)).as("rows of " + where).isTrue();
        if (lookups) {
          Set<ByteString> keys = new HashSet<>(rows(state).keySet());
          keys.addAll(expected.keySet());
          for (ByteString key : keys) {
            byte[] raw = key.toByteArray();
            assertThat(Arrays.equals(view.get(raw), cut.model.get(raw)))
                .as("row %s of %s", key, where)
                .isTrue();
          }
        }
        cut.model.scan(
            FROM,
            (key, value) -> {
              Attributes file = Inode.decode(value).attributes();
              if (file.getType() == FileType.REGULAR && file.getNlink() > 0) {
                Integer had = file.getSize() == 0 ? null : cut.bytes.get(file.getInode());
                assertThat(bytes.get(view.objectOf(file)))
                    .as("bytes of inode %d in %s", file.getInode(), where)
                    .isEqualTo(had);
              }
              return true;
            });
      }
    }

    /** Removes each name that is not that of a full directory. */
    private void removeNames() {
      List<byte[]> names = new ArrayList<>();
      try (KvStore.Snapshot state = store.snapshot()) {
        state.scan(new byte[] {KeyLayout.NAME}, (key, value) -> names.add(key));
      }
      for (byte[] key : names) {
        for (boolean directory : new boolean[] {false, true}) {
          mutate(
              Request.newBuilder()
                  .setRemoveEntry(
                      RemoveEntry.newBuilder()
                          .setParent(Keys.number(key, Keys.FIRST_ID))
                          .setName(KeyLayout.nameIn(key))
                          .setDirectory(directory)));
        }
      }
    }

    /** Deletes all snapshots and names. Only the root may be left, and no byte. */
    private void removeEverything() {
      while (!cuts.isEmpty()) {
        retire();
      }
      for (int i = 0; !deleting.isEmpty(); i++) {
        assertThat(i).as("steps to delete the snapshots").isLessThan(10_000);
        prune(100);
      }
      while (inodes().size() > 1) {
        int before = inodes().size();
        removeNames();
        while (collect()) {
          step = "collected";
        }
        assertThat(inodes()).as("inodes that cannot be deleted").hasSizeLessThan(before);
      }
      assertThat(bytes).as("objects that nothing names, seed " + seed).isEmpty();
      try (KvStore.Snapshot state = store.snapshot()) {
        state.scan(
            new byte[] {KeyLayout.KEPT},
            (key, value) -> {
              throw new AssertionError("kept row " + HexFormat.of().formatHex(key));
            });
        assertThat(NamespaceAudit.run(state)).isEmpty();
      }
    }
  }
}
