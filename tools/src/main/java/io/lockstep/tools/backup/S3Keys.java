package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Finds the keys for S3. restic always gets them as variables: if it found none by itself, it would
 * ask the cloud's metadata service, and go on under the machine's role. Immutable.
 */
final class S3Keys {
  static final String ID = "AWS_ACCESS_KEY_ID";
  static final String SECRET = "AWS_SECRET_ACCESS_KEY";
  static final String TOKEN = "AWS_SESSION_TOKEN";

  static final Pattern LINE =
      Pattern.compile(
          "(?i)(" + String.join("|", ID, SECRET, TOKEN) + ")\\h*[=:]\\h*[\"']?([^\\s\"']+)");

  private static final Pattern SECTION = Pattern.compile("\\[\\h*(.*?)\\h*]");

  private S3Keys() {}

  /** The variables for one profile of a file in the format of {@code ~/.aws/credentials}. */
  static Map<String, String> read(Path file, String profile) throws UserError {
    String text;
    try {
      text = new String(Files.readAllBytes(file), UTF_8).replace("\uFEFF", "");
    } catch (IOException e) {
      throw UserError.failed(
          "S3 needs keys, and %s cannot be read: name a credentials-file, or set %s and %s",
          file, ID, SECRET);
    }
    Map<String, String> keys = new HashMap<>();
    boolean inside = false;
    for (String line : text.lines().map(String::strip).toList()) {
      Matcher section = SECTION.matcher(line);
      Matcher key = LINE.matcher(line);
      if (section.lookingAt()) {
        inside = section.group(1).equals(profile);
      } else if (inside && key.lookingAt()) {
        keys.put(key.group(1).toUpperCase(Locale.ROOT), key.group(2));
      }
    }
    if (!keys.containsKey(ID) || !keys.containsKey(SECRET)) {
      throw UserError.failed(
          "%s has no profile [%s] with aws_access_key_id and aws_secret_access_key: add it, or name another one in AWS_PROFILE",
          file, profile);
    }
    return keys;
  }
}
