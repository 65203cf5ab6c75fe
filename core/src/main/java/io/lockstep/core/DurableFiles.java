package io.lockstep.core;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileSystemException;
import java.nio.file.FileVisitResult;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.SimpleFileVisitor;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.stream.Stream;

/** File operations whose results survive a power failure once they return. Immutable. */
public final class DurableFiles {
  private DurableFiles() {}

  /** Makes a file, or the names in a directory, durable. */
  public static void sync(Path path) throws IOException {
    try (FileChannel channel = FileChannel.open(path, StandardOpenOption.READ)) {
      channel.force(true);
    }
  }

  /** Makes every file and every name below {@code root} durable. */
  public static void syncTree(Path root) throws IOException {
    try (Stream<Path> all = Files.walk(root)) {
      for (Path each : (Iterable<Path>) all::iterator) {
        sync(each);
      }
    }
  }

  /** Replaces the content of a small file. After a crash, it has the old or the new content. */
  public static void replace(Path file, byte[] content) throws IOException {
    Path temporary = file.resolveSibling(file.getFileName() + ".tmp");
    Files.write(temporary, content);
    sync(temporary);
    move(temporary, file);
  }

  /**
   * Reads a small file whose content can be had elsewhere. It is empty if the file is missing, or
   * if the disk cannot read it.
   */
  public static byte[] readOrEmpty(Path file) throws IOException {
    try {
      return Files.readAllBytes(file);
    } catch (NoSuchFileException _) {
      return new byte[0];
    } catch (FileSystemException e) {
      // It cannot be opened, which says nothing about its content.
      throw e;
    } catch (IOException _) {
      return new byte[0];
    }
  }

  /** The same as text. Bytes that are not UTF-8 are replaced. */
  public static String textOrEmpty(Path file) throws IOException {
    return new String(readOrEmpty(file), UTF_8);
  }

  /** Moves within one filesystem. */
  public static void move(Path from, Path to) throws IOException {
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE);
    Path source = from.toAbsolutePath().getParent();
    Path target = to.toAbsolutePath().getParent();
    sync(target);
    if (!source.equals(target)) {
      sync(source);
    }
  }

  /** Deletes a directory and everything in it, if it exists. Symbolic links are not followed. */
  public static void deleteTree(Path root) throws IOException {
    try {
      Files.walkFileTree(
          root,
          new SimpleFileVisitor<>() {
            @Override
            public FileVisitResult visitFile(Path file, BasicFileAttributes attributes)
                throws IOException {
              Files.delete(file);
              return FileVisitResult.CONTINUE;
            }

            @Override
            public FileVisitResult postVisitDirectory(Path directory, IOException failure)
                throws IOException {
              if (failure != null) {
                throw failure;
              }
              Files.delete(directory);
              return FileVisitResult.CONTINUE;
            }
          });
    } catch (NoSuchFileException _) {
      // It does not exist, or is deleted already.
      return;
    }
  }

  /** The entries of a directory, in order of name. */
  public static List<Path> list(Path directory) throws IOException {
    try (Stream<Path> entries = Files.list(directory)) {
      return entries.sorted().toList();
    }
  }

  /** Returns O_DIRECT. Naming its class is a warning that nothing suppresses. */
  public static OpenOption directOption() throws IOException {
    try {
      return (OpenOption)
          Class.forName("com.sun.nio.file.ExtendedOpenOption").getField("DIRECT").get(null);
    } catch (ReflectiveOperationException e) {
      throw new IOException("this Java has no O_DIRECT: it needs the module jdk.unsupported", e);
    }
  }
}
