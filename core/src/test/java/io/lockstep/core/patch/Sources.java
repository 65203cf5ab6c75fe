package io.lockstep.core.patch;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.StringWriter;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import javax.tools.FileObject;
import javax.tools.ForwardingJavaFileManager;
import javax.tools.JavaCompiler;
import javax.tools.JavaFileManager;
import javax.tools.JavaFileObject;
import javax.tools.SimpleJavaFileObject;
import javax.tools.ToolProvider;

/** Finds the source of a class, and compiles it in memory. Guarded by the monitor of the class. */
final class Sources {
  private static final List<String> OPTIONS =
      List.of(
          "-g",
          "-source",
          "25",
          "-target",
          "25",
          "-parameters",
          "-proc:none",
          "-implicit:none",
          "-XDstringConcat=inline");
  private static final JavaCompiler JAVAC = ToolProvider.getSystemJavaCompiler();

  /** Stays open, so that the jars of the class path are indexed only once. */
  static final JavaFileManager FILES = JAVAC.getStandardFileManager(null, null, null);

  private record Listing(
      JavaFileManager.Location location,
      String packageName,
      Set<JavaFileObject.Kind> kinds,
      boolean recurse) {}

  /** Each compilation lists the same large packages, which do not change while tests run. */
  private static final Map<Listing, Iterable<JavaFileObject>> LISTINGS = new HashMap<>();

  private Sources() {}

  /** Looks in all modules. A test runs in the directory of one of them. */
  static String read(String className) {
    String file = "src/main/java/" + className.replace('.', '/') + ".java";
    try (Stream<Path> modules = Files.list(Path.of(".."))) {
      return Files.readString(
          modules
              .map(module -> module.resolve(file))
              .filter(Files::exists)
              .findFirst()
              .orElseThrow(() -> new IllegalStateException("no module has " + file)));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Returns the class and its nested classes by name. */
  static synchronized Map<String, byte[]> compile(String className, String source) {
    JavaFileObject input =
        new SimpleJavaFileObject(uri(className, ".java"), JavaFileObject.Kind.SOURCE) {
          @Override
          public CharSequence getCharContent(boolean ignoreEncodingErrors) {
            return source;
          }
        };
    Output output = new Output();
    StringWriter errors = new StringWriter();
    if (!JAVAC.getTask(errors, output, null, OPTIONS, null, List.of(input)).call()) {
      throw new IllegalStateException("the patch does not compile: " + errors);
    }
    Map<String, byte[]> classes = new HashMap<>();
    output.classes.forEach((name, bytes) -> classes.put(name, bytes.toByteArray()));
    return classes;
  }

  private static URI uri(String className, String suffix) {
    return URI.create("patch:///" + className.replace('.', '/') + suffix);
  }

  private static final class Output extends ForwardingJavaFileManager<JavaFileManager> {
    final Map<String, ByteArrayOutputStream> classes = new HashMap<>();

    Output() {
      super(FILES);
    }

    @Override
    public Iterable<JavaFileObject> list(
        Location location, String packageName, Set<JavaFileObject.Kind> kinds, boolean recurse)
        throws IOException {
      Listing listing = new Listing(location, packageName, Set.copyOf(kinds), recurse);
      if (!LISTINGS.containsKey(listing)) {
        LISTINGS.put(listing, super.list(location, packageName, kinds, recurse));
      }
      return LISTINGS.get(listing);
    }

    @Override
    public JavaFileObject getJavaFileForOutput(
        Location location, String name, JavaFileObject.Kind kind, FileObject sibling) {
      return new SimpleJavaFileObject(uri(name, kind.extension), kind) {
        @Override
        public OutputStream openOutputStream() {
          return classes.computeIfAbsent(name, absent -> new ByteArrayOutputStream());
        }
      };
    }
  }
}
