package io.lockstep.metadata.namespace;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Quota;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ConfigureVolume;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import java.util.List;
import org.junit.jupiter.api.Test;

class QuotaTest {
  private final LoggedVolume volume = new LoggedVolume();

  private void raiseLevel() {
    Tree.ok(
        volume.log(
            LoggedVolume.entry()
                .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.SECOND))));
  }

  private void set(VolumeOptions.Builder options) {
    raiseLevel();
    Tree.ok(
        volume.log(
            LoggedVolume.entry()
                .setConfigureVolume(
                    ConfigureVolume.newBuilder().setName(LoggedVolume.NAME).setOptions(options))));
  }

  private Quota quota() {
    return volume.read(state -> Quota.of(state, volume.namespace, volume.id));
  }

  private ErrorCode mkdir(String name) {
    CreateInode.Builder create =
        CreateInode.newBuilder()
            .setParent(volume.root)
            .setName(Tree.bytes(name))
            .setType(FileType.DIRECTORY);
    return Replies.code(volume.mutate(Request.newBuilder().setCreateInode(create)));
  }

  @Test
  void logRefusesFilesBeyondTheLimitUntilOneIsDeleted() {
    set(VolumeOptions.newBuilder().setFilesMax(1));
    set(VolumeOptions.newBuilder().setQuotaBytes(5000));
    assertThat(mkdir("a")).isEqualTo(ErrorCode.OK);
    assertThat(mkdir("b")).isEqualTo(ErrorCode.QUOTA_EXCEEDED);
    assertThat(mkdir("a")).isEqualTo(ErrorCode.EXISTS);
    volume.remove(volume.root, "a", true);
    assertThat(mkdir("b")).isEqualTo(ErrorCode.OK);
    set(VolumeOptions.newBuilder().setFilesMax(0));
    assertThat(mkdir("c")).isEqualTo(ErrorCode.OK);
  }

  @Test
  void whatOnlyASnapshotKeepsIsFreeUntilARevertBringsItBack() {
    set(VolumeOptions.newBuilder().setQuotaBytes(5000));
    long written = volume.file("written", 100);
    volume.file("deleted", 2000);
    volume.snapshot("s");
    volume.write(written, 30);
    volume.remove(volume.root, "deleted", false);
    volume.audit();
    assertThat(quota().charged()).isEqualTo(new Usage(2, 30));

    volume.revert("s", 1);
    List<FileCopy> copies = List.of();
    while (volume.isReverting()) {
      copies = volume.advance(volume.step(10).addAllWhole(copies));
    }
    volume.audit();
    assertThat(quota().charged()).isEqualTo(new Usage(3, 2100));
  }

  @Test
  void growthOfADeletedFileCounts() {
    set(VolumeOptions.newBuilder().setQuotaBytes(5000));
    long file = volume.file("open", 0);
    volume.remove(volume.root, "open", false);
    volume.write(file, 6000);
    assertThat(quota().room().getBytes()).isEqualTo(-1000);
    volume.audit();
    assertThat(quota().room().getBytes()).isEqualTo(5000);
  }

  @Test
  void whatWasKeptAtTheFirstLevelCountsUntilItsSnapshotIsDeleted() {
    long file = volume.file("file", 100);
    long snapshot = volume.snapshot("s");
    volume.write(file, 30);
    set(VolumeOptions.newBuilder().setQuotaBytes(5000));
    assertThat(quota().charged()).isEqualTo(new Usage(3, 130));
    volume.retire(snapshot);
    volume.prune(100);
    volume.audit();
    assertThat(quota().charged()).isEqualTo(new Usage(2, 30));
  }

  @Test
  void nothingIsDelegatedNearTheLimit() {
    set(VolumeOptions.newBuilder().setFilesMax(5000));
    assertThat(quota().allowsDelegations(() -> 1)).isTrue();
    assertThat(quota().allowsDelegations(() -> 2)).isFalse();
  }

  @Test
  void lateBytesOfADeletedFileAreFreeOnceItIsClosed() {
    set(VolumeOptions.newBuilder().setQuotaBytes(5000));
    long named = volume.file("named", 100);
    long deleted = volume.file("deleted", 0);
    volume.remove(volume.root, "deleted", false);
    volume.write(deleted, 3000);
    RefreshInodes closed = RefreshInodes.newBuilder().addClosed(named).addClosed(deleted).build();
    volume.mutate(Request.newBuilder().setRefreshInodes(closed));
    assertThat(quota().charged().bytes()).as("at the second level").isEqualTo(3100);
    Tree.ok(
        volume.log(
            LoggedVolume.entry()
                .setRaiseLevel(RaiseLevel.newBuilder().setLevel(FeatureLevel.THIRD))));
    Tree.ok(volume.mutate(Request.newBuilder().setRefreshInodes(closed)));
    assertThat(quota().charged().bytes()).isEqualTo(100);
    volume.audit();
    assertThat(quota().charged().bytes()).isEqualTo(100);
  }
}
