package io.lockstep.tools.cli.options;

import io.lockstep.tools.UserError;
import io.lockstep.tools.backup.Target;
import java.nio.file.Path;
import picocli.CommandLine.Option;

/** The options that say where backups are, and how to open them. Confined to its command. */
public final class TargetOptions {
  @Option(
      names = {"--to", "--from"},
      paramLabel = "TARGET",
      description =
          "where the backups are: a directory, or s3:https://HOST/BUCKET[/PREFIX] (default: RESTIC_REPOSITORY)")
  private String text;

  @Option(
      names = "--password-file",
      paramLabel = "FILE",
      description =
          "file with the password of the backups (default: RESTIC_PASSWORD_FILE, else RESTIC_PASSWORD)")
  private Path passwordFile;

  @Option(
      names = "--credentials-file",
      paramLabel = "FILE",
      description =
          "file with the keys for S3, in the format of ~/.aws/credentials (default: the AWS_"
              + " environment variables)")
  private Path keysFile;

  public Target target() throws UserError {
    String named = text == null ? System.getenv("RESTIC_REPOSITORY") : text;
    if (named == null) {
      throw UserError.misuse("where are the backups? give --to TARGET or --from TARGET");
    }
    return Target.of(named, passwordFile, keysFile, System.getenv());
  }
}
