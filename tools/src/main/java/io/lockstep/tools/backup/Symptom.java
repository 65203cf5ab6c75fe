package io.lockstep.tools.backup;

import java.util.regex.Pattern;

/** What a line of restic's stderr says about a failure. Its exit codes do not tell these apart. */
enum Symptom {
  /** Another lock is in the way. */
  LOCKED("repository is already locked|invalid lock file"),
  /** The target has no room. */
  FULL("no space left on device|quota exceeded|minimum free (drive|disk) threshold"),
  /** The target, or a part of it, could not be asked. */
  UNREACHABLE(
      "(dial|read|write) (tcp|udp)|connection (refused|reset|closed)|time(d )?out|no such host|is unreachable"
          + "|\"https?://|context (canceled|deadline)|bad gateway|service unavailable|internal (server )?error"
          + "|reduce your request|(access|permission) denied|host is down|not connected|stale (nfs )?file handle"
          + "|unable to (create lock|open config|open repo)"),
  /** Stored bytes are wrong or missing. */
  DAMAGED(
      "ciphertext verification failed|does not match, want|unexpected (file size|pack id)|: does not exist");

  private final Pattern pattern;

  Symptom(String pattern) {
    this.pattern = Pattern.compile(pattern, Pattern.CASE_INSENSITIVE);
  }

  boolean isIn(String line) {
    return pattern.matcher(line).find();
  }
}
