package io.lockstep.repro;

import com.google.protobuf.ByteString;
import io.lockstep.core.Limits;
import io.lockstep.core.Outcome;
import io.lockstep.wire.Calls;
import io.lockstep.wire.Peer;
import io.lockstep.wire.Replies;
import io.lockstep.wire.master.MasterClient;
import io.lockstep.wire.message.CreateInode;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.ReadDirectory;
import io.lockstep.wire.message.ReadDirectoryReply;
import io.lockstep.wire.message.RenameEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SetXattr;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * A directory whose names all change while a master is away. Its symbolic links have long targets,
 * so that the copy of the master's state takes a while. Confined to its caller.
 */
final class ScratchNames {
  static final int COUNT = 1000;

  /** More requests at once would keep a slow master from the renewals of this session. */
  private static final int UNDER_WAY_MAX = 50;

  private static final ByteString TARGET = ByteString.copyFromUtf8("x".repeat(4000));

  private final MasterClient master;
  private final long directory;

  ScratchNames(MasterClient master) throws Outcome {
    this.master = master;
    OpenSession session =
        OpenSession.newBuilder()
            .setVolume(ScratchDirectory.VOLUME)
            .setMountPoint("(reproduction)")
            .build();
    long root = master.openSession(session, ScratchDirectory.ASK_NS).getRoot();
    CreateInode create =
        CreateInode.newBuilder()
            .setParent(root)
            .setName(ByteString.copyFromUtf8("names"))
            .setType(FileType.DIRECTORY)
            .setMode(0755)
            .build();
    Request request = Request.newBuilder().setCreateInode(create).build();
    this.directory =
        master.ask(request, ScratchDirectory.ASK_NS).getCreateInode().getAttributes().getInode();
  }

  private static ByteString name(String kind, int number) {
    return ByteString.copyFromUtf8(kind + "-" + number);
  }

  void create() throws Outcome {
    List<Request> requests = new ArrayList<>();
    for (int i = 0; i < COUNT; i++) {
      CreateInode create =
          CreateInode.newBuilder()
              .setParent(directory)
              .setName(name("old", i))
              .setType(FileType.SYMLINK)
              .setMode(0777)
              .setSymlinkTarget(TARGET)
              .build();
      requests.add(Request.newBuilder().setCreateInode(create).build());
    }
    askAll(requests);
  }

  void rename() throws Outcome {
    List<Request> requests = new ArrayList<>();
    for (int i = 0; i < COUNT; i++) {
      RenameEntry rename =
          RenameEntry.newBuilder()
              .setParent(directory)
              .setName(name("old", i))
              .setNewParent(directory)
              .setNewName(name("new", i))
              .build();
      requests.add(Request.newBuilder().setRenameEntry(rename).build());
    }
    askAll(requests);
  }

  private void askAll(List<Request> requests) throws Outcome {
    List<CompletableFuture<Reply>> replies = new ArrayList<>();
    for (Request request : requests) {
      if (replies.size() >= UNDER_WAY_MAX) {
        Replies.orThrow(replies.get(replies.size() - UNDER_WAY_MAX).join());
      }
      replies.add(Calls.async(master, request, ScratchDirectory.READY_NS));
    }
    for (CompletableFuture<Reply> reply : replies) {
      Replies.orThrow(reply.join());
    }
  }

  /** Makes the log longer by one large entry, and changes no name. */
  void lengthenLog() throws Outcome {
    SetXattr set =
        SetXattr.newBuilder()
            .setInode(directory)
            .setName(ByteString.copyFromUtf8("user.filler"))
            .setValue(ByteString.copyFrom(new byte[Limits.XATTR_VALUE_BYTES_MAX]))
            .build();
    master.ask(Request.newBuilder().setSetXattr(set).build(), ScratchDirectory.ASK_NS);
  }

  /** Lists the whole directory, on any master. */
  Request listing() {
    return Request.newBuilder()
        .setStaleOk(true)
        .setReadDirectory(ReadDirectory.newBuilder().setInode(directory).setEntriesMax(2 * COUNT))
        .build();
  }

  /** The directory as {@code peer} has it. */
  ReadDirectoryReply list(Peer peer) throws Outcome {
    return Calls.await(peer, listing(), ScratchDirectory.ASK_NS).getReadDirectory();
  }
}
