package io.lockstep.core.patch;

import java.lang.instrument.ClassDefinition;
import java.lang.instrument.Instrumentation;
import java.lang.instrument.UnmodifiableClassException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import net.bytebuddy.jar.asm.ClassReader;
import net.bytebuddy.jar.asm.ClassVisitor;
import net.bytebuddy.jar.asm.ClassWriter;
import net.bytebuddy.jar.asm.MethodVisitor;
import net.bytebuddy.jar.asm.Opcodes;
import org.jspecify.annotations.Nullable;

/**
 * Swaps the methods of loaded classes for those of a patch, until it is closed. All other classes
 * stay loaded and compiled, which saves a simulated cluster seconds for each mutant.
 *
 * <p>Every thread sees the patch. So only a JVM that runs one test at a time may set the property
 * {@code patch.inPlace}. It also needs Byte Buddy's agent. Confined to its test.
 */
final class Redefinition implements AutoCloseable {
  private final List<ClassDefinition> originals;

  private Redefinition(List<ClassDefinition> originals) {
    this.originals = originals;
  }

  /** Returns null if the patch needs a class loader of its own. */
  static @Nullable Redefinition tryApply(Map<String, byte[]> classes) {
    if (!Boolean.getBoolean("patch.inPlace")) {
      return null;
    }
    List<ClassDefinition> originals = new ArrayList<>();
    List<ClassDefinition> patched = new ArrayList<>();
    try {
      for (Map.Entry<String, byte[]> each : classes.entrySet()) {
        byte[] original = PatchLoader.original(each.getKey());
        if (!Arrays.equals(staticInitializer(original), staticInitializer(each.getValue()))) {
          return null;
        }
        // This initializes the class, so that its static fields keep nothing of the patch.
        Class<?> type = Class.forName(each.getKey());
        if (type.isRecord() && !type.isMemberClass()) {
          // Java 17 may refuse the way back: it sees a changed signature in generic components.
          return null;
        }
        originals.add(new ClassDefinition(type, original));
        patched.add(new ClassDefinition(type, each.getValue()));
      }
      redefine(patched);
    } catch (ClassNotFoundException | UnsupportedOperationException e) {
      // The patch adds or removes a class, a member or a lambda.
      return null;
    }
    return new Redefinition(originals);
  }

  @Override
  public void close() {
    redefine(originals);
  }

  private static void redefine(List<ClassDefinition> classes) {
    try {
      Class<?> agent = Class.forName("net.bytebuddy.agent.Installer");
      ((Instrumentation) agent.getMethod("getInstrumentation").invoke(null))
          .redefineClasses(classes.toArray(ClassDefinition[]::new));
    } catch (ReflectiveOperationException | UnmodifiableClassException | LinkageError e) {
      throw new IllegalStateException("cannot redefine classes", e);
    }
  }

  /** Returns its code, without line numbers and with a constant pool of its own. */
  private static byte[] staticInitializer(byte[] type) {
    ClassWriter alone = new ClassWriter(0);
    ClassVisitor filter =
        new ClassVisitor(Opcodes.ASM9) {
          @Override
          public MethodVisitor visitMethod(
              int access, String name, String descriptor, String signature, String[] thrown) {
            return name.equals("<clinit>")
                ? alone.visitMethod(access, name, descriptor, signature, thrown)
                : null;
          }
        };
    new ClassReader(type).accept(filter, ClassReader.SKIP_DEBUG | ClassReader.SKIP_FRAMES);
    return alone.toByteArray();
  }
}
