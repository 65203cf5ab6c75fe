package io.lockstep.tools.cli.options;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cluster.TokenText;
import io.lockstep.tools.config.TextFile;
import io.lockstep.wire.message.JoinToken;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The token of {@code join}: an argument, a file, or standard input. Confined to its command. */
public final class TokenSource {
  @Parameters(
      paramLabel = "TOKEN",
      arity = "0..*",
      description =
          "the token that cluster init, cluster token or client add has printed; spaces and line"
              + " breaks in it are ignored")
  private List<String> words = List.of();

  @Option(
      names = "--token-file",
      paramLabel = "FILE",
      description = "read the token from this file, or from standard input if FILE is -")
  private Path file;

  /** For a command that has other arguments before the token. */
  public static TokenSource of(List<String> words, Path file) {
    TokenSource source = new TokenSource();
    source.words = words;
    source.file = file;
    return source;
  }

  /** Empty if none was given, or the file is empty. */
  public Optional<JoinToken> read() throws UserError {
    if (file == null) {
      return words.isEmpty()
          ? Optional.empty()
          : Optional.of(TokenText.parse(String.join("", words)));
    }
    if (!words.isEmpty()) {
      throw UserError.misuse("--token-file contradicts TOKEN; leave one of them out");
    }
    try {
      String text = isStdin() ? TextFile.read(System.in) : TextFile.read(file);
      return text.isBlank() ? Optional.empty() : Optional.of(TokenText.parseSaved(text, name()));
    } catch (IOException e) {
      throw UserError.failed("cannot read the token from %s: %s", name(), IoReason.of(e));
    }
  }

  /** The error of a join that needs a token, and has none. */
  public UserError missing() {
    return UserError.misuse(
        "%s; on a server of the cluster, lockstep cluster token or lockstep client add NAME prints one",
        file == null
            ? "this machine needs a token: give TOKEN or --token-file FILE"
            : name() + " is empty, expected a token");
  }

  private boolean isStdin() {
    return file.toString().equals("-");
  }

  private String name() {
    return isStdin() ? "standard input" : file.toString();
  }
}
