package io.lockstep.csi.claim;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import io.lockstep.csi.message.VolumeCapability;
import io.lockstep.fs.fuse.MountTable;
import io.lockstep.tools.UserError;
import io.lockstep.tools.mounts.MountFlags;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.Set;
import java.util.stream.Stream;

/**
 * How a claim is mounted. Immutable.
 *
 * @param options those of {@code lockstep mount -o}
 * @param group the fsGroup of the pod
 */
public record MountAccess(List<String> options, boolean readOnly, OptionalLong group) {
  private static final Set<String> TYPES =
      Set.of("", "lockstep", MountTable.LOCKSTEP, MountTable.LOCKSTEP_ON_DEVICE);

  public static MountAccess of(VolumeCapability capability, ClassParameters parameters)
      throws StatusException {
    if (!capability.hasMount()) {
      throw refusal(
          Status.INVALID_ARGUMENT,
          "%s",
          capability.hasBlock()
              ? "Lockstep has no block devices: use volumeMode Filesystem"
              : "volume_capability is missing");
    }
    VolumeCapability.MountVolume mount = capability.getMount();
    if (!TYPES.contains(mount.getFsType())) {
      throw refusal(
          Status.INVALID_ARGUMENT,
          "fsType is \"%s\", expected lockstep: leave it out",
          mount.getFsType());
    }
    List<String> options = new ArrayList<>(List.of("allow_other"));
    mount.getMountFlagsList().stream()
        .flatMap(flags -> Stream.of(flags.split(",")))
        .map(String::strip)
        .forEach(options::add);
    if (parameters.handover()) {
      options.add("handover");
    }
    if (!parameters.shared()) {
      options.addAll(optionsOf(capability.getAccessMode().getMode()));
    }
    return new MountAccess(
        List.copyOf(options),
        checked(options).mount().readOnly(),
        group(mount.getVolumeMountGroup()));
  }

  /** Fails unless a volume can be mounted in each of these ways. */
  public static void check(List<VolumeCapability> capabilities, ClassParameters parameters)
      throws StatusException {
    for (VolumeCapability capability : capabilities) {
      of(capability, parameters);
    }
  }

  private static List<String> optionsOf(VolumeCapability.AccessMode.Mode mode)
      throws StatusException {
    return switch (mode) {
      case MULTI_NODE_MULTI_WRITER -> List.of();
      case MULTI_NODE_READER_ONLY -> List.of("ro");
      case SINGLE_NODE_WRITER -> List.of("exclusive");
      case SINGLE_NODE_READER_ONLY -> List.of("exclusive", "ro");
      default ->
          throw refusal(
              Status.INVALID_ARGUMENT,
              "the access mode is %s, expected ReadWriteMany, ReadWriteOnce or ReadOnlyMany",
              mode);
    };
  }

  private static MountFlags checked(List<String> options) throws StatusException {
    if (String.join("", options).chars().anyMatch(Character::isISOControl)) {
      throw refusal(Status.INVALID_ARGUMENT, "mountOptions have a control character: %s", options);
    }
    try {
      return MountFlags.parse(Path.of("/"), options);
    } catch (UserError e) {
      throw refusal(Status.INVALID_ARGUMENT, "mountOptions: %s", e.getMessage());
    }
  }

  private static OptionalLong group(String text) throws StatusException {
    if (text.isEmpty()) {
      return OptionalLong.empty();
    }
    if (!text.matches("[0-9]{1,10}") || Long.parseLong(text) > Integer.MAX_VALUE) {
      throw refusal(
          Status.INVALID_ARGUMENT, "fsGroup is \"%s\", expected the number of a group", text);
    }
    return OptionalLong.of(Long.parseLong(text));
  }
}
