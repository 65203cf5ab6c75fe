package io.lockstep.tools.process;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.core.Times;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.vfs.VfsOptions;
import io.lockstep.tools.UserError;
import io.lockstep.tools.config.MountSource;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.ListSnapshots;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.Walk;
import java.util.List;

/** Finds the directory that a {@link MountSource} names. Immutable. */
final class MountRoot {
  private MountRoot() {}

  /** Returns the root for {@link VfsOptions}. */
  static long find(MountSource source, MasterPort master, SessionReply opened)
      throws UserError, Outcome {
    if (source.snapshot().isEmpty() && opened.getMirror()) {
      if (!source.directory().isEmpty()) {
        throw UserError.failed(
            "volume \"%s\" is a mirror: mount all of it or a snapshot, or first run lockstep mirror promote %s",
            source.volume(), source.volume());
      }
      return VfsOptions.rootOfPairs(opened.getRoot());
    }
    if (source.snapshot().isEmpty()) {
      return source.directory().isEmpty()
          ? opened.getRoot()
          : walk(source, master, 0, opened.getRoot());
    }
    int slot = slot(source, master);
    return VfsOptions.rootInSnapshot(slot, walk(source, master, slot, opened.getRoot()));
  }

  private static int slot(MountSource source, MasterPort master) throws UserError, Outcome {
    Request list =
        Request.newBuilder().setListSnapshots(ListSnapshots.getDefaultInstance()).build();
    for (SnapshotRow row :
        master.ask(list, Times.DEFAULT.operationNs()).getListSnapshots().getSnapshotsList()) {
      if (row.getName().equals(source.snapshot()) && row.getState().equals("READY")) {
        return row.getSlot();
      }
    }
    throw UserError.failed(
        "no snapshot \"%s\" (lockstep snapshot list %s shows what there is)",
        source.snapshot(), source.volume());
  }

  private static long walk(MountSource source, MasterPort master, int slot, long root)
      throws UserError, Outcome {
    Walk.Builder walk = Walk.newBuilder().setInode(root);
    source.directory().forEach(name -> walk.addNames(ByteString.copyFromUtf8(name)));
    Reply reply =
        master.askAny(
            Request.newBuilder().setSnapshot(slot).setWalk(walk).build(),
            Times.DEFAULT.operationNs());
    List<Attributes> found = reply.getWalk().getFoundList();
    if (Replies.code(reply) == ErrorCode.NOT_FOUND
        || found.stream().anyMatch(each -> each.getType() != FileType.DIRECTORY)) {
      throw UserError.failed(
          "no directory \"%s\" in volume \"%s\"",
          String.join("/", source.directory()), source.volume());
    }
    Replies.orThrow(reply);
    return found.isEmpty() ? root : found.getLast().getInode();
  }
}
