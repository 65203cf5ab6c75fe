package io.lockstep.simulation.run;

import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.Violation;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The violations of one run, and the story of the first. Confined to its run. */
public final class Findings {
  private static final int FRAMES_MAX = 12;
  private static final int STORY_MAX = 60;
  private static final int NOTE_WHO_INDEX = 11;

  private final Set<String> problems = new LinkedHashSet<>();

  /** What the first violation that names an object is about. */
  private @Nullable String object;

  public void add(Violation violation) {
    if (object == null) {
      object = violation.object();
    }
    add(violation.toString());
  }

  public void add(String problem) {
    problems.add(problem);
  }

  /** Notes the error that has ended the run. */
  public void add(Throwable error) {
    add(describe(error));
  }

  public boolean isEmpty() {
    return problems.isEmpty();
  }

  /** In the order in which they were found. */
  public List<String> problems() {
    return List.copyOf(problems);
  }

  private static String describe(Throwable error) {
    StringBuilder text = new StringBuilder(String.valueOf(error));
    Stream.of(error.getStackTrace())
        .limit(FRAMES_MAX)
        .forEach(frame -> text.append("\n    at ").append(frame));
    return error.getCause() == null
        ? text.toString()
        : text + "\n  by " + describe(error.getCause());
  }

  /**
   * Lists what applications did to the object of the first violation, then the last events that may
   * matter: those of its file, and the faults.
   */
  public List<String> story(History history, Collection<String> notes) {
    List<String> story = new ArrayList<>();
    List<String> about = object == null ? List.of() : history.story(object);
    if (!about.isEmpty()) {
      story.add("what happened to " + object + ":");
      story.addAll(last(about));
    }
    story.add("the last events" + (object == null ? ":" : " about it, and what went wrong:"));
    story.addAll(last(notes.stream().filter(this::mayMatter).toList()));
    return story;
  }

  private static List<String> last(List<String> lines) {
    return lines.subList(Math.max(0, lines.size() - STORY_MAX), lines.size());
  }

  /** The note of an application, whose name contains a dot, matters only if it names the object. */
  private boolean mayMatter(String note) {
    String who = note.substring(NOTE_WHO_INDEX).split(" ", 2)[0];
    return object == null || !who.contains(".") || note.contains(object.split(" ", 2)[0]);
  }
}
