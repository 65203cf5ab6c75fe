package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.AdvanceMirror;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.DirectoryEntry;
import io.lockstep.wire.message.ListMirrors;
import io.lockstep.wire.message.MirrorRecord;
import io.lockstep.wire.message.MirrorRow;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.Pair;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionKind;
import io.lockstep.wire.message.SnapshotRow;
import io.lockstep.wire.message.VolumeRow;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Plays the commands and the service of a mirror against one master on virtual time. The volume
 * {@code copy} follows {@code photos}. Confined to one test.
 */
abstract class MirrorRig {
  static final ByteString KEY = ByteString.copyFromUtf8("a secret key");
  static final Holder SERVER = new Holder("server", Grant.ALL);

  VirtualMaster master;
  final VolumeRow photos;
  final VolumeRow copy;

  /** The certificate of the mirror, at the source. */
  Holder siteB;

  private long ids = 1000;

  MirrorRig() {
    try {
      master = VirtualMaster.withHistory(3);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    master.daemons.forEach(daemon -> daemon.freeBytes = 500);
    pass(1);
    photos = master.createVolume("photos", 3);
    copy = master.createVolume("copy", 3);
    siteB =
        new Holder(
            "site-b",
            List.of(new Grant(Role.CLIENT, Long.toString(photos.getVolume()), true, true)));
  }

  final void pass(long seconds) {
    master.agent.pass(TimeUnit.SECONDS.toNanos(seconds));
  }

  final void jump(Duration time) {
    master.jumpNs += time.toNanos();
  }

  /** Through the gates of a master's process. */
  final CompletableFuture<Reply> send(Holder from, Request.Builder request) {
    PeerIdentity peer =
        new PeerIdentity(
            Role.CLIENT, from, "test", 0, 0, null, 0, push -> true, FeatureLevel.HIGHEST);
    return MasterRig.send(master.server.confining(master.server), request.build(), peer);
  }

  final Reply call(Holder from, Request.Builder request) {
    return master.result(send(from, request));
  }

  static Reply ok(Reply reply) {
    return expect(ErrorCode.OK, "", reply);
  }

  static Reply expect(ErrorCode code, String words, Reply reply) {
    assertThat(Replies.code(reply)).as(reply.getMessage()).isEqualTo(code);
    assertThat(reply.getMessage()).contains(words);
    return reply;
  }

  // ---- commands

  final Reply change(String volume, Consumer<ChangeMirror.Builder> what) {
    ChangeMirror.Builder change = ChangeMirror.newBuilder().setVolume(volume).setRequestId(++ids);
    what.accept(change);
    return master.call(Request.newBuilder().setChangeMirror(change).build());
  }

  final Reply follow(String volume, Long... sourcePairs) {
    return change(
        volume,
        change -> {
          ChangeMirror.Follow.Builder follow = change.getFollowBuilder();
          follow.getSettingsBuilder().setSourceCluster(77).setSourceVolume(5).setEverySeconds(300);
          follow.addAllSourcePairs(List.of(sourcePairs)).getCredentialsBuilder().setKey(KEY);
        });
  }

  final Reply promote(String volume, boolean force, long atMs) {
    return change(volume, change -> change.getPromoteBuilder().setForce(force).setAtMs(atMs));
  }

  final Reply demote(String volume) {
    return change(volume, ChangeMirror.Builder::getDemoteBuilder);
  }

  final List<MirrorRow> rows() {
    return master
        .ok(Request.newBuilder().setListMirrors(ListMirrors.getDefaultInstance()).build())
        .getMirrors()
        .getMirrorsList();
  }

  final MirrorRow row(String volume, String follower) {
    return rows().stream()
        .filter(row -> row.getVolume().equals(volume) && row.getFollower().equals(follower))
        .findFirst()
        .orElse(MirrorRow.getDefaultInstance());
  }

  final void await(String volume, MirrorRecord.State state) {
    master.until(volume + " is " + state, () -> row(volume, "").getRecord().getState() == state);
  }

  final List<SnapshotRow> snapshots(String volume) {
    Request.Builder list = Request.newBuilder();
    list.getListSnapshotsBuilder().setVolume(volume);
    return master.ok(list.build()).getListSnapshots().getSnapshotsList().stream()
        .filter(row -> row.getState().equals("READY"))
        .toList();
  }

  final List<Long> pairs(String volume) {
    return snapshots(volume).stream().map(row -> row.getPair().getId()).toList();
  }

  final Reply snapshot(String volume, String name) {
    Request.Builder create = Request.newBuilder();
    create.getCreateSnapshotBuilder().setVolume(volume).setName(name);
    return master.call(create.build());
  }

  final Reply delete(String volume, SnapshotRow snapshot, boolean force) {
    Request.Builder delete = Request.newBuilder();
    delete.getDeleteSnapshotBuilder().setVolume(volume).setName(snapshot.getName()).setForce(force);
    return master.call(delete.build());
  }

  // ---- sessions

  final Reply open(Holder from, String volume, Consumer<OpenSession.Builder> how) {
    Request.Builder open = Request.newBuilder();
    how.accept(
        open.getOpenSessionBuilder()
            .setVersion(Build.current("test").text())
            .setVolume(volume)
            .setHost("h"));
    return call(from, open);
  }

  static long id(Reply opened) {
    return ok(opened).getSession().getSession();
  }

  final long writer(String volume) {
    return id(open(SERVER, volume, open -> open.setKind(SessionKind.MIRROR_WRITER)));
  }

  final long reader() {
    return id(
        open(siteB, "photos", open -> open.setKind(SessionKind.MIRROR_READER).setReadOnly(true)));
  }

  final void close(long session) {
    master.ok(
        Request.newBuilder()
            .setSession(session)
            .setCloseSession(CloseSession.getDefaultInstance())
            .build());
  }

  final Reply create(long session, VolumeRow volume, String name) {
    return call(SERVER, master.create(session, volume.getRoot(), name, false).toBuilder());
  }

  /** The names in the root; slot 0 = of the live tree. */
  final List<String> names(VolumeRow volume, int slot) {
    long session = id(open(SERVER, volume.getName(), open -> open.setReadOnly(true)));
    Request.Builder list = Request.newBuilder().setSession(session).setSnapshot(slot);
    list.getReadDirectoryBuilder().setInode(volume.getRoot()).setEntriesMax(100);
    List<DirectoryEntry> entries = master.ok(list.build()).getReadDirectory().getEntriesList();
    close(session);
    return entries.stream().map(entry -> entry.getName().toStringUtf8()).sorted().toList();
  }

  // ---- the service

  final Reply ask(long reader, long target, long base) {
    Request.Builder ask = Request.newBuilder().setSession(reader);
    ask.getAskSourceBuilder().setTarget(target).setBase(base).setEverySeconds(300);
    return call(siteB, ask);
  }

  /** A target that the source has made just now. */
  final Pair target(long id) {
    return Pair.newBuilder().setId(id).setTakenMs(master.agent.wallTimeNs() / 1_000_000).build();
  }

  final Reply advance(long writer, Consumer<AdvanceMirror.Builder> what) {
    Request.Builder advance = Request.newBuilder().setSession(writer);
    what.accept(advance.getAdvanceMirrorBuilder().setSerial(++ids));
    return call(SERVER, advance);
  }

  final Reply position(long writer, Pair target) {
    return advance(writer, advance -> advance.getRoundBuilder().setTarget(target));
  }

  final Reply commit(long writer, long pair) {
    return advance(writer, advance -> advance.setCommit(pair));
  }

  /** A whole round, which makes a file that is named after the pair. */
  final Pair round(long writer, Pair target) {
    ok(position(writer, target));
    ok(create(writer, copy, "f" + target.getId()));
    ok(commit(writer, target.getId()));
    return target;
  }
}
