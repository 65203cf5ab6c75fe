package io.lockstep.csi.controller;

import static io.lockstep.csi.rpc.Refusals.refusal;

import io.grpc.Status;
import io.grpc.StatusException;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.function.Function;

/**
 * A part of a listing. Its token names the last key, so it stays good when entries come and go.
 * Immutable.
 *
 * @param nextToken empty on the last page
 */
record ListPage<T>(List<T> entries, String nextToken) {
  private static final String AFTER = "after:";

  /** With {@code entriesMax} 0, all that follow the token. */
  static <T> ListPage<T> of(List<T> all, Function<T, String> key, String token, int entriesMax)
      throws StatusException {
    if (entriesMax < 0) {
      throw refusal(Status.INVALID_ARGUMENT, "max_entries is %d, expected 0 or more", entriesMax);
    }
    if (!token.isEmpty() && !token.startsWith(AFTER)) {
      throw refusal(
          Status.ABORTED, "\"%s\" is no starting_token of this driver: begin without one", token);
    }
    NavigableMap<String, T> sorted = new TreeMap<>();
    all.forEach(each -> sorted.put(AFTER + key.apply(each), each));
    List<T> rest = List.copyOf(sorted.tailMap(token, /* inclusive= */ false).values());
    return entriesMax == 0 || rest.size() <= entriesMax
        ? new ListPage<>(rest, "")
        : new ListPage<>(rest.subList(0, entriesMax), AFTER + key.apply(rest.get(entriesMax - 1)));
  }
}
