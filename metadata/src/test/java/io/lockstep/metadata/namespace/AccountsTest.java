package io.lockstep.metadata.namespace;

import static io.lockstep.metadata.namespace.LoggedVolume.entry;
import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.catalogue.NearLimitAccounts;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AccountRoom;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.AdvanceAccounts;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.posix.AccountIds.Kind;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What the log allows and refuses under limits for users, groups and directories (P50). */
class AccountsTest {
  private final LoggedVolume volume = new LoggedVolume();

  AccountsTest() {
    volume.raise(FeatureLevel.SIXTH);
  }

  private Reply set(SetQuota.Builder set) {
    return volume.log(entry().setSetQuota(set.setVolume(LoggedVolume.NAME)));
  }

  private Reply limit(String directory, long bytes) {
    return set(SetQuota.newBuilder().setDirectory(directory).setMaxBytes(bytes));
  }

  private <T> T accounts(Function<Accounts, T> reader) {
    return volume.read(state -> reader.apply(new Accounts(state, volume.id)));
  }

  private void settle(int rowsMax) {
    AdvanceAccounts.Builder step = AdvanceAccounts.newBuilder().setVolume(volume.id);
    while (accounts(Accounts::needSteps)) {
      volume.log(entry().setAdvanceAccounts(step.setRowsMax(rowsMax)));
    }
  }

  private ErrorCode create(int uid, long parent, String name) {
    Request.Builder create = Request.newBuilder();
    create
        .getCreateInodeBuilder()
        .setParent(parent)
        .setName(Tree.bytes(name))
        .setType(FileType.FIFO)
        .setCaller(Caller.newBuilder().setUid(uid).setGid(uid + 100));
    return Replies.code(volume.mutate(create));
  }

  private ErrorCode rename(long from, String name, long to) {
    Request.Builder rename = Request.newBuilder();
    rename
        .getRenameEntryBuilder()
        .setParent(from)
        .setName(Tree.bytes(name))
        .setNewParent(to)
        .setNewName(Tree.bytes(name + "2"));
    return Replies.code(volume.mutate(rename));
  }

  private ErrorCode link(long inode, long to, String name) {
    Request.Builder link = Request.newBuilder();
    link.getLinkInodeBuilder().setInode(inode).setNewParent(to).setNewName(Tree.bytes(name));
    return Replies.code(volume.mutate(link));
  }

  private long mkdir(long parent, String name) {
    return volume.create(parent, name, FileType.DIRECTORY);
  }

  @Test
  void defaultHoldsForAllButRootAndUsersWithTheirOwnLimit() {
    set(SetQuota.newBuilder().setEachUser(true).setMaxFiles(1));
    set(SetQuota.newBuilder().setUser(2).setMaxFiles(2));
    set(SetQuota.newBuilder().setUser(3).setMaxBytes(5000));
    settle(10);
    Map<Integer, Long> made = new TreeMap<>();
    for (int uid = 0; uid < 4; uid++) {
      int user = uid;
      made.put(
          uid,
          Stream.of("a", "b", "c")
              .filter(name -> create(user, volume.root, name + user).isOk())
              .count());
    }
    assertThat(made).isEqualTo(Map.of(0, 3L, 1, 1L, 2, 2L, 3, 1L));
    assertThat(create(1, volume.root, "a1")).isEqualTo(ErrorCode.EXISTS);
    assertThat(create(1, volume.root, "b1")).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    volume.remove(volume.root, "a1", false);
    assertThat(create(1, volume.root, "b1")).isEqualTo(ErrorCode.OK);
  }

  @Test
  void chownAndChangesThatWereWrittenBehindPassAFullAccount() {
    long reserved = volume.reserve();
    long file = volume.file("file", 9000);
    set(SetQuota.newBuilder().setGroup(0).setMaxFiles(1));
    set(SetQuota.newBuilder().setUser(7).setMaxBytes(5000));
    settle(10);
    assertThat(volume.create(volume.root, "asked", FileType.FIFO)).isZero();
    volume.createLate(volume.root, "behind", FileType.FIFO, reserved);
    Request.Builder chown = Request.newBuilder();
    chown.getSetAttributesBuilder().setInode(file).setUid(7);
    Tree.ok(volume.mutate(chown));

    assertThat(this.<AccountRow>accounts(all -> all.row(Kind.GROUP.account(0))).getFiles())
        .isEqualTo(3);
    assertThat(this.<AccountRow>accounts(all -> all.row(Kind.USER.account(7))).getBytes())
        .isEqualTo(9000);
    Request.Builder xattr = Request.newBuilder();
    xattr.getSetXattrBuilder().setInode(file).setName(Tree.bytes("user.a"));
    assertThat(Replies.code(volume.mutate(xattr))).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
  }

