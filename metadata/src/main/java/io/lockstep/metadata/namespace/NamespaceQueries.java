package io.lockstep.metadata.namespace;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Limits;
import io.lockstep.metadata.kv.Keys;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.FindPaths;
import io.lockstep.wire.message.FindPathsReply;
import io.lockstep.wire.message.GetAttributes;
import io.lockstep.wire.message.ListSetInodes;
import io.lockstep.wire.message.ListSetInodesReply;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.ReadLink;
import io.lockstep.wire.message.ReadLinkReply;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Walk;
import io.lockstep.wire.message.WalkReply;
import io.lockstep.wire.posix.EntryNames;
import io.lockstep.wire.posix.Layouts;
import io.lockstep.wire.posix.Positions;

/** Executes lookups and listings. Confined to one query. */
final class NamespaceQueries {
  /** The limit for the size of a page, so that its Reply fits into a frame. */
  private static final int PAGE_BYTES_MAX = Limits.HEADER_BYTES_MAX / 2;

  private static final int PAGE_ENTRIES_MAX = 8192;
  private static final int PAGE_ENTRIES_DEFAULT = 1024;

  /** An upper bound for an entry or row without its name or path. */
  private static final int ENTRY_BYTES = 48;

  private final KvReader state;
  private final Rows rows;

  NamespaceQueries(KvReader state) {
    this.state = state;
    this.rows = new Rows(state);
  }

  Reply getAttributes(GetAttributes asked) {
    Inode inode = rows.inode(asked.getInode());
    return inode == null || inode.isSegment()
        ? CommonReplies.refused(ErrorCode.NOT_FOUND)
        : CommonReplies.attributes(shown(inode));
  }

  private Attributes shown(Inode inode) {
    return state instanceof SnapshotView ? inode.attributes() : rows.shown(inode);
  }

  Reply readLink(ReadLink asked) {
    Inode inode = rows.inode(asked.getInode());
    if (inode == null) {
      return CommonReplies.refused(ErrorCode.NOT_FOUND);
    }
    if (inode.type() != FileType.SYMLINK) {
      return CommonReplies.refused(ErrorCode.INVALID_ARGUMENT, "not a symbolic link");
    }
    return Reply.newBuilder()
        .setReadLink(ReadLinkReply.newBuilder().setTarget(inode.symlinkTarget()))
        .build();
  }

  Reply walk(Walk asked) {
    if (asked.getNamesCount() > Limits.WALK_NAMES_MAX) {
      return CommonReplies.refused(
          ErrorCode.NAME_TOO_LONG, asked.getNamesCount() + " names in a walk");
    }
    WalkReply.Builder found = WalkReply.newBuilder();
    ErrorCode code = ErrorCode.OK;
    Inode here = rows.inode(asked.getInode());
    if (here == null) {
      code = ErrorCode.NOT_FOUND;
    }
    for (int i = 0; i < asked.getNamesCount() && code.isOk(); i++) {
      ByteString name = asked.getNames(i);
      code = checkStep(here, name);
      if (code.isOk()) {
        here = step(here, name);
        code = here == null ? ErrorCode.NOT_FOUND : ErrorCode.OK;
      }
      if (code.isOk()) {
        found.addFound(shown(here));
      }
    }
    Reply reply = Reply.newBuilder().setCode(code.number()).setWalk(found).build();
    return reply.getSerializedSize() <= PAGE_BYTES_MAX
        ? reply
        : CommonReplies.refused(
            ErrorCode.NAME_TOO_LONG, "the attributes on this path fit into no answer");
  }

  private static ErrorCode checkStep(Inode directory, ByteString name) {
    ErrorCode code = CommonReplies.directory(directory);
    return code.isOk() ? EntryNames.check(name) : code;
  }

  /** The inode that {@code name} leads to, or null. */
  private Inode step(Inode directory, ByteString name) {
    if (name.equals(EntryNames.SELF)) {
      return directory;
    }
    if (name.equals(EntryNames.PARENT)) {
      return directory.isDead() ? null : rows.inode(rows.parent(directory.id()));
    }
    Dentry dentry = rows.dentry(directory.id(), name);
    return dentry == null ? null : rows.inode(dentry.inode());
  }

