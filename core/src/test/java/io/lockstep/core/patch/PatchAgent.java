package io.lockstep.core.patch;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.instrument.ClassFileTransformer;
import java.lang.instrument.Instrumentation;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.ProtectionDomain;
import java.util.Map;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;

/**
 * A Java agent that gives a real process the classes of a patch. Java ignores the AOT cache of a
 * process with an agent, so every class passes through here. Immutable.
 */
public final class PatchAgent implements ClassFileTransformer {
  static final String PLANTED = "planted a patch in ";

  private PatchAgent() {}

  public static void premain(String options, Instrumentation instrumentation) {
    instrumentation.addTransformer(new PatchAgent());
  }

  @Override
  public byte[] transform(
      ClassLoader loader, String name, Class<?> former, ProtectionDomain domain, byte[] original) {
    byte[] patched =
        name != null && name.startsWith("io/lockstep/") ? read(name + ".patched") : null;
    if (patched != null) {
      System.err.println(PLANTED + name.replace('/', '.'));
    }
    return patched;
  }

  static Path writeJar(Path directory, Map<String, byte[]> classes) throws IOException {
    Manifest manifest = new Manifest();
    manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    manifest.getMainAttributes().putValue("Premain-Class", PatchAgent.class.getName());
    Path jar = Files.createTempFile(directory, "patch", ".jar").toAbsolutePath();
    try (JarOutputStream out = new JarOutputStream(Files.newOutputStream(jar), manifest)) {
      String self = PatchAgent.class.getName().replace('.', '/') + ".class";
      add(out, self, read(self));
      for (Map.Entry<String, byte[]> patched : classes.entrySet()) {
        String name = patched.getKey().replace('.', '/');
        add(out, name + ".patched", patched.getValue());
        // This jar ends the class path, so only a nested class that the patch adds is found here.
        add(out, name + ".class", patched.getValue());
      }
    }
    return jar;
  }

  private static void add(JarOutputStream jar, String name, byte[] bytes) throws IOException {
    jar.putNextEntry(new JarEntry(name));
    jar.write(bytes);
  }

  private static byte[] read(String resource) {
    try (InputStream in = PatchAgent.class.getModule().getResourceAsStream(resource)) {
      return in == null ? null : in.readAllBytes();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
