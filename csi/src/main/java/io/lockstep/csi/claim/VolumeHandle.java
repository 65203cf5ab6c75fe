package io.lockstep.csi.claim;

import static io.lockstep.csi.rpc.Refusals.required;

import io.grpc.StatusException;
import io.lockstep.wire.message.VolumeRow;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * How Kubernetes names a volume: {@code NAME:ID} if the driver has made it, so that a later volume
 * of that name is another one. People write {@code NAME}. Immutable.
 *
 * @param id 0 = whichever volume has the name
 */
public record VolumeHandle(String name, long id) {
  private static final Pattern WITH_ID = Pattern.compile("(.+):([1-9][0-9]{0,17})");

  public static VolumeHandle of(VolumeRow volume) {
    return new VolumeHandle(volume.getName(), volume.getVolume());
  }

  /** Any text but the empty one is a handle, perhaps of no volume. */
  public static VolumeHandle parse(String text) throws StatusException {
    Matcher parts = WITH_ID.matcher(required("volume_id", text));
    return parts.matches()
        ? new VolumeHandle(parts.group(1), Long.parseLong(parts.group(2)))
        : new VolumeHandle(text, 0);
  }

  public boolean names(VolumeRow volume) {
    return name.equals(volume.getName()) && (id == 0 || id == volume.getVolume());
  }

  @Override
  public String toString() {
    return id == 0 ? name : name + ":" + id;
  }
}
