package io.lockstep.tools.backup;

import io.lockstep.tools.UserError;
import io.lockstep.tools.config.HomePath;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A repository of restic, and the environment that opens it. Passwords and keys reach restic only
 * through that environment or the files that it names. Immutable.
 */
public final class Target {
  private static final String PASSWORD_FILE = "RESTIC_PASSWORD_FILE";
  private static final String KEYS_FILE = "AWS_SHARED_CREDENTIALS_FILE";
  private static final List<String> PASSWORDS =
      List.of("RESTIC_PASSWORD", PASSWORD_FILE, "RESTIC_PASSWORD_COMMAND");

  private final String location;
  private final Map<String, String> environment;

  private Target(String location, Map<String, String> environment) {
    this.location = location;
    this.environment = Map.copyOf(environment);
  }

  /** The files win over the variables in {@code inherited}. */
  public static Target of(
      String text,
      @Nullable Path passwordFile,
      @Nullable Path keysFile,
      Map<String, String> inherited)
      throws UserError {
    String location = location(text);
    Map<String, String> variables = new HashMap<>(inherited);
    variables.values().removeIf(String::isEmpty);
    variables.remove("RESTIC_REPOSITORY_FILE");
    variables.put("RESTIC_REPOSITORY", location);
    if (passwordFile != null) {
      PASSWORDS.forEach(variables::remove);
      variables.put(PASSWORD_FILE, passwordFile.toString());
    }
    if (keysFile != null) {
      S3Keys.NAMES.forEach(variables::remove);
      S3Keys.VARIABLES.forEach(pair -> pair.forEach(variables::remove));
      variables.put(KEYS_FILE, keysFile.toString());
    }
    // restic runs in another working directory.
    for (String name : List.of(PASSWORD_FILE, KEYS_FILE, "RESTIC_CACHE_DIR", "RESTIC_CACERT")) {
      variables.computeIfPresent(name, (_, path) -> Path.of(path).toAbsolutePath().toString());
    }
    if (PASSWORDS.stream().noneMatch(variables::containsKey)) {
      throw UserError.misuse(
          "backups need a password: name a password-file, or set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD");
    }
    return new Target(location, variables);
  }

  /** The one spelling of a target. Errors do not repeat the text, which may contain a key. */
  public static String location(String text) throws UserError {
    if (text.startsWith("s3:") && text.contains("@")) {
      throw UserError.misuse("the target must not contain keys: put them into a credentials-file");
    }
    if (text.matches("s3:(https?://|//)?+[^/\\s]+/[^/].*")) {
      return text.replaceFirst("/+$", "");
    }
    if (text.isEmpty() || text.matches("(?s)[A-Za-z][A-Za-z0-9]*:.*")) {
      throw UserError.misuse("the target must be a directory, or s3:https://HOST/BUCKET[/PREFIX]");
    }
    return HomePath.expand(text).toAbsolutePath().normalize().toString();
  }

  public String location() {
    return location;
  }

  Optional<Path> directory() {
    return location.startsWith("/") ? Optional.of(Path.of(location)) : Optional.empty();
  }

  Map<String, String> environment() {
    return environment;
  }

  /** The keys for S3 as they are now; none for a directory. */
  S3Keys.Found keys() throws UserError {
    return directory().isPresent()
        ? new S3Keys.Found(Map.of(), false)
        : S3Keys.find(environment, keysFile());
  }

  /** The environment for restic. */
  Map<String, String> environmentWith(S3Keys.Found keys) {
    Map<String, String> variables = new HashMap<>(environment);
    if (directory().isEmpty()) {
      S3Keys.NAMES.forEach(variables::remove);
    }
    if (!keys.expire()) {
      variables.putAll(keys.variables());
    }
    return variables;
  }

  private Path keysFile() throws UserError {
    return HomePath.expand(environment.getOrDefault(KEYS_FILE, "~/.aws/credentials"));
  }

  /** Those of all profiles. */
  private Stream<String> keysInFile() {
    if (directory().isPresent()) {
      return Stream.empty();
    }
    try {
      return S3Keys.profiles(keysFile()).values().stream()
          .flatMap(profile -> S3Keys.NAMES.stream().map(profile::get));
    } catch (UserError _) {
      // Then restic cannot read them either.
      return Stream.empty();
    }
  }

  /** Servers may quote a key in an error. */
  String withoutKeys(String message, S3Keys.Found used) {
    return Stream.of(
            S3Keys.NAMES.stream().map(environment::get),
            keysInFile(),
            used.variables().values().stream())
        .flatMap(keys -> keys)
        .filter(Objects::nonNull)
        .sorted(Comparator.comparingInt(String::length).reversed())
        .reduce(message, (text, key) -> text.replace(key, "***"));
  }
}
