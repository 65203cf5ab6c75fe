package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.namespace.CopyBudget;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CopyObjects;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SyncObjectsReply;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Has each member copy small objects from itself, all in one call (P16). That is only a shortcut:
 * it reports no member and looks for no other source. The caller gives the copies that are left to
 * {@link ObjectCopy}, which replaces whatever this call has made of them, or is still making.
 *
 * <p>Nobody may write a source or its copy meanwhile.
 *
 * <p>Confined to the master agent.
 */
final class SmallCopies {
  /** The call gets this part of a usual call's time, so that a hung member is soon reported. */
  private static final int PARTS_OF_CALL = 4;

  /** It gets one more part for so many copies. */
  private static final int COPIES_PER_PART = 16;

  private final MasterContext ports;
  private final @Nullable SetConfig origin;
  private final @Nullable SetConfig config;

  /**
   * @param origin the set of the sources; null = it is gone
   * @param config the set of the copies; null = it is gone
   */
  SmallCopies(MasterContext ports, @Nullable SetConfig origin, @Nullable SetConfig config) {
    this.ports = ports;
    this.origin = origin;
    this.config = config;
  }

  /**
   * @param token not newer than the one with which {@link ObjectCopy} would begin
   * @param then gets the copies that are whole and durable on all members, perhaps at once
   */
  void copy(List<FileCopy> copies, Token token, Consumer<List<FileCopy>> then) {
    List<FileCopy> small = copies.stream().filter(CopyBudget::isSmall).toList();
    if (small.isEmpty() || origin == null || config == null || !isPossible(origin, config)) {
      then.accept(List.of());
      return;
    }
    CopyObjects.Builder call =
        CopyObjects.newBuilder()
            .setSet(config.set())
            .setEpoch(config.epoch())
            .setFromSet(origin.set())
            .setFromEpoch(origin.epoch())
            .setToken(Convert.message(token));
    for (FileCopy copy : small) {
      call.addItemsBuilder()
          .setFrom(copy.getFrom())
          .setTo(copy.getTo())
          .setSize((int) copy.getSize());
    }
    Request request = Request.newBuilder().setCopyObjects(call).build();
    ports.askAll(
        config.writers(),
        _ -> request,
        (1 + small.size() / COPIES_PER_PART) * ports.times().memberCallNs() / PARTS_OF_CALL,
        replies -> then.accept(madeByAll(small, replies.values())));
  }

  /** A member that heals in either set has no sources of its own. */
  private static boolean isPossible(SetConfig from, SetConfig to) {
    return from.open()
        && !to.readers().isEmpty()
        && to.writers().stream()
            .allMatch(member -> isInStep(member) && isInStep(from.memberOn(member.daemon())));
  }

  private static boolean isInStep(@Nullable Member member) {
    return member != null && member.mode() == MemberMode.RW;
  }

  private static List<FileCopy> madeByAll(List<FileCopy> copies, Collection<Reply> replies) {
    Set<Long> failed = new HashSet<>();
    for (Reply reply : replies) {
      if (!Replies.isOk(reply) || !reply.hasSyncObjects()) {
        copies.forEach(copy -> failed.add(copy.getTo()));
      }
      for (SyncObjectsReply.Failure failure : reply.getSyncObjects().getFailuresList()) {
        failed.add(failure.getInode());
      }
    }
    List<FileCopy> made = copies.stream().filter(copy -> !failed.contains(copy.getTo())).toList();
    if (made.size() < copies.size()) {
      RareBranch.SMALL_COPY_LEFT.reach();
    }
    if (!made.isEmpty()) {
      (made.size() == 1 ? RareBranch.SMALL_COPY_MADE : RareBranch.SMALL_COPIES_MADE).reach();
    }
    return made;
  }
}
