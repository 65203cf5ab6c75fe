package io.lockstep.metadata.catalogue;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.TextFormat;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.kv.MemoryKvStore;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.VolumeOptions;
import io.lockstep.wire.message.VolumeRecord;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OwnershipTest {

  /** Each of two volumes has the name of its owner. */
  private static ErrorCode verdict(String request) throws Exception {
    try (KvStore.Batch state = new MemoryKvStore().begin()) {
      for (String name : List.of("own", "other")) {
        Catalogue.put(
            state,
            VolumeRecord.newBuilder()
                .setVolume(Catalogue.nextId(state))
                .setName(name)
                .setOptions(VolumeOptions.newBuilder().setOwner(name).setSource(""))
                .build());
      }
      return Replies.code(
          new Ownership(new Catalogue(state), "own")
              .check(TextFormat.parse(request, Request.class)));
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "create_volume {options {owner: 'NAME'}}",
        "clone_snapshot {volume: 'NAME' options {owner: 'own'}}",
        "clone_snapshot {volume: 'own' options {owner: 'NAME'}}",
        "configure_volume {name: 'NAME'}",
        "get_volume {name: 'NAME'}",
        "change_volume {name: 'NAME'}",
        "delete_volume {name: 'NAME'}",
        "create_snapshot {volume: 'NAME'}",
        "delete_snapshot {volume: 'NAME'}",
        "list_snapshots {volume: 'NAME'}"
      })
  void onlyItsOwnVolumesPass(String request) throws Exception {
    assertThat(verdict(request.replace("NAME", "own"))).isEqualTo(ErrorCode.OK);
    assertThat(verdict(request.replace("NAME", "other"))).isEqualTo(ErrorCode.ACCESS_DENIED);
    assertThat(verdict(request.replace("NAME", ""))).isNotEqualTo(ErrorCode.OK);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "configure_volume {name: 'own' options {owner: 'other'}}",
        "session: 7 list_snapshots {volume: 'own'}",
        "stale_ok: true list_volumes {}",
        "stat_filesystem {volume: 2}",
        "configure_volume {name: 'own' options {source: ''}}",
        "cluster_status {}"
      })
  void waysAroundTheNameAreClosed(String request) throws Exception {
    assertThat(verdict(request)).isEqualTo(ErrorCode.ACCESS_DENIED);
  }
}
