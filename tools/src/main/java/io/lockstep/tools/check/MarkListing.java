package io.lockstep.tools.check;

import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.Consumer;

/**
 * Lists the objects with marks on the members of a replica set. Marks show what a post-op, a
 * settler or a heal still has to do. Confined to its caller.
 */
public final class MarkListing {
  private static final int PART_OBJECTS = 1_000;
  private static final Comparator<MarkedObject> ORDER =
      Comparator.comparingLong(MarkedObject::inode).thenComparing(MarkedObject::member);

  private final AdminConnection connection;
  private final SetConfigMessage config;
  private final List<String> unasked = new ArrayList<>();

  public MarkListing(AdminConnection connection, SetConfigMessage config) {
    this.connection = connection;
    this.config = config;
  }

  /**
   * Lists the marked objects of all members that answer, in bounded memory. Each part is ordered by
   * inode, then member. The segments of a large file are beside it only within a part.
   */
  public void listInParts(Consumer<List<MarkedObject>> onPart) throws Outcome {
    MarkMerge<MemberView> merge = new MarkMerge<>(failure -> unasked.add(failure.getMessage()));
    for (MemberMessage member : config.getMembersList()) {
      if (member.getAddress().isEmpty()) {
        unasked.add(MemberView.name(member) + " is away");
        continue;
      }
      MemberView view =
          new MemberView(member, config.getSet(), connection.peer(member.getAddress()));
      merge.add(view, lists(view));
    }
    List<MarkMerge.Marked<MemberView>> part = merge.next(PART_OBJECTS);
    while (!part.isEmpty()) {
      FileNames names =
          FileNames.of(connection, part.stream().map(each -> each.state().getInode()).toList());
      onPart.accept(
          part.stream()
              .map(each -> object(each.member(), each.state(), names))
              .sorted(ORDER)
              .toList());
      part = merge.next(PART_OBJECTS);
    }
  }

  /** The members that did not answer, each with the reason. */
  public List<String> unasked() {
    return List.copyOf(unasked);
  }

  /** One for each member of the set: an answer has pending marks about one member only. */
  private List<MarkMerge.Pages> lists(MemberView view) {
    return config.getMembersList().stream()
        .<MarkMerge.Pages>map(
            about -> cursor -> view.marks(config.getEpoch(), about.getId(), cursor))
        .toList();
  }

  private MarkedObject object(MemberView view, ObjectState state, FileNames names) {
    Token token = Convert.token(state.getDirtyToken());
    return new MarkedObject(
        config.getSet(),
        view.id(),
        view.name(),
        view.address(),
        names.fileOf(state.getInode()),
        names.of(state.getInode()).path(),
        state.getSize(),
        state.getDirty() ? token + " cycle " + state.getDirtyCycle() : null,
        state.getHalfRepaired(),
        state.getPendingList().stream().map(mark -> nameOf(mark.getMember())).toList());
  }

  private String nameOf(int member) {
    return config.getMembersList().stream()
        .filter(each -> each.getId() == member)
        .map(MemberView::name)
        .findFirst()
        .orElse("member " + member);
  }
}
