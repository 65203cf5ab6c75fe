package io.lockstep.tools.cli;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassFileVersion;
import java.lang.classfile.ClassTransform;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import java.util.zip.ZipOutputStream;

/**
 * Copies a jar, and turns its classes into those of Java 7, which have stack maps. The build does
 * that to picocli (tools/scripts/common.sh): it is compiled for Java 5, and Java 25 leaves such
 * classes out of an AOT cache. Loading them takes a quarter of a command's time. Immutable.
 */
final class BytecodeUpgrade {
  private BytecodeUpgrade() {}

  static void main(String[] jars) throws IOException {
    copy(Path.of(jars[0]), Path.of(jars[1]));
  }

  /** The classes of the jar must be on the class path: stack maps name common superclasses. */
  static void copy(Path from, Path to) throws IOException {
    try (ZipFile old = new ZipFile(from.toFile());
        ZipOutputStream upgraded = new ZipOutputStream(Files.newOutputStream(to))) {
      for (ZipEntry entry : old.stream().toList()) {
        byte[] bytes = old.getInputStream(entry).readAllBytes();
        upgraded.putNextEntry(new ZipEntry(entry));
        upgraded.write(entry.getName().endsWith(".class") ? upgrade(bytes) : bytes);
      }
    }
  }

  private static byte[] upgrade(byte[] bytes) {
    ClassFile files = ClassFile.of(ClassFile.StackMapsOption.GENERATE_STACK_MAPS);
    ClassTransform atLeastJava7 =
        (builder, element) ->
            builder.with(
                element instanceof ClassFileVersion old
                        && old.majorVersion() < ClassFile.JAVA_7_VERSION
                    ? ClassFileVersion.of(ClassFile.JAVA_7_VERSION, 0)
                    : element);
    // Only a method that is built anew gets a stack map.
    return files.transformClass(
        files.parse(bytes),
        atLeastJava7.andThen(
            ClassTransform.transformingMethodBodies((code, step) -> code.with(step))));
  }
}
