package io.lockstep.tools.check;

import io.lockstep.core.Outcome;
import io.lockstep.core.Token;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.Convert;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.MemberMessage;
import io.lockstep.wire.message.ObjectState;
import io.lockstep.wire.message.SetConfigMessage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Lists the objects with marks on the members of a replica set. Marks show what a post-op, a
 * settler or a heal still has to do. Confined to its caller.
 */
public final class MarkListing {
  private final AdminConnection connection;
  private final SetConfigMessage config;
  private final List<String> unasked = new ArrayList<>();

  public MarkListing(AdminConnection connection, SetConfigMessage config) {
    this.connection = connection;
    this.config = config;
  }

  private record Marked(MemberView member, ObjectState state) {}

  /** The marked objects of all members that answer, ordered by inode, then member. */
  public List<MarkedObject> list() throws Outcome {
    List<Marked> found = new ArrayList<>();
    for (MemberMessage member : config.getMembersList()) {
      if (member.getAddress().isEmpty()) {
        unasked.add(MemberView.name(member) + " is away");
        continue;
      }
      MemberView view =
          new MemberView(member, config.getSet(), connection.peer(member.getAddress()));
      try {
        marked(view).values().forEach(state -> found.add(new Marked(view, state)));
      } catch (Outcome e) {
        unasked.add(e.getMessage());
      }
    }
    FileNames names =
        FileNames.of(connection, found.stream().map(each -> each.state().getInode()).toList());
    return found.stream()
        .map(each -> object(each.member(), each.state(), names))
        .sorted(Comparator.comparingLong(MarkedObject::inode).thenComparing(MarkedObject::member))
        .toList();
  }

  /** The members that did not answer, each with the reason. */
  public List<String> unasked() {
    return List.copyOf(unasked);
  }

  /** Asks once for each member of the set: an answer has pending marks about one member only. */
  private Map<Long, ObjectState> marked(MemberView view) throws Outcome {
    Map<Long, ObjectState> marked = new TreeMap<>();
    for (MemberMessage about : config.getMembersList()) {
      long cursor = 0;
      boolean end = false;
      while (!end) {
        ListMarksReply page = view.marks(config.getEpoch(), about.getId(), cursor);
        for (ObjectState state : page.getObjectsList()) {
          cursor = state.getInode();
          marked.put(cursor, state);
        }
        end = page.getEnd() || page.getObjectsCount() == 0;
      }
    }
    return marked;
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
