package io.lockstep.core.patch;

import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.ObjectStreamClass;
import java.lang.reflect.Member;
import java.lang.reflect.Modifier;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/**
 * Loads Lockstep and its tests once more, with the classes of a patch. Libraries, generated
 * messages and the modules that do not use the patched one are shared, so that the JVM need not
 * compile them again. Guarded by its monitor.
 */
final class PatchLoader extends ClassLoader {
  /** For each module, those that do not use it. */
  private static final Map<String, Set<String>> UNAFFECTED =
      Map.of(
          "wire", Set.of("core", "linux"),
          "lockd", Set.of("core", "linux", "wire", "storage", "replication", "fs"),
          "metadata", Set.of("core", "linux", "wire", "lockd", "storage", "replication", "fs"),
          "storage", Set.of("core", "linux", "wire", "lockd", "metadata", "replication", "fs"),
          "replication", Set.of("core", "linux", "wire", "lockd", "metadata", "storage"),
          "fs", Set.of("core", "linux", "wire", "lockd", "metadata", "storage", "replication"),
          "mirror",
              Set.of("core", "linux", "wire", "lockd", "metadata", "storage", "replication", "fs"));

  private final Map<String, byte[]> patched;
  private final String outermost;
  private final Set<String> sharedModules;

  PatchLoader(Map<String, byte[]> patched) {
    super("patched", Patch.class.getClassLoader());
    this.patched = patched;
    this.outermost = new TreeSet<>(patched.keySet()).first();
    this.sharedModules = UNAFFECTED.getOrDefault(moduleOf(outermost), Set.of());
  }

  private static String moduleOf(String className) {
    return className.split("\\.")[2];
  }

  <T> T ask(Patch.Question<T> question) throws Exception {
    Thread thread = Thread.currentThread();
    ClassLoader former = thread.getContextClassLoader();
    thread.setContextClassLoader(this);
    try {
      return copy(copy(question, this).ask(), getParent());
    } finally {
      thread.setContextClassLoader(former);
    }
  }

  synchronized boolean hasPlanted() {
    return patched.keySet().stream().anyMatch(name -> findLoadedClass(name) != null);
  }

  /** The other classes are not compiled again, so all that they can link to must stay. */
  void checkMembersStay() {
    try {
      Set<String> missing = members(getParent().loadClass(outermost));
      missing.removeAll(members(loadClass(outermost)));
      if (!missing.isEmpty()) {
        throw new IllegalStateException("the patch removes or changes " + missing);
      }
    } catch (ClassNotFoundException e) {
      throw new IllegalStateException(outermost + " is not on this test's class path", e);
    }
  }

  private static Set<String> members(Class<?> type) {
    Set<String> members = new TreeSet<>();
    Stream.<Member[]>of(
            type.getDeclaredFields(), type.getDeclaredConstructors(), type.getDeclaredMethods())
        .flatMap(Stream::of)
        .filter(member -> !member.isSynthetic() && !Modifier.isPrivate(member.getModifiers()))
        .forEach(
            member -> members.add(member.toString().replaceAll("(synchronized|volatile) ", "")));
    Stream.of(type.getDeclaredClasses())
        .filter(nested -> !Modifier.isPrivate(nested.getModifiers()))
        .forEach(nested -> members.addAll(members(nested)));
    return members;
  }

  @Override
  protected synchronized Class<?> loadClass(String name, boolean resolve)
      throws ClassNotFoundException {
    if (!name.startsWith("io.lockstep.")
        || sharedModules.contains(moduleOf(name))
        || name.startsWith("io.lockstep.wire.message.")
        || name.startsWith("io.lockstep.core.patch.")) {
      return super.loadClass(name, resolve);
    }
    Class<?> loaded = findLoadedClass(name);
    if (loaded != null) {
      return loaded;
    }
    byte[] bytes = patched.containsKey(name) ? patched.get(name) : original(name);
    return defineClass(name, bytes, 0, bytes.length);
  }

  static byte[] original(String name) throws ClassNotFoundException {
    // The class path alone: the loader's own method would search each module of the JDK first.
    try (InputStream in =
        Patch.class.getModule().getResourceAsStream(name.replace('.', '/') + ".class")) {
      if (in == null) {
        throw new ClassNotFoundException(name);
      }
      return in.readAllBytes();
    } catch (IOException e) {
      throw new ClassNotFoundException(name, e);
    }
  }

  @SuppressWarnings("unchecked")
  private static <T> T copy(T value, ClassLoader into) throws IOException, ClassNotFoundException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ObjectOutputStream out = new ObjectOutputStream(bytes)) {
      out.writeObject(value);
    }
    try (ObjectInputStream in =
        new ObjectInputStream(new ByteArrayInputStream(bytes.toByteArray())) {
          @Override
          protected Class<?> resolveClass(ObjectStreamClass type) throws ClassNotFoundException {
            return Class.forName(type.getName(), false, into);
          }
        }) {
      return (T) in.readObject();
    }
  }
}
