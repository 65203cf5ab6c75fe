package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.Quantity;
import io.lockstep.wire.message.VolumeOptions;
import picocli.CommandLine.Option;

/** The option {@code --segment-size}. Confined to the main thread. */
public final class SegmentSizeOption {
  private static final String NAME = "--segment-size";
  private static final long UNIT_BYTES = 1 << 20;
  private static final Quantity SIZE = Quantity.bytes("1MiB", "8TiB");

  @Option(
      names = NAME,
      paramLabel = "SIZE",
      description =
          "split files above this size into segments, which can be on different disks (4GiB in a new volume)")
  private String size;

  /** Has the size, if one was given. It is rounded up to whole MiB, so that 1GB works, too. */
  public VolumeOptions options() throws UserError {
    if (size == null) {
      return VolumeOptions.getDefaultInstance();
    }
    long bytes = SIZE.parse(NAME, size);
    return VolumeOptions.newBuilder()
        .setSegmentBytes(bytes + Math.floorMod(-bytes, UNIT_BYTES))
        .build();
  }
}
