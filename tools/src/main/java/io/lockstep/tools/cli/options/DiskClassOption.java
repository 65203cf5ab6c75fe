package io.lockstep.tools.cli.options;

import io.lockstep.core.DiskClass;
import io.lockstep.tools.UserError;
import io.lockstep.wire.message.VolumeOptions;
import picocli.CommandLine.Option;

/** The option {@code --class} of a volume. Confined to the main thread. */
public final class DiskClassOption {
  private static final String NAME = "--class";

  @Option(
      names = NAME,
      paramLabel = "CLASS",
      description =
          "keep the volume's replicas on disks of this class, such as ssd; none allows all disks")
  private String word;

  /** Returns an empty class for {@code none}. */
  public static String parse(String text) throws UserError {
    if (!DiskClass.isWord(text)) {
      throw UserError.misuse("%s is \"%s\", expected %s", NAME, text, DiskClass.EXPECTED);
    }
    return DiskClass.of(text);
  }

  /** These options with the class, if one was given. */
  public VolumeOptions addTo(VolumeOptions options) throws UserError {
    return word == null ? options : options.toBuilder().setDiskClass(parse(word)).build();
  }
}
