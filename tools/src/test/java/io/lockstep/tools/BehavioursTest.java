package io.lockstep.tools;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Tests that everything exists which the documents name. For each behaviour, {@code
 * tools/src/test/behaviours.md} must name a test that exists and is not disabled, or say why there
 * is none. {@code verify} checks at its end that each of these tests ran.
 */
class BehavioursTest {
  private static final Pattern ROW =
      Pattern.compile("\\| (?!behaviour |--- )(.*) \\|(.*)\\|(.*)\\|");
  private static final Pattern NAMED = Pattern.compile("`([\\w.]+)#(\\w+)`");
  private static final Pattern ANNOTATED =
      Pattern.compile(
          "((?:@\\w+(?:\\([^)]*\\))?\\s+)+)(?:public )?[\\w<>\\[\\]?, ]+ (\\w+)\\([^)]*\\)");

  /**
   * Matches a class as the documents write it, `fs.vfs.Vfs`, or a test method,
   * `fs.vfs.VfsTest#method`.
   */
  private static final Pattern CLASS =
      Pattern.compile(
          "`((?:core|wire|lockd|metadata|replication|storage|fs|mirror|tools|simulation|system)[a-z.]*"
              + "\\.[A-Z]\\w*)(?:#(\\w+))?`");

  private static final Pattern RULE = Pattern.compile("(?m)^## ([IP]\\d+) ");

  private record Row(String behaviour, String tests, String reason) {}

  private static List<Path> rulePages() throws IOException {
    try (Stream<Path> pages = Files.list(top().resolve("docs/internals/protocol"))) {
      return pages.toList();
    }
  }

  private static Path top() {
    Path at = Path.of("").toAbsolutePath();
    while (!Files.exists(at.resolve("tools/src/test/behaviours.md"))) {
      at = at.getParent();
    }
    return at;
  }

  private static List<Row> rows() throws IOException {
    List<Row> rows = new ArrayList<>();
    for (String line : Files.readAllLines(top().resolve("tools/src/test/behaviours.md"))) {
      Matcher row = ROW.matcher(line);
      if (row.matches()) {
        rows.add(new Row(row.group(1), row.group(2).trim(), row.group(3).trim()));
      }
    }
    return rows;
  }

  @Test
  void everyBehaviourHasItsRow() throws IOException {
    assertThat(rows())
        .extracting(Row::behaviour)
        .doesNotHaveDuplicates()
        .hasSizeGreaterThanOrEqualTo(71);
  }

  @Test
  void everyRowHasATestOrAReason() throws IOException {
    for (Row row : rows()) {
      assertThat(row.tests + row.reason).as("row " + row.behaviour).isNotEmpty();
      String left = NAMED.matcher(row.tests).replaceAll("").trim();
      assertThat(left).as("tests of row " + row.behaviour).isEmpty();
    }
  }

  @Test
  void everyNamedTestExistsAndIsNotDisabled() throws IOException {
    List<String> missing = new ArrayList<>();
    for (Row row : rows()) {
      Matcher named = NAMED.matcher(row.tests);
      while (named.find()) {
        if (!isEnabledTest(named.group(1), named.group(2))) {
          missing.add(row.behaviour + ": " + named.group());
        }
      }
    }
    assertThat(missing).isEmpty();
  }

  @Test
  void everyClassThatTheDocumentsNameExists() throws IOException {
    List<String> missing = new ArrayList<>();
    List<Path> documents = new ArrayList<>(rulePages());
    documents.add(top().resolve("ARCHITECTURE.md"));
    documents.add(top().resolve("docs/internals/protocol.md"));
    for (Path document : documents) {
      Matcher named = CLASS.matcher(Files.readString(document));
      while (named.find()) {
        boolean found =
            named.group(2) == null
                ? Files.exists(source(named.group(1), "main"))
                    || Files.exists(source(named.group(1), "test"))
                : isEnabledTest(named.group(1), named.group(2));
        if (!found) {
          missing.add(document + ": " + named.group());
        }
      }
    }
    assertThat(missing).isEmpty();
  }

  @Test
  void everyRuleThatCodeMayCiteHasItsText() throws IOException {
    List<String> rules = new ArrayList<>();
    String index = Files.readString(top().resolve("docs/internals/protocol.md"));
    for (Path page : rulePages()) {
      for (MatchResult rule : RULE.matcher(Files.readString(page)).results().toList()) {
        rules.add(rule.group(1));
        assertThat(index).contains("[" + rule.group(1) + "](protocol/" + page.getFileName());
      }
    }
    List<String> expected = new ArrayList<>();
    for (int i = 1; i <= 16; i++) {
      expected.add("I" + i);
    }
    for (int i = 1; i <= 61; i++) {
      expected.add("P" + i);
    }
    assertThat(rules).containsExactlyInAnyOrderElementsOf(expected);
  }

  /** Shows that the checker notices tests that do not exist. */
  @Test
  void methodsThatAreNoTestsAreNotTaken() throws IOException {
    assertThat(isEnabledTest("tools.BehavioursTest", "everyBehaviourHasItsRow")).isTrue();
    assertThat(isEnabledTest("tools.BehavioursTest", "rows")).isFalse();
    assertThat(isEnabledTest("tools.BehavioursTest", "nothing")).isFalse();
    assertThat(isEnabledTest("tools.NoTest", "everyBehaviourHasItsRow")).isFalse();
  }

  private static Path source(String name, String kind) {
    String file = "src/" + kind + "/java/io/lockstep/" + name.replace('.', '/') + ".java";
    Path inItsModule = top().resolve(name.substring(0, name.indexOf('.'))).resolve(file);
    return Files.exists(inItsModule) ? inItsModule : top().resolve("system-tests").resolve(file);
  }

  private static boolean isEnabledTest(String name, String method) throws IOException {
    Path source = source(name, "test");
    if (!Files.exists(source)) {
      return false;
    }
    String text = Files.readString(source);
    if (text.contains("@Disabled\nclass") || text.contains("@Disabled\nfinal class")) {
      return false;
    }
    Matcher annotated = ANNOTATED.matcher(text);
    while (annotated.find()) {
      String annotations = annotated.group(1);
      if (annotated.group(2).equals(method)) {
        return annotations.matches("(?s).*@(Test|TestFactory|ParameterizedTest|RepeatedTest)\\b.*")
            && !annotations.contains("@Disabled");
      }
    }
    return false;
  }
}
