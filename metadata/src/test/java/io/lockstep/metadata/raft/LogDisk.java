package io.lockstep.metadata.raft;

import io.lockstep.core.DurableFiles;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.statemachine.StateMachine.DataApi;

/**
 * The disk below one master's log. It can stall, and it loses in a power cut what was not flushed.
 * It learns what is flushed from the calls of {@link FileChannel#force} and from the bytes of the
 * files, never from Ratis' own indexes. Guarded by its monitor, which no stall holds.
 */
final class LogDisk {
  /** Holds each flush and each truncation. */
  final Valve stall = new Valve();

  /** The files of the log as of the last flush. */
  private final Map<Path, byte[]> files = new HashMap<>();

  /** Entries stay here when a checkpoint replaces them. */
  private final NavigableMap<Long, TermIndex> flushed = new TreeMap<>();

  private final Set<TermIndex> everFlushed = new HashSet<>();
  private Path directory = Path.of("");
  private boolean powered;
  private int truncations;

  /** The file of the last flush, and its name. */
  private Object lastChannel = this;

  private Path lastFile = directory;

  /** A master has started on this disk, and has synced what it found. */
  synchronized void attach(RatisHooks ratis) throws IOException {
    directory = ratis.division().getRaftStorage().getStorageDir().getCurrentDir().toPath();
    powered = true;
    readAll();
    ratis.wrapData(product ->
        new DataApi() {
          @Override
          public CompletableFuture<Void> flush(long index) {
            ratis.wrapChannel(file ->
                file instanceof WatchedChannel
                    ? file
                    : new WatchedChannel(file, LogDisk.this::force));
            return product.flush(index);
          }

          @Override
          public CompletableFuture<Void> truncate(long index) {
            synchronized (LogDisk.this) {
              truncations++;
            }
            return stall.whenOpen();
          }
        });
  }

  private void force(FileChannel file) throws IOException {
    stall.pass();
    synchronized (this) {
      if (!powered) {
        throw new IOException("the power is off");
      }
      ByteBuffer written = ByteBuffer.allocate(Math.toIntExact(file.position()));
      while (written.hasRemaining()) {
        file.read(written, written.position());
      }
      if (lastChannel.equals(file)) {
        readEntries(written.array(), files.get(lastFile).length);
      } else {
        readAll();
        lastChannel = file;
      }
      files.put(lastFile, written.array());
    }
  }

  private void readAll() throws IOException {
    files.clear();
    List<Path> segments = segments();
    if (!segments.isEmpty()) {
      flushed.tailMap(firstIndex(segments.getFirst())).clear();
    }
    for (Path segment : segments) {
      lastFile = segment;
      files.put(segment, Files.readAllBytes(segment));
      LogRepair.entries(files.get(segment)).forEach(this::onFlushed);
    }
  }

  private void readEntries(byte[] bytes, int from) throws IOException {
    ByteArrayInputStream rest = new ByteArrayInputStream(bytes, from, bytes.length - from);
    while (rest.available() > 0) {
      onFlushed(LogEntryProto.parseDelimitedFrom(rest));
      // The checksum.
      rest.skipNBytes(Integer.BYTES);
    }
  }

  private void onFlushed(LogEntryProto entry) {
    flushed.put(entry.getIndex(), TermIndex.valueOf(entry));
    everFlushed.add(TermIndex.valueOf(entry));
  }

  private List<Path> segments() throws IOException {
    return DurableFiles.list(directory).stream()
        .filter(file -> String.valueOf(file.getFileName()).startsWith("log_"))
        .sorted(Comparator.comparingLong(LogDisk::firstIndex))
        .toList();
  }

  private static long firstIndex(Path segment) {
    return Long.parseLong(String.valueOf(segment.getFileName()).replaceAll("^\\D+|-.*", ""));
  }

  /** Whether a power cut at this moment would leave this entry. */
  synchronized boolean has(TermIndex entry) {
    return entry.equals(flushed.get(entry.getIndex()));
  }

  /** The same, or a later leader has cut it off. */
  synchronized boolean hasHad(TermIndex entry) {
    return everFlushed.contains(entry);
  }

  synchronized int truncations() {
    return truncations;
  }

  /** No flush succeeds any more, also not the one that is held. */
  synchronized void powerOff() {
    powered = false;
  }

  /** Puts back the files of the last flush. Returns whether that loses an entry. */
  synchronized boolean loseUnflushed() throws IOException {
    boolean loses = false;
    for (Path segment : segments()) {
      loses |= !LogRepair.entries(segment).stream().map(TermIndex::valueOf).allMatch(this::has);
      Files.delete(segment);
    }
    for (Map.Entry<Path, byte[]> file : files.entrySet()) {
      Files.write(file.getKey(), file.getValue());
    }
    return loses;
  }
}
