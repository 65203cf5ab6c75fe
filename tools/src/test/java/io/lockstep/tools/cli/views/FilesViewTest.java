package io.lockstep.tools.cli.views;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.fs.snapshots.SnapshotTree;
import io.lockstep.tools.cluster.FileNames;
import io.lockstep.wire.message.Activity;
import io.lockstep.wire.message.ListActivityReply;
import io.lockstep.wire.message.SessionRow;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import org.junit.jupiter.api.Test;

class FilesViewTest {
  private final ListActivityReply.Builder reply =
      ListActivityReply.newBuilder().putRows(1, Activity.getDefaultInstance());

  private FilesView view() {
    SessionRow mount =
        SessionRow.newBuilder()
            .setSession(1)
            .setVolume("web")
            .setHost("oak")
            .setMountPoint("/mnt")
            .build();
    return FilesView.of(
        reply.build(), List.of(mount), inode -> new FileNames.Name("", "/a\n\033[J"));
  }

  @Test
  void mountThatHasNotReportedIsNamed() {
    reply.getFilesBuilder().setStarting(true);
    assertThat(view()).isEqualTo(FilesView.STARTING);
    reply.getFilesBuilder().setStarting(false);
    assertThat(view().note()).contains("do not answer", "oak:/mnt");
    reply.getFilesBuilder().addReporting(1);
    assertThat(view().note()).isEmpty();
  }

  @Test
  void fileInASnapshotHasItsPresentPathOrItsNumber() {
    reply.getFilesBuilder().addBusiestBuilder().setInode(SnapshotTree.number(3, 7));
    reply.getFilesBuilder().addBusiestBuilder().setInode(SnapshotTree.number(3, 8));
    reply.getFilesBuilder().addBusiestBuilder().setInode(SnapshotTree.number(0, 7));
    FilesView view =
        FilesView.of(
            reply.build(),
            List.of(),
            inode -> new FileNames.Name("web", inode == 7 ? "/a" : FileNames.nameless(inode)));
    assertThat(view.busiest())
        .map(FilesView.FileLine::path)
        .containsExactly(
            "/a (in a snapshot)", "inode 8 (deleted, or only in a snapshot)", "/.snapshots");
  }

  @Test
  void namesStayTextAndEndedSessionsAreLeftOut() {
    reply
        .getFilesBuilder()
        .addBusiestBuilder()
        .setOperations(2.5)
        .setTurns(0.4)
        .addSessions(9)
        .addSessions(1);
    StringWriter text = new StringWriter();
    view().tables()[0].print(new PrintWriter(text));
    assertThat(text.toString().replaceAll(" +", " "))
        .endsWith("\nweb 3 0 B 0 B 0.4 /a\\x0a\\x1b[J oak:/mnt\n");
  }
}
