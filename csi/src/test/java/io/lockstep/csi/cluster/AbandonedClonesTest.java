package io.lockstep.csi.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.csi.controller.AbandonedClones;
import io.lockstep.csi.rpc.KeyedCallQueue;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.wire.Payload;
import io.lockstep.wire.Peer;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRow;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** Which clones a sweep deletes. The master is a table of one origin, one bridge and one clone. */
class AbandonedClonesTest implements ClusterLogin {
  private final SnapshotRow.Builder bridge =
      SnapshotRow.newBuilder().setName("csi-clone.copy").setState("READY").setCreatedMs(10);
  private final VolumeRow.Builder origin = volume("origin", 1, "");
  private final VolumeRow.Builder copy = volume("copy", 2, "origin:1@csi-clone.copy");
  private final List<String> deleted = new CopyOnWriteArrayList<>();

  private static VolumeRow.Builder volume(String name, long id, String source) {
    return VolumeRow.newBuilder()
        .setName(name)
        .setVolume(id)
        .setState("LIVE")
        .setCreatedMs(20)
        .setOptions(VolumeOptions.newBuilder().setOwner("kube").setSource(source));
  }

  private Reply answer(Request request) {
    Reply.Builder reply = Reply.newBuilder();
    switch (request.getBodyCase()) {
      case LIST_VOLUMES -> reply.getListVolumesBuilder().addVolumes(origin);
      case LIST_SNAPSHOTS -> reply.getListSnapshotsBuilder().addSnapshots(bridge);
      case GET_VOLUME ->
          reply
              .getVolumeBuilder()
              .setVolume(request.getGetVolume().getName().equals("copy") ? copy : origin);
      case DELETE_VOLUME -> deleted.add(request.getDeleteVolume().getName());
      default -> deleted.add(request.getDeleteSnapshot().getName());
    }
    return reply.build();
  }

  @Override
  public VolumeClient connect() {
    Peer master =
        (request, payload, timeoutNs, then) -> then.onReply(answer(request), Payload.EMPTY);
    return new VolumeClient(
        new AdminConnection(address -> master, () -> {}, List.of("master:1")), "kube");
  }

  @Override
  public ClusterAddress forMount(long volume, Path certificate) {
    throw new UnsupportedOperationException();
  }

  private List<String> deletedByTheSecondSweep() throws Exception {
    AbandonedClones abandoned = new AbandonedClones(this, new KeyedCallQueue());
    abandoned.sweep();
    assertThat(deleted).isEmpty();
    copy.setState("LIVE");
    abandoned.sweep();
    return deleted;
  }

  @Test
  void cloneGoesBeforeTheBridgeThatMarksIt() throws Exception {
    assertThat(deletedByTheSecondSweep()).containsExactly("copy", "csi-clone.copy");
  }

  @Test
  void cloneThatHasJustFinishedStays() throws Exception {
    copy.setState("CLONING");
    assertThat(deletedByTheSecondSweep()).isEmpty();
  }

  @Test
  void bridgeFromAMetadataBackupMarksNothing() throws Exception {
    bridge.setState("RESTORED");
    assertThat(deletedByTheSecondSweep()).isEmpty();
  }

  @Test
  void volumeFromAnotherSourceStays() throws Exception {
    copy.getOptionsBuilder().setSource("");
    assertThat(deletedByTheSecondSweep()).containsExactly("csi-clone.copy");
  }
}
