package io.lockstep.tools.check;

import io.lockstep.core.Outcome;
import io.lockstep.wire.message.ListMarksReply;
import io.lockstep.wire.message.ObjectState;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;

/**
 * Merges the lists of marks of several members by inode. It holds one page of each list, however
 * long they are. Confined to its caller.
 *
 * @param <M> names a member
 */
final class MarkMerge<M> {
  /** One list of a member, in order of inode. */
  interface Pages {
    ListMarksReply after(long cursor) throws Outcome;
  }

  record Marked<M>(M member, ObjectState state) {}

  private static final class Reader {
    final Pages pages;
    final ArrayDeque<ObjectState> page = new ArrayDeque<>();
    long cursor;
    boolean end;

    Reader(Pages pages) {
      this.pages = pages;
    }

    void maybeFill() throws Outcome {
      if (page.isEmpty() && !end) {
        ListMarksReply reply = pages.after(cursor);
        page.addAll(reply.getObjectsList());
        end = reply.getEnd() || page.isEmpty();
        cursor = end ? cursor : page.getLast().getInode();
      }
    }
  }

  private record Source<M>(M member, List<Reader> readers) {}

  private final List<Source<M>> sources = new ArrayList<>();
  private final Consumer<Outcome> onFailure;

  /**
   * @param onFailure is called once for a member that fails; the rest of its lists is left out
   */
  MarkMerge(Consumer<Outcome> onFailure) {
    this.onFailure = onFailure;
  }

  void add(M member, List<Pages> lists) {
    sources.add(new Source<>(member, lists.stream().map(Reader::new).toList()));
  }

  /** The next objects, about so many, each once for each member that lists it. Empty at the end. */
  List<Marked<M>> next(int count) {
    List<Marked<M>> found = new ArrayList<>();
    while (found.size() < count) {
      sources.removeIf(source -> !tryFill(source));
      if (sources.isEmpty()) {
        break;
      }
      long inode = Long.MAX_VALUE;
      for (Source<M> source : sources) {
        for (Reader reader : source.readers) {
          inode = reader.page.isEmpty() ? inode : Math.min(inode, reader.page.element().getInode());
        }
      }
      for (Source<M> source : sources) {
        take(source, inode, found);
      }
    }
    return found;
  }

  /** Returns false if the member has nothing more to give. */
  private boolean tryFill(Source<M> source) {
    try {
      for (Reader reader : source.readers) {
        reader.maybeFill();
      }
    } catch (Outcome e) {
      onFailure.accept(e);
      return false;
    }
    return source.readers.stream().anyMatch(reader -> !reader.page.isEmpty());
  }

  private void take(Source<M> source, long inode, List<Marked<M>> found) {
    ObjectState state = null;
    for (Reader reader : source.readers) {
      if (!reader.page.isEmpty() && reader.page.element().getInode() == inode) {
        state = reader.page.remove();
      }
    }
    if (state != null) {
      found.add(new Marked<>(source.member, state));
    }
  }
}