  @Test
  @Tag("long")
  void refusingAChangeThatWasWrittenBehindIsCaught() {
    Patch.of(Creation.class, "stamp.inode() != 0 || ", "")
        .assertCaughtBy(
            () -> new AccountsTest().chownAndChangesThatWereWrittenBehindPassAFullAccount());
  }

  @Test
  void borderHoldsBeforeTheWalkAndEndsWithTheLimit() {
    long top = mkdir(volume.root, "top");
    long deep = mkdir(mkdir(top, "middle"), "deep");
    long inside = volume.create(deep, "in", FileType.FIFO);
    long outside = volume.file("out", 1);
    Tree.ok(limit("top", 5000));

    for (int walked = 0; walked < 2; walked++) {
      assertThat(
              List.of(
                  rename(deep, "in", volume.root),
                  rename(volume.root, "out", deep),
                  link(inside, volume.root, "x"),
                  link(outside, deep, "x")))
          .containsOnly(ErrorCode.CROSS_DEVICE);
      assertThat(link(inside, top, "x" + walked)).isEqualTo(ErrorCode.OK);
      settle(1);
    }
    assertThat(rename(volume.root, "top", mkdir(volume.root, "other"))).isEqualTo(ErrorCode.OK);
    Tree.ok(limit("/other/top2/", 0));
    assertThat(rename(deep, "in", volume.root)).isEqualTo(ErrorCode.OK);
  }

  @Test
  void wrongPathsAndNestedLimitsAreRefusedWithTheirNames() {
    mkdir(mkdir(mkdir(volume.root, "a"), "b"), "c");
    volume.file("file", 1);
    Tree.ok(limit("a/b", 5000));

    assertThat(limit("a/x", 1).getMessage()).contains("directory /a has no entry 'x'");
    assertThat(limit("file", 1).getMessage()).contains("'file' in / is not a directory");
    assertThat(limit("/", 1).getMessage()).contains("volume set NAME --quota");
    assertThat(limit("a", 1).getMessage()).contains("/a/b is inside /a,", "remove that of /a/b");
    assertThat(limit("a/b/c", 1).getMessage()).contains("/a/b/c is inside /a/b,");
    assertThat(limit("a/b/c", 0).getMessage()).contains("name /a/b");
  }

  @Test
  void nothingIsLeftAfterTheLastLimit() {
    mkdir(volume.root, "top");
    IntStream.range(1, 9).forEach(uid -> create(uid, volume.root, "f" + uid));
    Tree.ok(limit("top", 5000));
    settle(3);
    assertThat(this.<List<AccountRow>>accounts(all -> all.rows(0, 100))).hasSize(19);

    volume.remove(volume.root, "top", true);
    settle(3);

    assertThat(volume.read(Accounts::volumes)).isEmpty();
    assertThat(this.<List<AccountRow>>accounts(all -> all.rows(0, 100))).isEmpty();
  }

  @Test
  void taggingKeepsNoRowsForSnapshotsAndIsNoChangeOfAFile() {
    long file = volume.create(mkdir(volume.root, "top"), "file", FileType.REGULAR);
    Attributes before = volume.read(state -> volume.namespace.attributes(state, file));
    volume.snapshot("s");
    Tree.ok(limit("top", 5000));
    settle(10);

    Attributes after = volume.read(state -> volume.namespace.attributes(state, file));
    assertThat(after.getTag()).isPositive();
    assertThat(SnapshotDiff.differ(before, after)).isFalse();
    List<byte[]> kept = new ArrayList<>();
    try (KvStore.Snapshot state = volume.store.snapshot()) {
      state.scan(Keys.of(KeyLayout.KEPT), (key, value) -> kept.add(key));
    }
    assertThat(kept).isEmpty();
  }

  @Test
  void noAccountHasLessRoomThanTheMountsAreTold() {
    set(SetQuota.newBuilder().setEachUser(true).setMaxBytes(1 << 20));
    for (int id = 1; id <= 200; id++) {
      set(SetQuota.newBuilder().setUser(id).setMaxBytes(5000 + id).setMaxFiles(300 - id));
    }
    NearLimitAccounts pass = new NearLimitAccounts();
    while (!this.<Boolean>accounts(all -> pass.step(all, 30))) {
      assertThat(pass.fullest()).isNotEmpty();
    }
    Map<Long, AccountRoom> rooms = new HashMap<>();
    pass.rooms().forEach(room -> rooms.put(room.getAccount(), room));

    assertThat(rooms).hasSize(2 * 64 + 4);
    assertThat(rooms.get(Kind.USER.account(0)).hasBytes()).isFalse();
    assertThat(rooms.get(Kind.GROUP.any()).hasBytes()).isFalse();
    for (int id = 1; id <= 200; id++) {
      AccountRoom room = rooms.getOrDefault(Kind.USER.account(id), rooms.get(Kind.USER.any()));
      assertThat(room.getBytes()).isBetween(5001L, 5000L + id);
      assertThat(room.getFiles()).isBetween(100L, 300L - id);
    }
  }
}
