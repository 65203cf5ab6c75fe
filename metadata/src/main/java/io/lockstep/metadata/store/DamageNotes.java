package io.lockstep.metadata.store;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.lockstep.core.DurableFiles;
import io.lockstep.core.Shell;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * The files by which a master tells its next start what to mend: {@code damage-log} and {@code
 * damage-state}. The last one that was dealt with becomes {@code damage-mended}. Only their names
 * decide anything; their text is for people. Immutable.
 *
 * @param data the master's directory
 */
public record DamageNotes(Path data) {
  static final String PREFIX = "damage-";
  private static final int TEXT_MAX = 500;
  private static final long RELAPSE_MS = 60_000;
  private static final long PAUSE_MAX_S = 600;

  public void add(MasterDamage damage) throws IOException {
    String text = damage.getMessage();
    DurableFiles.replace(
        file(damage.part()), text.substring(0, Math.min(TEXT_MAX, text.length())).getBytes(UTF_8));
  }

  /** The part to mend next. */
  public Optional<MasterDamage.Part> pending() {
    return Stream.of(MasterDamage.Part.values())
        .filter(part -> Files.exists(file(part)))
        .findFirst();
  }

  public String text(MasterDamage.Part part) {
    return text(file(part));
  }

  private String text(Path file) {
    try {
      return Shell.oneLine(new String(Files.readAllBytes(file), UTF_8));
    } catch (IOException _) {
      return "a file in " + data + " is damaged";
    }
  }

  /** Removes a note without a trace, because there is nothing to mend. */
  public void drop(MasterDamage.Part part) throws IOException {
    Files.deleteIfExists(file(part));
  }

  public void onMended(MasterDamage.Part part) throws IOException {
    DurableFiles.move(file(part), mended());
  }

  /** Keeps a copy of the last file of the log whose end was cut off. */
  public void keepTorn(Path file) throws IOException {
    DurableFiles.replace(data.resolve(PREFIX + "torn"), Files.readAllBytes(file));
  }

  /**
   * How long a repair waits, so that a disk that spoils each copy does not keep all masters busy.
   */
  public long pauseMs(long nowMs) {
    File tried = data.resolve(PREFIX + "tried").toFile();
    return nowMs - tried.lastModified() > RELAPSE_MS
        ? 0
        : TimeUnit.SECONDS.toMillis(tried.length());
  }

  /**
   * A repair has ended that began with this pause. The size of the file is the next one, in
   * seconds.
   */
  public void onTried(long pauseMs) throws IOException {
    long nextS = Math.min(PAUSE_MAX_S, 2 * TimeUnit.MILLISECONDS.toSeconds(pauseMs) + 2);
    Files.write(data.resolve(PREFIX + "tried"), new byte[(int) nextS]);
  }

  /** For damage that has needed no note. */
  void onMended(String text) throws IOException {
    DurableFiles.replace(mended(), text.getBytes(UTF_8));
  }

  /** When the damage that was mended last was found, since 1970; 0 = there was none. */
  public long mendedMs() {
    return mended().toFile().lastModified();
  }

  /** Whether a repair has made this master leave the others, and it has not joined them again. */
  public boolean isRejoining() {
    return mendedMs() != 0
        && Stream.of("joining", "copying").map(data::resolve).anyMatch(Files::exists);
  }

  public String mendedText() {
    return text(mended());
  }

  private Path mended() {
    return data.resolve(PREFIX + "mended");
  }

  private Path file(MasterDamage.Part part) {
    return data.resolve(PREFIX + part.name().toLowerCase(Locale.ROOT));
  }
}
