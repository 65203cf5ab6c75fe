package io.lockstep.tools.cli.options;

import io.lockstep.tools.machine.KeySearch;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Where a restore gets the key that signs certificates. Confined to its command. */
public final class KeyOptions {
  @Option(
      names = "--signing-key",
      paramLabel = "FILE",
      description =
          "for a restore: a copy of the file signing-key from a server's directory (default: that of"
              + " this machine, else the key in the backup)")
  private @Nullable Path file;

  @Option(
      names = "--new-authority",
      description =
          "for a restore: make a new signing key if none is found, because no server has it any more;"
              + " all other machines must then join again")
  private boolean noneIsLeft;

  public KeySearch.Wishes wishes() {
    return new KeySearch.Wishes(Optional.ofNullable(file), noneIsLeft);
  }

  public boolean isGiven() {
    return file != null || noneIsLeft;
  }
}