  Reply readDirectory(ReadDirectory asked) {
    Inode directory = rows.inode(asked.getInode());
    ErrorCode code = CommonReplies.directory(directory);
    if (code.isOk() && directory.isDead()) {
      code = ErrorCode.NOT_FOUND;
    }
    if (!code.isOk()) {
      return CommonReplies.refused(code);
    }
    long cursor = asked.getCursor();
    Page page = new Page(asked.getEntriesMax());
    ReadDirectoryReply.Builder reply = ReadDirectoryReply.newBuilder();
    if (cursor >= 0 && cursor < Positions.END) {
      state.scan(
          KeyLayout.position(directory.id(), cursor + 1),
          Keys.endOf(KeyLayout.positions(directory.id())),
          (key, value) -> {
            DirectoryEntry entry = entry(key, value, asked.getWithAttributes());
            boolean fits = page.take(entry.getSerializedSize() + ENTRY_BYTES);
            if (fits) {
              reply.addEntries(entry);
            }
            return fits;
          });
    }
    reply.setEnd(!page.isFull()).setParent(rows.parent(directory.id()));
    return Reply.newBuilder().setReadDirectory(reply).build();
  }

  private DirectoryEntry entry(byte[] key, byte[] value, boolean withAttributes) {
    Dentry dentry = Dentry.ofPosition(key, value);
    DirectoryEntry.Builder entry =
        DirectoryEntry.newBuilder()
            .setName(dentry.name())
            .setInode(dentry.inode())
            .setType(dentry.type())
            .setCursor(dentry.position());
    if (withAttributes) {
      Inode inode = rows.inode(dentry.inode());
      entry
          .setAttributes(shown(inode))
          .setLacksXattrs(state instanceof SnapshotView && inode.xattrBytes() == 0);
    }
    return entry.build();
  }

  Reply listSetInodes(ListSetInodes asked) {
    Page page = new Page(asked.getEntriesMax());
    ShownPaths paths = new ShownPaths(rows);
    ListSetInodesReply.Builder reply = ListSetInodesReply.newBuilder();
    byte[] after = Keys.after(KeyLayout.setIndex(asked.getSet(), asked.getCursor()));
    byte[] end = Keys.endOf(KeyLayout.setIndexes(asked.getSet()));
    state.scan(
        after,
        end,
        (key, _) -> {
          Inode inode = rows.inode(Keys.number(key, Keys.SECOND_ID));
          ByteString path = paths.of(inode);
          boolean fits =
              page.take(ENTRY_BYTES + inode.attributes().getSerializedSize() + path.size());
          if (fits) {
            reply.addRows(
                ListSetInodesReply.Row.newBuilder()
                    .setAttributes(Layouts.ofObject(inode.attributes()))
                    .setPath(path)
                    .setFile(rows.fileOf(inode).id())
                    .setOffset(offsetInFile(inode)));
          }
          return fits;
        });
    reply.setEnd(!page.isFull());
    return Reply.newBuilder().setListSetInodes(reply).build();
  }

  private long offsetInFile(Inode inode) {
    Rows.Link link = inode.isSegment() ? rows.firstLink(inode.id()) : null;
    return link == null ? 0 : SegmentRows.offset(link.name());
  }

  Reply findPaths(FindPaths asked) {
    Page page = new Page(0);
    ShownPaths paths = new ShownPaths(rows);
    FindPathsReply.Builder reply = FindPathsReply.newBuilder();
    for (long id : asked.getInodesList()) {
      Inode inode = rows.inode(id);
      FindPathsReply.Row row =
          inode == null
              ? FindPathsReply.Row.getDefaultInstance()
              : FindPathsReply.Row.newBuilder()
                  .setVolume(inode.volume())
                  .setPath(paths.of(inode))
                  .setFile(rows.fileOf(inode).id())
                  .setOffset(offsetInFile(inode))
                  .build();
      if (!page.take(ENTRY_BYTES + row.getPath().size())) {
        break;
      }
      reply.addRows(row);
    }
    return Reply.newBuilder().setFindPaths(reply).build();
  }

  /** Limits a page by entries and bytes. The first entry always fits. Confined to one listing. */
  private static final class Page {
    private final int entriesMax;
    private int entries;
    private int bytes;
    private boolean full;

    Page(int entriesAsked) {
      // An uint32 above 2^31 is negative here: as many as possible.
      int asked = entriesAsked == 0 ? PAGE_ENTRIES_DEFAULT : entriesAsked;
      entriesMax = asked < 0 ? PAGE_ENTRIES_MAX : Math.min(asked, PAGE_ENTRIES_MAX);
    }

    /** Returns false if the page is full, so that this entry belongs to the next one. */
    boolean take(int entryBytes) {
      full = entries == entriesMax || (entries > 0 && bytes + entryBytes > PAGE_BYTES_MAX);
      if (!full) {
        entries++;
        bytes += entryBytes;
      }
      return !full;
    }

    boolean isFull() {
      return full;
    }
  }
}
