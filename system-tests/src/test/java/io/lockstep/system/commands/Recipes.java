package io.lockstep.system.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Shell;
import io.lockstep.system.rig.ClusterCase;
import io.lockstep.system.rig.TestCluster;
import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Ties tests to the table of failures on a page of the manual. A test can type only the commands of
 * its row, and of the numbered steps on that page to which the row links. It fails unless it has
 * typed them all. Confined to the thread of the tests.
 */
final class Recipes implements BeforeEachCallback, AfterEachCallback {
  /** A test of the row that begins with this text. */
  @Test
  @Retention(RetentionPolicy.RUNTIME)
  @interface Row {
    String value();
  }

  private static final Pattern CODE = Pattern.compile("`([^`]+)`");
  private static final Set<String> NAMES = Set.of(ClusterCase.VOLUME, "lost+found");
  private static final Pattern STEP = Pattern.compile("\\d+\\. ");
  private static final Pattern PLACEHOLDER = Pattern.compile("(?<= )[A-Z]\\S+");

  private final Path page;
  private List<String> commands = List.of();
  private final Set<String> typed = new HashSet<>();

  Recipes(String page) {
    this.page = TestCluster.launcher().resolveSibling("docs").resolve(page);
  }

  /** What to do, by what happens. */
  Map<String, String> rows() throws IOException {
    return Files.readAllLines(page).stream()
        .dropWhile(line -> !line.startsWith("| what happens |"))
        .skip(2)
        .takeWhile(line -> line.startsWith("|"))
        .map(line -> line.split("\\|", -1))
        .collect(Collectors.toMap(cells -> cells[1].trim(), cells -> cells[cells.length - 2]));
  }

  /** The commands that the test of this row has to type. */
  List<String> commandsOf(String row) throws IOException {
    String cell = rows().get(row);
    StringBuilder text = new StringBuilder(cell);
    boolean linked = false;
    for (String line : Files.readAllLines(page)) {
      if (line.startsWith("#")) {
        String anchor = line.replaceFirst("#+ ", "#").replace(' ', '-').toLowerCase(Locale.ROOT);
        linked = cell.contains("(" + anchor + ")");
      } else if (linked && STEP.matcher(line).lookingAt()) {
        text.append(line);
      }
    }
    return CODE.matcher(text)
        .results()
        .map(code -> code.group(1))
        .filter(code -> !code.startsWith("-") && !NAMES.contains(code))
        .toList();
  }

  @Override
  public void beforeEach(ExtensionContext context) throws IOException {
    String row = context.getRequiredTestMethod().getAnnotation(Row.class).value();
    System.out.println("---- " + row);
    commands = commandsOf(row);
    typed.clear();
  }

  @Override
  public void afterEach(ExtensionContext context) {
    if (context.getExecutionException().isEmpty()) {
      assertThat(commands).as("the commands of the row").isSubsetOf(typed);
    }
  }

  /** A command of the row as a line for the shell, with these values for its words in capitals. */
  String line(String written, Object... values) {
    assertThat(commands).as("the commands of the row in %s", page).contains(written);
    typed.add(written);
    Iterator<Object> next = List.of(values).iterator();
    String filled =
        PLACEHOLDER
            .matcher(written)
            .replaceAll(word -> Matcher.quoteReplacement(Shell.quote(next.next().toString())));
    return written.startsWith("kill ") ? filled : "lockstep " + filled;
  }
}
