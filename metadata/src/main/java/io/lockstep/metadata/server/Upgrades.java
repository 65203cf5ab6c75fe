package io.lockstep.metadata.server;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Levels;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.PeerDirectory;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.ListMastersReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the feature level (P19). The log knows the storage daemons and mounts, but not what the
 * masters run: the leader asks each of them, and one that does not answer prevents the raise.
 *
 * <p>The entry is proposed only if it is expected to succeed. Older masters cannot read it even if
 * it fails, so it ends the way back to them.
 *
 * <p>Confined to the master agent.
 */
final class Upgrades {
  private static final Logger LOG = LoggerFactory.getLogger(Upgrades.class);

  private final MasterContext context;
  private final Supplier<Map<String, String>> otherMasters;
  private final PeerDirectory peers;
  private final Build own;

  Upgrades(
      MasterContext context,
      Supplier<Map<String, String>> otherMasters,
      PeerDirectory peers,
      Build own) {
    this.context = context;
    this.otherMasters = otherMasters;
    this.peers = peers;
    this.own = own;
  }

  void raise(int level, Consumer<Reply> then) {
    if (level <= context.level()) {
      then.accept(Replies.OK);
      return;
    }
    RaiseLevel raise = RaiseLevel.newBuilder().setLevel(level).build();
    askMasters(answers -> decide(raise, answers, then));
  }

  /** Raises to the highest level. Only a master that answers with an older version prevents it. */
  void migrate(Consumer<Reply> then) {
    askMasters(answers -> decide(Levels.forced(FeatureLevel.HIGHEST), answers, then));
  }

  private void askMasters(Consumer<Map<String, Reply>> then) {
    Map<String, String> asked = otherMasters.get();
    Map<String, Reply> answers = new TreeMap<>();
    if (asked.isEmpty()) {
      then.accept(answers);
    }
    asked.forEach((name, address) ->
        ask(
            address,
            reply -> {
              answers.put(name, reply);
              if (answers.size() == asked.size()) {
                then.accept(answers);
              }
            }));
  }

  private void ask(String address, Consumer<Reply> then) {
    if (address.isEmpty()) {
      then.accept(Replies.failure(ErrorCode.DISCONNECTED, "its address is not known"));
      return;
    }
    OtherMasters.ask(peers, address, context, then);
  }

  private void decide(RaiseLevel raise, Map<String, Reply> answers, Consumer<Reply> then) {
    int level = raise.getLevel();
    List<String> others =
        raise.getForced()
            ? List.of()
            : context.catalogue(all -> Levels.PRODUCTION.behind(all, level));
    if (others == null) {
      then.accept(Replies.failure(ErrorCode.CLOSING, "this master is stopping"));
      return;
    }
    List<String> behind = new ArrayList<>();
    Levels.behind("the leading master", own.text(), level).ifPresent(behind::add);
    // A master may have joined since the others were asked.
    for (String name : otherMasters.get().keySet()) {
      ListMastersReply said =
          answers.getOrDefault(name, Reply.getDefaultInstance()).getListMasters();
      String master = name.startsWith("master") ? name : "master " + name;
      if (said.getSelf().equals(name)) {
        Levels.behind(master, said.getVersion(), level).ifPresent(behind::add);
      } else if (!raise.getForced()) {
        behind.add(master + " does not answer");
      }
    }
    behind.addAll(others);
    if (!behind.isEmpty()) {
      then.accept(Levels.blocked(level, behind));
      return;
    }
    LOG.info("raising the feature level to {}", level);
    context.log(LogOperation.newBuilder().setRaiseLevel(raise), then);
  }
}
