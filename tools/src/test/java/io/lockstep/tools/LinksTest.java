package io.lockstep.tools;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests that links lead to files and anchors to headings. */
class LinksTest {
  private static final Path TOP = Path.of("..");
  private static final Pattern LINK = Pattern.compile("]\\((?!https?://)([^)]+)\\)");
  private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.*)");
  private static final Pattern NAMED_PAGE = Pattern.compile("\\b(docs/[\\w/-]+\\.md(?:#[\\w-]+)?)");

  @Test
  void everyLinkLeadsSomewhere() throws IOException {
    for (String directory :
        List.of(
            ".",
            "docs",
            "docs/internals",
            "docs/internals/protocol",
            "tools/bench",
            "tools/src/test",
            "simulation/src/test")) {
      for (Path page : pages(directory)) {
        assertThat(deadLinks(page)).as("dead links in %s", page).isEmpty();
      }
    }
  }

  @Test
  void readmeLinksToEveryPage() throws IOException {
    assertThat(pages("docs"))
        .map(page -> "docs/" + page.getFileName())
        .isSubsetOf(find(LINK, TOP.resolve("README.md")));
  }

  @Test
  void everyPageThatTheProductNamesExists() throws IOException {
    List<Path> roots = new ArrayList<>(List.of(TOP.resolve("tools/package")));
    try (Stream<Path> modules = Files.list(TOP)) {
      modules
          .map(module -> module.resolve("src/main"))
          .filter(Files::isDirectory)
          .forEach(roots::add);
    }
    List<String> named = new ArrayList<>();
    for (Path root : roots) {
      try (Stream<Path> files = Files.walk(root)) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          // Some of these files may not be text.
          String text = Files.readString(file, StandardCharsets.ISO_8859_1);
          if (text.contains("docs/")) {
            NAMED_PAGE.matcher(text).results().forEach(found -> named.add(found.group()));
          }
        }
      }
    }
    assertThat(named).isNotEmpty();
    assertThat(deadLinks(TOP.resolve("README.md"), named)).isEmpty();
  }

  @Test
  void missingFilesAndHeadingsAreNoticed(@TempDir Path directory) throws IOException {
    Path page = directory.resolve("a.md");
    Files.writeString(page, "# One, `two`\n[](#one-two) [](a.md) [](a.md#one) [](b.md) [](#two)");
    assertThat(deadLinks(page)).containsExactly("a.md#one", "b.md", "#two");
  }

  private static List<Path> pages(String directory) throws IOException {
    try (Stream<Path> files = Files.list(TOP.resolve(directory))) {
      List<Path> pages = files.filter(file -> file.toString().endsWith(".md")).toList();
      assertThat(pages).isNotEmpty();
      return pages;
    }
  }

  private static List<String> deadLinks(Path page) throws IOException {
    return deadLinks(page, find(LINK, page));
  }

  private static List<String> deadLinks(Path page, List<String> links) throws IOException {
    List<String> dead = new ArrayList<>();
    for (String link : links) {
      String[] parts = link.split("#", 2);
      Path target = parts[0].isEmpty() ? page : page.resolveSibling(parts[0]);
      if (!Files.exists(target) || (parts.length == 2 && !anchors(target).contains(parts[1]))) {
        dead.add(link);
      }
    }
    return dead;
  }

  /** Returns the anchors as GitHub makes them of headings. */
  private static List<String> anchors(Path page) throws IOException {
    return find(HEADING, page).stream()
        .map(text -> text.toLowerCase(Locale.ROOT).replaceAll("[^\\w -]", "").replace(' ', '-'))
        .toList();
  }

  private static List<String> find(Pattern pattern, Path page) throws IOException {
    return pattern.matcher(Files.readString(page)).results().map(found -> found.group(1)).toList();
  }
}
