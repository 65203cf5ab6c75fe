package io.lockstep.metadata.server;

import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.metadata.catalogue.Levels;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.ClusterStatusReply;
import io.lockstep.wire.message.RaiseLevel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.function.Consumer;

/**
 * What a leader has in place of a {@link Leadership} while its state is below {@link
 * FeatureLevel#OLDEST_SERVED} (P19). It refuses all requests and logs nothing, so that the former
 * version can take over again. Only {@code cluster upgrade} makes it log one entry, the raise.
 *
 * <p>The sessions of the former version outlive that entry. Nobody renews them, so the next {@link
 * Leadership} ends them, and settles their files, as after the death of any mount (P5).
 *
 * <p>Any thread may pass requests; the rest is confined to the master agent.
 */
final class Migration {
  private static final Reply ENDED =
      Replies.failure(ErrorCode.NOT_LEADER, "this master does not await a migration any more");

  private final ProcessScopedParts lasting;
  private final MasterContext context;
  private final Upgrades upgrades;
  private final int level;
  private final Runnable onMigrated;

  /**
   * @param level of the state
   * @param onMigrated runs on the master agent, before the command gets its answer
   */
  Migration(ProcessScopedParts lasting, int level, Runnable onMigrated) {
    this.lasting = lasting;
    this.context = lasting.context().forLead(_ -> null);
    this.upgrades =
        new Upgrades(
            context,
            lasting.log()::otherMasters,
            lasting.peers(),
            Build.current(lasting.options().version()));
    this.level = level;
    this.onMigrated = onMigrated;
  }

  void onRequest(Request request, Responder responder) {
    if (!request.hasRaiseLevel() || waits(responder.peer())) {
      responder.reply(refusal(responder.peer()));
      return;
    }
    Consumer<Reply> then =
        reply -> {
          if (Replies.isOk(reply)) {
            onMigrated.run();
          }
          responder.reply(reply);
        };
    lasting
        .context()
        .enter(() -> context.serve(then, ENDED, done -> migrate(request.getRaiseLevel(), done)));
  }

  private void migrate(RaiseLevel asked, Consumer<Reply> then) {
    Reply checked = asked.getForced() ? Replies.OK : context.catalogue(Levels::checkUnmounted);
    if (checked == null) {
      then.accept(ENDED);
    } else if (Replies.isOk(checked)) {
      upgrades.migrate(then);
    } else {
      then.accept(checked);
    }
  }

  /** Names the two ways. It has the level where a status has it, for {@code cluster upgrade}. */
  Reply refusal(PeerIdentity peer) {
    ErrorCode code = waits(peer) ? ErrorCode.NOT_LEADER : ErrorCode.WRONG_VERSION;
    return Replies.failure(code, FeatureLevel.tooLow("the cluster", level)).toBuilder()
        .setClusterStatus(ClusterStatusReply.newBuilder().setLevel(level))
        .build();
  }

  /**
   * Whether the peer must go on asking. An older mount keeps its unsent work for a leader of its
   * own version, and a storage daemon would end if it were refused for good.
   */
  private static boolean waits(PeerIdentity peer) {
    return peer.level() < FeatureLevel.HIGHEST || peer.role() == Role.STORAGE;
  }

  /** Callers that wait get NOT_LEADER, and ask again. */
  void close() {
    context.close();
  }
}
