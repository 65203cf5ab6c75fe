package io.lockstep.linux;

import java.nio.charset.Charset;
import java.util.List;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/** Encodes text for C, in the charset in which this JVM writes names of files. Immutable. */
public final class NativeText {
  public static final Charset CHARSET =
      Charset.forName(System.getProperty("sun.jnu.encoding", "UTF-8"));

  private NativeText() {}

  public static byte[] of(String text) {
    return (text + '\0').getBytes(CHARSET);
  }

  /** An array of strings that ends with NULL, followed by the strings themselves. */
  public static Pointer array(List<String> texts) {
    List<byte[]> encoded = texts.stream().map(NativeText::of).toList();
    int at = (texts.size() + 1) * Long.BYTES;
    int sizeBytes = at + encoded.stream().mapToInt(text -> text.length).sum();
    Pointer memory = Runtime.getSystemRuntime().getMemoryManager().allocateDirect(sizeBytes, true);
    for (int i = 0; i < encoded.size(); i++) {
      byte[] text = encoded.get(i);
      memory.putLong((long) i * Long.BYTES, memory.address() + at);
      memory.put(at, text, 0, text.length);
      at += text.length;
    }
    return memory;
  }
}
