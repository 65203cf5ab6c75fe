package io.lockstep.tools.cluster;

import io.lockstep.core.DiskClass;
import io.lockstep.core.DurableFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * The classes with which the storage daemons of a {@link ClusterDirectory} start. Each line has a
 * role, a space, and a class. Earlier versions could not read them in the {@link DiskList}.
 * Immutable.
 */
public record DiskClassFile(Path file) {
  /** Empty if the role has no class. */
  public String of(String role) throws IOException {
    return read().getOrDefault(role, "");
  }

  /** The options that give the daemon of this role its class. */
  public List<String> options(String role) throws IOException {
    String diskClass = of(role);
    return diskClass.isEmpty() ? List.of() : List.of("--class=" + diskClass);
  }

  public void put(String role, String diskClass) throws IOException {
    Map<String, String> classes = read();
    classes.put(role, diskClass);
    write(classes);
  }

  /** Replaces all. There is no file while no role has a class. */
  public void write(Map<String, String> classes) throws IOException {
    StringBuilder text = new StringBuilder();
    classes.forEach((role, name) -> text.append(name.isEmpty() ? "" : role + " " + name + "\n"));
    if (text.isEmpty()) {
      Files.deleteIfExists(file);
    } else {
      DurableFiles.replace(file, text.toString().getBytes(StandardCharsets.UTF_8));
    }
  }

  private Map<String, String> read() throws IOException {
    Map<String, String> classes = new TreeMap<>();
    for (String line : Files.exists(file) ? Files.readAllLines(file) : List.<String>of()) {
      String[] words = line.strip().split(" +", -1);
      if (words.length == 2 && DiskClass.isWord(words[1])) {
        classes.put(words[0], words[1]);
      } else if (!line.isBlank()) {
        throw new IOException(
            file + " has the line \"" + line + "\", expected one like: storage-2 ssd");
      }
    }
    return classes;
  }
}
