package io.lockstep.csi.claim;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.TextFormat;
import io.lockstep.csi.message.CapacityRange;
import io.lockstep.csi.message.VolumeCapability;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClaimTest {
  private static MountAccess access(String capability) throws Exception {
    return MountAccess.of(
        TextFormat.parse(capability, VolumeCapability.class), ClassParameters.of(Map.of()));
  }

  @ParameterizedTest
  @CsvSource({
    "replicas, 0",
    "replicas, three",
    "replicas, 99999999999",
    "minReplicas, 4",
    "handover, maybe",
    "groupAcl, 2",
    "numberOfReplicas, 2"
  })
  void wrongParameterIsNamed(String key, String value) {
    assertThatThrownBy(() -> ClassParameters.of(Map.of(key, value)))
        .hasMessageContainingAll("INVALID_ARGUMENT", key, "expected");
  }

  @Test
  void parametersAreTakenAsPeopleTypeThem() throws Exception {
    assertThat(
            ClassParameters.of(
                Map.of("replicas", " 5\n", "handover", "False", "csi.storage.k8s.io/pv/name", "x")))
        .isEqualTo(new ClassParameters(5, 3, false, false, false, ""));
    assertThat(ClassParameters.of(Map.of("diskClass", "ssd")).diskClass()).isEqualTo("ssd");
    assertThatThrownBy(() -> ClassParameters.of(Map.of("diskClass", "a b")))
        .hasMessageContaining("diskClass is \"a b\"");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      value = {
        "block {} | volumeMode Filesystem",
        "mount {} | access mode is UNKNOWN",
        "mount {fs_type: 'ext4'} | leave it out",
        "mount {mount_flags: 'vers=4'} access_mode {mode: 5} | unknown mount option",
        "mount {mount_flags: 'x-a\\0b'} access_mode {mode: 5} | control character",
        "mount {mount_flags: 'names=behind,sync'} access_mode {mode: 5} | sync needs",
        "mount {volume_mount_group: '1,o::rwx'} access_mode {mode: 5} | number of a group"
      })
  void wrongCapabilityIsExplained(String capability, String words) {
    assertThatThrownBy(() -> access(capability)).hasMessageContainingAll("INVALID_ARGUMENT", words);
  }

  @Test
  void nodesHearOfGroupAclOnlyIfItIsOn() throws Exception {
    assertThat(ClassParameters.of(Map.of()).context(List.of())).containsOnlyKeys("handover");
    assertThat(ClassParameters.of(Map.of("groupAcl", "yes")).context(List.of()))
        .containsEntry("groupAcl", "true");
  }

  @Test
  void classMayChooseToWriteBehindWithHandover() throws Exception {
    assertThat(access("mount {mount_flags: 'names=behind'} access_mode {mode: 5}").options())
        .contains("handover", "names=behind");
  }

  @Test
  void accessModeOutranksMountOptions() throws Exception {
    MountAccess access =
        access("mount {mount_flags: 'rw, noexec'} access_mode {mode: SINGLE_NODE_READER_ONLY}");
    assertThat(access.readOnly()).isTrue();
    assertThat(access.options()).contains("noexec", "exclusive", "handover");
  }

  @ParameterizedTest
  @CsvSource({"-1, 0, INVALID_ARGUMENT", "3000000, 2000000, OUT_OF_RANGE", "1, 0, check its unit"})
  void wrongSizeIsRefused(long required, long limit, String words) {
    CapacityRange range =
        CapacityRange.newBuilder().setRequiredBytes(required).setLimitBytes(limit).build();
    assertThatThrownBy(() -> ClaimSize.of(range)).hasMessageContaining(words);
  }

  @Test
  void namesAndHandlesStayAsTheyAreStored() throws Exception {
    assertThat(ClaimNames.volume("pvc-1")).isEqualTo("pvc-1");
    assertThat(ClaimNames.snapshot("a b"))
        .isEqualTo("csi.c8687a08aa5d6ed2044328fa6a697ab8e96dc342");
    assertThat(SnapshotHandle.parse("pvc-1:12@a@b"))
        .isEqualTo(new SnapshotHandle(new VolumeHandle("pvc-1", 12), "a@b"))
        .hasToString("pvc-1:12@a@b");
    assertThat(VolumeHandle.parse("v:" + "9".repeat(30)).id()).isZero();
  }

  @Test
  void claimWithSeveralModesIsNotLimitedToTheFirst() throws Exception {
    VolumeCapability once =
        TextFormat.parse("mount {} access_mode {mode: SINGLE_NODE_WRITER}", VolumeCapability.class);
    VolumeCapability many =
        TextFormat.parse(
            "mount {} access_mode {mode: MULTI_NODE_MULTI_WRITER}", VolumeCapability.class);
    Map<String, String> context = ClassParameters.of(Map.of()).context(List.of(once, many));
    assertThat(MountAccess.of(once, ClassParameters.of(context)).options())
        .doesNotContain("exclusive");
  }
}
