package io.lockstep.tools.mounts;

import io.lockstep.core.Shell;
import io.lockstep.tools.UserError;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The mount options that Lockstep does not know, mostly from a line that was written for NFS,
 * GlusterFS, CephFS or JuiceFS. One message names them all, with what to use instead, and with
 * options that work. Immutable.
 */
public record UnknownOptions(List<String> names) {
  /** The options that one text explains. */
  private record Advice(Pattern options, String text) {
    Advice(String names, String text) {
      this(Pattern.compile("(" + names + ")(=.*)?"), text);
    }
  }

  /** The only ones that are replaced, not left out: without them, the mount would be writable. */
  private static final Pattern READ_ONLY = Pattern.compile("read-?only(=(on|yes|true|1))?");

  private static final String OTHERWISE = "see 'lockstep help mount' for the known ones";

  private static final List<Advice> ADVICE =
      List.of(
          new Advice(
              "(nfs|mount)?vers|minorversion|tcp|udp|rdma|(mount)?proto|transport|(no)?resvport"
                  + "|nconnect|[rw]size|rasize|max_(read|write)|(no)?rdirplus|use-readdirp|ms_mode"
                  + "|(client)?addr|max-uploads|big_writes",
              "not needed"),
          new Advice("(no)?lock|local_lock", "locks always hold across machines"),
          new Advice("timeo|retrans|softerr", "calls wait, unless you give timeout=TIME"),
          new Advice("retry|mount_timeout|fetch-attempts", "use wait=TIME or bg"),
          new Advice(
              "cache|(no)?(ac|cto)|actimeo|ac(reg|dir)m(in|ax)|lookupcache"
                  + "|(attribute|attr|entry|negative)[-_](timeout|cache)",
              "use cache=coherent, the default, or cache=loose"),
          new Advice(
              "fsc|cache-(size|dir)|direct-io-mode", "only the kernel's page cache holds files"),
          new Advice("writeback", "use writeback=on, the default, or writeback=off"),
          new Advice("names", "use names=behind, the default, or names=sync"),
          new Advice(
              "backup-?volfile-servers?|mon_addr|(mount)?port|volfile-server-port",
              "name all masters in the source, as in HOST[:PORT],HOST[:PORT]:/VOLUME"),
          new Advice(
              "subdir(-mount)?|volfile-id|volume-name|fs|mds_namespace",
              "name volume and directory in the source, as in HOST:/VOLUME/DIRECTORY"),
          new Advice(
              "name|secret|secret[-_]?file|sec|xprtsec|credentials|username|password",
              "give Lockstep's certificate or secret, in fstab as secret-file=FILE, else with"
                  + " --secret-file"),
          new Advice("(no|enable-)?acl", "ACLs are a setting of the volume"),
          new Advice("[ug]id|[ufd]mask", "files have their own owners and modes"),
          new Advice("read-?only", "use ro"));

  public UnknownOptions {
    names = names.stream().distinct().toList();
  }

  /** For options that were given with -o. */
  UserError refusal(List<String> options) {
    String working = working(options);
    return refusal(
        working.isEmpty() ? "mount without options" : "these work: -o " + Shell.quote(working));
  }

  /** For options that mount(8) has passed on. */
  public UserError refusal(String source, Path directory, List<String> optionsInFstab) {
    String working = working(optionsInFstab);
    return refusal(
        "this line works in fstab: %s %s lockstep %s 0 0"
            .formatted(
                field(source),
                field(directory.toString()),
                working.isEmpty() ? "defaults" : field(working)));
  }

  private UserError refusal(String remedy) {
    Map<String, List<String>> byAdvice = new LinkedHashMap<>();
    for (String name : names) {
      byAdvice.computeIfAbsent(advice(name), _ -> new ArrayList<>()).add('"' + name + '"');
    }
    return UserError.misuse(
        "unknown mount option%s %s; %s",
        names.size() == 1 ? "" : "s",
        byAdvice.entrySet().stream()
            .map(group -> String.join(", ", group.getValue()) + " (" + group.getKey() + ")")
            .collect(Collectors.joining(", ")),
        remedy);
  }

  private static String advice(String option) {
    return ADVICE.stream()
        .filter(advice -> advice.options().matcher(option).matches())
        .map(Advice::text)
        .findFirst()
        .orElse(OTHERWISE);
  }

  private String working(List<String> options) {
    return options.stream()
        .map(option -> READ_ONLY.matcher(option).matches() ? "ro" : option)
        .filter(option -> !option.isEmpty() && !names.contains(option))
        .collect(Collectors.joining(","));
  }

  private static String field(String text) {
    return text.replace("\\", "\\134")
        .replace(" ", "\\040")
        .replace("\t", "\\011")
        .replace("\n", "\\012");
  }
}
