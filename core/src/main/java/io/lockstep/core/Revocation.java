package io.lockstep.core;

import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * An entry in the list of refused certificates. Its text is {@code name}, or {@code
 * name<generation} if the name has enrolled again. No name has a {@code <}. Immutable.
 *
 * @param below the first generation of this name that is not refused, or {@link #ALL}
 */
public record Revocation(String name, int below) {
  public static final int ALL = Integer.MAX_VALUE;

  /** Text that has no generation is taken for a name. */
  public static Revocation of(String text) {
    return text.matches("[^<]+<[0-9]{1,9}")
        ? new Revocation(text.split("<")[0], Integer.parseInt(text.split("<")[1]))
        : new Revocation(text, ALL);
  }

  /** Returns the entries of {@code these} that refuse a certificate which {@code list} admits. */
  public static List<String> missing(Collection<String> these, Collection<String> list) {
    Set<String> all = new HashSet<>(list);
    return these.stream().filter(each -> !all.contains(each) && !of(each).isIn(all)).toList();
  }

  /** Whether the list refuses all that this entry does. */
  public boolean isIn(Set<String> list) {
    String former = name + "<";
    return list.contains(name)
        || list.stream().anyMatch(each -> each.startsWith(former) && of(each).below >= below);
  }

  public String text() {
    return below == ALL ? name : name + "<" + below;
  }
}
