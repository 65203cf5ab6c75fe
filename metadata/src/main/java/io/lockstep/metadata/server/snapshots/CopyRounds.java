package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.message.FileCopy;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.stream.Collectors;

/**
 * Has the members make the copies that the steps of one revert or clone ask for, one round for each
 * step. Confined to the master agent.
 */
final class CopyRounds {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(500);
  private static final int AT_ONCE_MAX = 16;

  // Each try has a new object, so these tokens need only be older than all that lockd gives out.
  private static final Token COPYING = new Token(0, 1);
  private static final Token COPIED = new Token(0, 2);

  /**
   * The end of a round. Immutable.
   *
   * @param broken the copies that have failed
   * @param failure why the first of them is not worth another try; empty = all are
   */
  record Round(List<FileCopy> whole, List<FileCopy> broken, String failure) {}

  private final MasterContext ports;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final LongFunction<SetConfig> target;
  private final CopyTimeout patience = new CopyTimeout();

  /** The copies that the present round has started. */
  private final List<ObjectCopy> started = new ArrayList<>();

  /**
   * @param target by the set of a source, the set that gets its copy
   */
  CopyRounds(
      MasterContext ports,
      ReplicaSets board,
      MasterSettler settler,
      LongFunction<SetConfig> target) {
    this.ports = ports;
    this.board = board;
    this.settler = settler;
    this.target = target;
  }

  /**
   * Tries the copies once, the small ones first. If one has failed, others may be left for the next
   * round, and {@code then} is called after a pause.
   */
  void run(List<FileCopy> copies, Consumer<Round> then) {
    started.clear();
    Map<FileCopy, ErrorCode> results = new LinkedHashMap<>();
    Map<Long, List<FileCopy>> bySet =
        copies.stream()
            .collect(Collectors.groupingBy(FileCopy::getSet, TreeMap::new, Collectors.toList()));
    Set<Long> unanswered = new HashSet<>(bySet.keySet());
    bySet.forEach((set, ofSet) ->
        copySmall(
            set,
            ofSet,
            made -> {
              made.forEach(copy -> results.put(copy, ErrorCode.OK));
              unanswered.remove(set);
              if (unanswered.isEmpty()) {
                copyRest(copies, results, then);
              }
            }));
  }

  private void copySmall(long set, List<FileCopy> copies, Consumer<List<FileCopy>> then) {
    SetConfig origin = board.config(set);
    SetConfig config = target.apply(set);
    if (origin == null || !config.isWritable()) {
      then.accept(List.of());
      return;
    }
    new SmallCopies(ports, origin, config)
        .copy(copies, COPYING, made -> then.accept(isCurrent(origin) ? made : List.of()));
  }

  /** At another epoch, a heal may rewrite a source. Members do not check that to the end. */
  private boolean isCurrent(SetConfig origin) {
    return board.epoch(origin.set()) == origin.epoch();
  }

  /** Makes the copies without a result, some at a time, until one fails. */
  private void copyRest(
      List<FileCopy> copies, Map<FileCopy, ErrorCode> results, Consumer<Round> then) {
    List<FileCopy> next =
        copies.stream().filter(copy -> !results.containsKey(copy)).limit(AT_ONCE_MAX).toList();
    if (next.isEmpty() || !results.values().stream().allMatch(ErrorCode::isOk)) {
      Round round = judge(results);
      ports.after(round.broken().isEmpty() ? 0 : RETRY_NS, () -> then.accept(round));
      return;
    }
    int expected = results.size() + next.size();
    for (FileCopy copy : next) {
      copy(
          copy,
          code -> {
            results.put(copy, code);
            if (results.size() == expected) {
              copyRest(copies, results, then);
            }
          });
    }
  }

  private void copy(FileCopy copy, Consumer<ErrorCode> then) {
    SetConfig origin = board.config(copy.getSet());
    SetConfig config = target.apply(copy.getSet());
    if (origin == null || !config.isWritable()) {
      then.accept(ErrorCode.NOT_ENOUGH_REPLICAS);
      return;
    }
    ObjectCopy.Order order =
        new ObjectCopy.Order(
            origin, copy.getFrom(), copy.getTo(), copy.getSize(), COPYING, COPIED, copy.getLabel());
    BooleanSupplier valid = () -> isCurrent(origin);
    ObjectCopy next = new ObjectCopy(ports, settler, config, order, valid, then);
    started.add(next);
    next.start();
  }

  private Round judge(Map<FileCopy, ErrorCode> results) {
    if (results.containsValue(ErrorCode.OK)) {
      patience.onAdvanced();
    } else if (started.stream().anyMatch(ObjectCopy::hasProgressed)) {
      patience.onBroken(ports.nowNs());
    } else {
      patience.onStalled(ports.nowNs());
    }
    boolean tooLong = patience.isOver(ports.nowNs());
    List<FileCopy> whole = new ArrayList<>();
    List<FileCopy> broken = new ArrayList<>();
    String failure = "";
    for (Map.Entry<FileCopy, ErrorCode> result : results.entrySet()) {
      ErrorCode code = result.getValue();
      if (code.isOk()) {
        whole.add(result.getKey());
      } else if (tooLong || code == ErrorCode.NO_SPACE || code == ErrorCode.CORRUPT) {
        RareBranch.COPY_GIVEN_UP.reach();
        broken.addFirst(result.getKey());
        failure = describe(code);
      } else {
        RareBranch.COPY_REPEATED.reach();
        broken.add(result.getKey());
      }
    }
    return new Round(whole, broken, failure);
  }

  private static String describe(ErrorCode code) {
    return switch (code) {
      case NO_SPACE -> "a disk is full, so delete files or other snapshots";
      case CORRUPT -> "it is damaged on all replicas, so copy the other files out of .snapshots";
      default -> "the replicas keep failing (" + code + "), see lockstep heal status";
    };
  }
}
