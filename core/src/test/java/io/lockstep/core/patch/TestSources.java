package io.lockstep.core.patch;

import com.sun.source.tree.CompilationUnitTree;
import com.sun.source.tree.Tree;
import com.sun.source.util.JavacTask;
import com.sun.source.util.TreePath;
import com.sun.source.util.TreePathScanner;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/** The sources of tests. Each is parsed when it is first searched. Confined to its test. */
final class TestSources {
  private final Map<Path, String> texts;
  private final Map<Path, List<TreePath>> parsed = new HashMap<>();

  TestSources(Map<Path, String> texts) {
    this.texts = new TreeMap<>(texts);
  }

  /** Reads the tests of all modules. A test runs in the directory of one of them. */
  static Map<Path, String> readAll() throws IOException {
    Map<Path, String> texts = new HashMap<>();
    try (Stream<Path> modules = Files.list(Path.of("..").toRealPath())) {
      for (Path root : modules.map(module -> module.resolve("src/test/java")).toList()) {
        try (Stream<Path> files = Files.isDirectory(root) ? Files.walk(root) : Stream.empty()) {
          for (Path file : files.filter(each -> each.toString().endsWith(".java")).toList()) {
            texts.put(file, Files.readString(file));
          }
        }
      }
    }
    return texts;
  }

  /** Returns the nodes of all files that contain this text. */
  Stream<TreePath> nodesOfFilesWith(String text) {
    return texts.keySet().stream()
        .filter(file -> texts.get(file).contains(text))
        .flatMap(file -> parsed.computeIfAbsent(file, this::parse).stream());
  }

  /** Returns the node, and all nodes within it. */
  static List<TreePath> nodesOf(TreePath root) {
    List<TreePath> nodes = new ArrayList<>(List.of(root));
    new TreePathScanner<Void, Void>() {
      @Override
      public Void scan(Tree tree, Void unused) {
        if (tree != null) {
          nodes.add(new TreePath(getCurrentPath(), tree));
        }
        return super.scan(tree, null);
      }
    }.scan(root, null);
    return nodes;
  }

  private List<TreePath> parse(Path file) {
    var input = SimpleJavaFileObject.forSource(file.toUri(), texts.get(file));
    var task =
        (JavacTask)
            ToolProvider.getSystemJavaCompiler()
                .getTask(null, Sources.FILES, null, List.of("-proc:none"), null, List.of(input));
    try {
      CompilationUnitTree unit = task.parse().iterator().next();
      return nodesOf(new TreePath(unit));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
