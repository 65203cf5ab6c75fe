package io.lockstep.tools.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassModel;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import picocli.CommandLine;

class BytecodeUpgradeTest {
  @Test
  void picocliKeepsItsFilesAndPassesTheVerifierOfNewClasses(@TempDir Path directory)
      throws Exception {
    Path jar =
        Path.of(CommandLine.class.getProtectionDomain().getCodeSource().getLocation().toURI());
    BytecodeUpgrade.copy(jar, directory.resolve("upgraded.jar"));

    try (ZipFile old = new ZipFile(jar.toFile());
        ZipFile upgraded = new ZipFile(directory.resolve("upgraded.jar").toFile())) {
      assertThat(parse(old, "picocli/CommandLine.class").majorVersion())
          .as("a picocli that is newer needs no upgrade")
          .isEqualTo(ClassFile.JAVA_5_VERSION);
      assertThat(upgraded.stream().map(ZipEntry::getName))
          .containsExactlyElementsOf(old.stream().map(ZipEntry::getName).toList())
          .filteredOn(name -> name.endsWith(".class"))
          .allSatisfy(name -> {
            ClassModel model = parse(upgraded, name);
            assertThat(model.majorVersion()).isGreaterThanOrEqualTo(ClassFile.JAVA_7_VERSION);
            assertThat(ClassFile.of().verify(model)).isEmpty();
          });
    }
  }

  private static ClassModel parse(ZipFile jar, String name) throws Exception {
    return ClassFile.of().parse(jar.getInputStream(jar.getEntry(name)).readAllBytes());
  }
}
