package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.GroupTimeout;
import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import io.lockstep.tools.records.Json;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;

/**
 * Finds the keys for S3, before restic starts: if it found none by itself, it would ask the cloud's
 * metadata service, and go on under the machine's role. Immutable.
 */
final class S3Keys {
  static final String ID = "AWS_ACCESS_KEY_ID";
  static final String SECRET = "AWS_SECRET_ACCESS_KEY";
  static final String TOKEN = "AWS_SESSION_TOKEN";

  static final List<String> NAMES = List.of(ID, SECRET, TOKEN);

  /** The names under which restic looks for id and secret, in its order. */
  static final List<List<String>> VARIABLES =
      List.of(
          List.of(ID, SECRET),
          List.of("AWS_ACCESS_KEY", "AWS_SECRET_KEY"),
          List.of("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"),
          List.of("MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"));

  private static final String PROCESS = "CREDENTIAL_PROCESS";
  private static final int PROCESS_S = 90;

  /** A name, a quote if any, the value, and a comment if any. */
  private static final Pattern LINE =
      Pattern.compile("(\\w+)\\h*[=:]\\h*(\"\"\"|[\"'`]?)(\\S.*?)\\2(?:\\h+[#;].*)?");

  private static final Pattern SECTION = Pattern.compile("\\[\\h*(.*?)\\h*]");

  /**
   * @param expire whether restic must fetch the keys itself, so that it can renew them
   */
  record Found(Map<String, String> variables, boolean expire) {}

  private S3Keys() {}

  /** Returns the keys in the environment, or else those of its profile in the file. */
  static Found find(Map<String, String> environment, Path file) throws UserError {
    for (List<String> pair : VARIABLES) {
      if (environment.keySet().containsAll(pair)) {
        return new Found(
            variables(
                environment.get(pair.get(0)),
                environment.get(pair.get(1)),
                environment.getOrDefault(TOKEN, "")),
            false);
      }
    }
    String name = environment.getOrDefault("AWS_PROFILE", "default");
    Map<String, String> profile = profiles(file).getOrDefault(name, Map.of());
    if (profile.containsKey(PROCESS)) {
      return ask(List.of(profile.get(PROCESS).split("\\h+", -1)), environment, file);
    }
    if (!profile.containsKey(ID) || !profile.containsKey(SECRET)) {
      throw UserError.failed(
          "%s has no profile [%s] with aws_access_key_id and aws_secret_access_key, or with credential_process: add it, or name another one in AWS_PROFILE",
          file, name);
    }
    return new Found(
        variables(profile.get(ID), profile.get(SECRET), profile.getOrDefault(TOKEN, "")), false);
  }

  private static Map<String, String> variables(String id, String secret, String token) {
    return token.isEmpty()
        ? Map.of(ID, id, SECRET, secret)
        : Map.of(ID, id, SECRET, secret, TOKEN, token);
  }

  /** Errors repeat neither its arguments nor its output, which may contain keys. */
  private static Found ask(List<String> words, Map<String, String> environment, Path file)
      throws UserError {
    ProcessBuilder builder = new ProcessBuilder(GroupTimeout.of(PROCESS_S * 1000L, words));
    builder.environment().clear();
    builder.environment().putAll(environment);
    String problem;
    try {
      Process process = builder.redirectError(ProcessBuilder.Redirect.DISCARD).start();
      process.getOutputStream().close();
      JsonNode said;
      try (InputStream out = process.getInputStream()) {
        said = Json.MAPPER.readTree(out.readNBytes(1 << 16));
      }
      int exitCode = process.onExit().join().exitValue();
      Map<String, String> keys =
          variables(
              said.path("AccessKeyId").asString(""),
              said.path("SecretAccessKey").asString(""),
              said.path("SessionToken").asString(""));
      if (exitCode == 0 && !keys.containsValue("")) {
        // restic runs no command without arguments.
        return new Found(keys, said.hasNonNull("Expiration") && words.size() > 1);
      }
      problem = "exit code " + exitCode;
    } catch (JacksonException _) {
      problem = "its output is not JSON";
    } catch (IOException e) {
      problem = IoReason.of(e);
    }
    throw UserError.failed(
        "the credential_process in %s has printed no keys within %d s (%s): try it by hand",
        file, PROCESS_S, problem);
  }

  /** Reads a file in the format of {@code ~/.aws/credentials}. Settings are in upper case. */
  static Map<String, Map<String, String>> profiles(Path file) throws UserError {
    String text;
    try {
      text = new String(Files.readAllBytes(file), UTF_8).replace("\uFEFF", "");
    } catch (IOException _) {
      throw UserError.failed(
          "S3 needs keys, and %s cannot be read: name a credentials-file, or set %s and %s",
          file, ID, SECRET);
    }
    Map<String, Map<String, String>> profiles = new HashMap<>();
    Map<String, String> current = new HashMap<>();
    for (String line : text.lines().map(String::strip).toList()) {
      Matcher section = SECTION.matcher(line);
      Matcher key = LINE.matcher(line);
      if (section.lookingAt()) {
        current = profiles.computeIfAbsent(section.group(1), _ -> new HashMap<>());
      } else if (key.matches()) {
        current.put(key.group(1).toUpperCase(Locale.ROOT), key.group(3));
      }
    }
    return profiles;
  }
}
