package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.OutputStream;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Deletes one file of a repository in S3, with curl. restic has no command for that. Immutable. */
final class S3Delete {
  private static final Pattern LOCATION = Pattern.compile("s3:(?:(https?):)?(?://)?([^/]+)(/.*)");
  private static final Pattern REGION =
      Pattern.compile("(?i)(?:<Region>|x-amz-bucket-region: *)([\\w-]+)");
  private static final String EMPTY_SHA256 =
      "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

  private final String location;
  private final Map<String, String> environment;

  /**
   * @param environment that of restic, with the keys
   */
  S3Delete(String location, Map<String, String> environment) {
    this.location = location;
    this.environment = environment;
  }

  void delete(String name) throws IOException {
    String answer = send(name, environment.getOrDefault("AWS_DEFAULT_REGION", "us-east-1"));
    Matcher region = REGION.matcher(answer);
    if (!isDone(answer) && region.find()) {
      answer = send(name, region.group(1));
    }
    if (!isDone(answer)) {
      throw new IOException(answer.lines().findFirst().orElse("curl has failed"));
    }
  }

  private static boolean isDone(String answer) {
    return answer.matches("(?s).*\n20[04]");
  }

  private String url(String name, String region) throws IOException {
    Matcher parts = LOCATION.matcher(location);
    if (!parts.matches()) {
      throw new IOException(location + " names no bucket");
    }
    String scheme = parts.group(1) == null ? "https" : parts.group(1);
    String host =
        parts.group(2).equals("s3.amazonaws.com")
            ? "s3." + region + ".amazonaws.com"
            : parts.group(2);
    // restic decodes the path only of a target with a scheme.
    String plain = parts.group(1) == null ? "[\\w./~-]" : "[\\w./~%-]";
    StringBuilder url = new StringBuilder(scheme + "://" + host);
    for (byte b : (parts.group(3) + "/" + name).replaceAll("/+", "/").getBytes(UTF_8)) {
      String letter = Character.toString(b & 0xff);
      url.append(letter.matches(plain) ? letter : String.format("%%%02X", b));
    }
    return url.toString();
  }

  /** Returns the server's answer or curl's error, and the status on the last line. */
  private String send(String name, String region) throws IOException {
    // On stdin, because others can read a command line.
    String options =
        option("url", url(name, region))
            + option("request", "DELETE")
            + option("max-time", "60")
            + option("aws-sigv4", "aws:amz:" + region + ":s3")
            + option("user", environment.get(S3Keys.ID) + ":" + environment.get(S3Keys.SECRET))
            + option("header", "x-amz-content-sha256: " + EMPTY_SHA256);
    if (environment.containsKey(S3Keys.TOKEN)) {
      options += option("header", "x-amz-security-token: " + environment.get(S3Keys.TOKEN));
    }
    if (environment.containsKey("RESTIC_CACERT")) {
      options += option("cacert", environment.get("RESTIC_CACERT"));
    }
    ProcessBuilder builder =
        new ProcessBuilder("curl", "-q", "-sSig", "-w", "\\n%{http_code}", "-K", "-");
    builder.environment().clear();
    builder.environment().putAll(environment);
    Process curl = builder.redirectErrorStream(true).start();
    try {
      try (OutputStream in = curl.getOutputStream()) {
        in.write(options.getBytes(UTF_8));
      }
      return new String(curl.getInputStream().readNBytes(1 << 16), UTF_8);
    } finally {
      curl.destroyForcibly();
    }
  }

  private static String option(String name, String value) {
    return name + " = \"" + value.replaceAll("[\\\\\"]", "\\\\$0").replace("\n", "\\n") + "\"\n";
  }
}
