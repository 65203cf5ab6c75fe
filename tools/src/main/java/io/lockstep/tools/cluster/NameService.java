package io.lockstep.tools.cluster;

import io.lockstep.tools.UserError;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Turns the names of users or groups into numbers and back. It asks getent(1), so names from LDAP
 * and other services of this machine work, too. Immutable.
 */
public enum NameService {
  USERS("user", "passwd"),
  GROUPS("group", "group");

  private static final long ID_MAX = 0xffff_fffeL;
  private static final int KEYS_MAX = 1000;
  private static final int NUMBER_SECONDS = 10;

  /** A directory service may be away. The numbers then have to do. */
  private static final int NAMES_SECONDS = 2;

  private final String noun;
  private final String database;

  NameService(String noun, String database) {
    this.noun = noun;
    this.database = database;
  }

  /** Reads a name or a number. */
  public long number(String text) throws UserError {
    if (text.matches("[0-9]{1,10}") && Long.parseLong(text) <= ID_MAX) {
      return Long.parseLong(text);
    }
    if (text.matches("-?[0-9]*")) {
      throw UserError.misuse(
          "--%s is \"%s\", expected a name, or a number from 0 to %d", noun, text, ID_MAX);
    }
    return ask(List.of(text), NUMBER_SECONDS).keySet().stream()
        .findFirst()
        .orElseThrow(() ->
            UserError.failed(
                "this machine knows no %s \"%s\": check the name, or give the number that the %s has where the volume is mounted",
                noun, text, noun));
  }

  /** Leaves out the numbers that have no name here. */
  public Map<Long, String> names(List<Long> numbers) {
    Map<Long, String> names = new HashMap<>();
    for (int from = 0; from < numbers.size(); from += KEYS_MAX) {
      List<Long> part = numbers.subList(from, Math.min(numbers.size(), from + KEYS_MAX));
      names.putAll(ask(part.stream().map(String::valueOf).toList(), NAMES_SECONDS));
    }
    return names;
  }

  private Map<Long, String> ask(List<String> keys, int seconds) {
    List<String> command =
        new ArrayList<>(List.of("timeout", String.valueOf(seconds), "getent", "--", database));
    command.addAll(keys);
    String answer;
    try {
      Process process =
          new ProcessBuilder(command).redirectError(ProcessBuilder.Redirect.DISCARD).start();
      try (InputStream out = process.getInputStream()) {
        answer = new String(out.readAllBytes(), StandardCharsets.UTF_8);
      }
    } catch (IOException _) {
      // Numbers work without names.
      return Map.of();
    }
    return answer
        .lines()
        .map(line -> line.split(":", -1))
        .filter(fields -> fields.length > 2 && fields[2].matches("[0-9]{1,10}"))
        .collect(
            Collectors.toMap(
                fields -> Long.parseLong(fields[2]), fields -> fields[0], (first, _) -> first));
  }
}
