package io.lockstep.repro.cli;

import io.lockstep.replication.eagerlock.EagerLockVariant;
import io.lockstep.tools.UserError;
import picocli.CommandLine.Option;

/** {@code --variant}: AFR's eager lock or Lockstep's. Confined to its command. */
final class VariantOption {
  @Option(
      names = "--variant",
      paramLabel = "NAME",
      defaultValue = "lockstep",
      description = {
        "afr-before: GlusterFS 4.1 to 11.1; afr-after: with its fix; lockstep: ours",
        "(default: ${DEFAULT-VALUE})"
      })
  private String name;

  EagerLockVariant variant() throws UserError {
    return EagerLockVariant.named(name)
        .orElseThrow(() ->
            UserError.misuse(
                "--variant is \"%s\", expected afr-before, afr-after or lockstep", name));
  }
}
