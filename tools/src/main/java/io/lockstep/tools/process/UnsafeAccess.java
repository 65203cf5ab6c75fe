package io.lockstep.tools.process;

import io.lockstep.tools.UserError;
import java.lang.reflect.Field;

/** Refuses a Java in which the Protobuf inside Ratis cannot work. Immutable. */
final class UnsafeAccess {
  private UnsafeAccess() {}

  /** From version 23 on, Java can have the class and still deny its use (JEP 498). */
  static void require() throws UserError {
    try {
      Class<?> unsafe = Class.forName("sun.misc.Unsafe");
      Field instance = unsafe.getDeclaredField("theUnsafe");
      instance.setAccessible(true);
      unsafe.getMethod("arrayBaseOffset", Class.class).invoke(instance.get(null), byte[].class);
    } catch (ReflectiveOperationException _) {
      throw UserError.failed(
          "a master needs sun.misc.Unsafe, which this Java lacks or denies: use a Java with"
              + " the module jdk.unsupported, and without --sun-misc-unsafe-memory-access=deny");
    }
  }
}
