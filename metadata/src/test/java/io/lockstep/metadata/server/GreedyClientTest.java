package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Build;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.core.Token;
import io.lockstep.core.patch.Patch;
import io.lockstep.metadata.server.sessions.DelegationRecalls;
import io.lockstep.metadata.server.sessions.LargeRequests;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.wire.Convert;
import io.lockstep.wire.Payload;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.RequestHandler;
import io.lockstep.wire.Responder;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Holder;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.CloseInodes;
import io.lockstep.wire.message.CloseSession;
import io.lockstep.wire.message.CreateSnapshot;
import io.lockstep.wire.message.Delegate;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.DescribeClient;
import io.lockstep.wire.message.FileType;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.OpenInode;
import io.lockstep.wire.message.OpenSession;
import io.lockstep.wire.message.RefreshInodes;
import io.lockstep.wire.message.RenewSession;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionReply;
import io.lockstep.wire.message.SetXattr;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** One client takes what it can of the master's memory, or names what is not its own. */
class GreedyClientTest {
  /** So many long names fill the pool of any heap with few sessions. */
  private static final String LONG_PATH = "/" + "m".repeat(7_000);

  private final VirtualMaster master = new VirtualMaster(1);
  private final RequestHandler gate = master.server.confining(master.server);
  private final long own = master.createVolume("own", 1).getVolume();
  private final long other = master.createVolume("other", 1).getVolume();
  private final PeerIdentity greedy = client("driver", own);

  GreedyClientTest() throws IOException {}

  private static PeerIdentity client(String name, long volume) {
    Holder holder = new Holder(name, List.of(new Grant(Role.CLIENT, Long.toString(volume), false)));
    return new PeerIdentity(Role.CLIENT, holder, "test", 0, 0, null, 0, push -> true);
  }

  private static OpenSession.Builder opening(String volume, String mountPoint) {
    return OpenSession.newBuilder()
        .setVersion(Build.current("test").text())
        .setVolume(volume)
        .setMountPoint(mountPoint);
  }

  private CompletableFuture<Reply> send(PeerIdentity from, OpenSession.Builder open) {
    return MasterRig.send(gate, Request.newBuilder().setOpenSession(open).build(), from);
  }

  private Reply open(PeerIdentity from, OpenSession.Builder open) {
    return master.result(send(from, open));
  }

  private Reply ask(PeerIdentity from, Request.Builder request) {
    return master.result(MasterRig.send(gate, request.build(), from));
  }

  /** Sends more requests at once than the whole pool could hold. */
  private List<CompletableFuture<Reply>> flood(OpenSession.Builder open) {
    return Stream.generate(() -> send(greedy, open)).limit(Pool.SESSIONS.capacity() / 10).toList();
  }

  private List<ErrorCode> codes(List<CompletableFuture<Reply>> answers) {
    return answers.stream().map(master::result).map(Replies::code).toList();
  }

  private long reclaimRight(PeerIdentity from, long session) {
    RenewSession.Builder hard = RenewSession.newBuilder().setHard(true);
    return ask(from, Request.newBuilder().setSession(session).setRenewSession(hard))
        .getRenewSession()
        .getReclaimRight();
  }

  @Test
  void longNamesAreRefusedBeforeTheLog() {
    long operations = master.server.commitCounts().operations();
    Reply reply = open(greedy, opening("own", "/" + "m".repeat(900_000)));
    assertThat(Replies.code(reply)).isEqualTo(ErrorCode.NAME_TOO_LONG);
    assertThat(master.server.commitCounts().operations()).isEqualTo(operations);
  }

  @Test
  void floodOfSessionsNeitherDelaysNorRefusesOtherMounts() {
    List<CompletableFuture<Reply>> flood = flood(opening("own", LONG_PATH));
    Reply neighbour = open(client("neighbour", own), opening("own", "/n"));
    assertThat(codes(flood)).containsOnly(ErrorCode.OK, ErrorCode.RESOURCE_BUSY);
    assertThat(neighbour.getSession().getSession()).as("it had an early turn").isBetween(1L, 50L);

    assertThat(open(client("driver", other), opening("other", "/pod")).hasSession()).isTrue();
    long operations = master.server.commitCounts().operations();
    assertThat(open(greedy, opening("own", LONG_PATH)).getMessage()).contains("as many mounts");
    assertThat(master.server.commitCounts().operations()).isEqualTo(operations);
  }

  @Test
  @Tag("long")
  void mountOfAFullClientGetsItsNextSession() {
    long former = open(greedy, opening("own", LONG_PATH).setMount(5)).getSession().getSession();
    assertThat(codes(flood(opening("own", LONG_PATH)))).contains(ErrorCode.RESOURCE_BUSY);
    assertThat(open(greedy, opening("own", LONG_PATH).setFormerSession(1_000_000)).hasSession())
        .as("from the reserve")
        .isTrue();

    assertThat(codes(flood(opening("own", LONG_PATH).setPredecessors(1))))
        .contains(ErrorCode.RESOURCE_BUSY);
    master.agent.pass(TimeUnit.SECONDS.toNanos(1));
    Reply successor = open(greedy, opening("own", LONG_PATH).setMount(5).setPredecessors(1));
    assertThat(successor.getSession().getReplaced()).isEqualTo(former);
  }

  @Test
  void mountFindsNoSessionOfAnotherVolumeByItsReclaimRight() {
    PeerIdentity pod = client("driver", other);
    long session = open(pod, opening("other", "/pod")).getSession().getSession();
    long reclaimRight = reclaimRight(pod, session);
    assertThat(reclaimRight).isPositive();

    Reply reply = open(greedy, opening("own", "/m").setReclaimRight(reclaimRight));
    assertThat(reply.getSession().getSession()).isGreaterThan(session);
  }

  @Test
  @Tag("long")
  void mutantThatLooksInAllVolumesIsCaught() {
    Patch.of("io.lockstep.metadata.catalogue.SessionOperations", "anyVolume ||", "true ||")
        .assertCaughtBy(
            () -> new GreedyClientTest().mountFindsNoSessionOfAnotherVolumeByItsReclaimRight());
  }

  @Test
  @Tag("long")
  void mutantThatAdmitsEverySessionIsCaught() {
    Patch.of("io.lockstep.metadata.server.sessions.SessionAdmission", "!fits &&", "false &&")
        .assertCaughtBy(
            () -> new GreedyClientTest().floodOfSessionsNeitherDelaysNorRefusesOtherMounts());
  }

  @Test
  void sessionThatDoesNotExistYetCannotBeNamed() {
    List<Long> named = new ArrayList<>();
    RequestHandler noting =
        master.server.confining((request, payload, responder) -> named.add(request.getSession()));
    Request.Builder request = Request.newBuilder().setSession(99);
    request.setDescribeClient(DescribeClient.getDefaultInstance());
    assertThat(MasterRig.send(noting, request.build(), greedy)).isNotDone();
    assertThat(named).containsExactly(0L);
  }

  @Test
  void reportCountsOnlyForFilesOfItsVolume() {
    SessionReply here = master.openSession("own");
    SessionReply there = master.openSession("other");
    assertThat(master.server.isInVolumeOf(here.getSession(), here.getRoot())).isTrue();
    assertThat(master.server.isInVolumeOf(here.getSession(), there.getRoot())).isFalse();
    assertThat(master.server.isInVolumeOf(here.getSession(), 1L << 40)).isFalse();
  }

  @Test
  @Tag("long")
  void mountWithTooManyOpenFilesAloneGetsErrors() {
    SessionReply full = master.result(sendAsSecret(opening("own", "/m").setPredecessors(1)));
    long session = full.getSession();
    Request repeated = master.create(session, full.getRoot(), "first", true);
    master.ok(repeated);
    long count = Pool.OPEN_INODES.capacity() + 2L * master.lockd.leasesMax();
    List<Long> reported = LongStream.range(1L << 40, (1L << 40) + count).boxed().toList();
    RenewSession.Builder report =
        RenewSession.newBuilder().addAllOpenInodes(reported).setOpenInodesComplete(true);
    master.ok(Request.newBuilder().setSession(session).setRenewSession(report).build());

    SessionReply neighbour = master.openSession("own");
    Reply made = master.ok(master.create(neighbour.getSession(), full.getRoot(), "a", true));
    OpenInode.Builder file =
        OpenInode.newBuilder().setInode(made.getCreateInode().getAttributes().getInode());
    Request open = Request.newBuilder().setSession(session).setOpenInode(file).build();
    Request create = master.create(session, full.getRoot(), "b", true);
    assertThat(Stream.of(open, create).map(master::call).map(Replies::code))
        .containsOnly(ErrorCode.TOO_MANY_OPEN_FILES);
    assertThat(master.entryCount(full.getRoot())).isEqualTo(2);
    master.ok(repeated);

    CloseInodes.Builder closed = CloseInodes.newBuilder().addAllInodes(reported);
    master.ok(Request.newBuilder().setSession(session).setCloseInodes(closed).build());
    master.ok(open);
    master.ok(create);
  }

  private CompletableFuture<SessionReply> sendAsSecret(OpenSession.Builder open) {
    return master
        .send(Request.newBuilder().setOpenSession(open).build())
        .thenApply(Reply::getSession);
  }

  @Test
  void largeRequestsThatWaitLeaveRoomForOthersAndForRenewals() {
    List<Responder> waiting = new ArrayList<>();
    RequestHandler slow = new LargeRequests((request, payload, to) -> waiting.add(to), 1 << 20);
    SetXattr.Builder value = SetXattr.newBuilder().setValue(ByteString.copyFrom(new byte[8_000]));
    Request.Builder large = Request.newBuilder().setSetXattr(value);
    Request first = large.setSession(1).build();
    List<CompletableFuture<Reply>> flood =
        Stream.generate(() -> MasterRig.send(slow, first, greedy)).limit(200).toList();
    assertThat(waiting).hasSizeBetween(80, 115);
    assertThat(Replies.code(flood.get(199).join())).isEqualTo(ErrorCode.BUSY);

    Request.Builder renewal = Request.newBuilder().setSession(1);
    renewal.getRenewSessionBuilder().addAllOpenInodes(LongStream.range(0, 1_000).boxed().toList());
    assertThat(MasterRig.send(slow, renewal.build(), greedy)).isNotDone();
    for (long session = 2; session < 200; session++) {
      MasterRig.send(slow, large.setSession(session).build(), greedy).cancel(false);
    }
    assertThat(MasterRig.send(slow, first, client("driver", other))).isNotDone();
    assertThat(MasterRig.send(slow, first, client("neighbour", own))).isNotDone();
    assertThat(MasterRig.send(slow, Request.newBuilder().setSession(1).build(), greedy))
        .isNotDone();

    waiting.subList(0, 80).forEach(responder -> responder.reply(Replies.OK, Payload.EMPTY));
    assertThat(MasterRig.send(slow, first, greedy)).isNotDone();
  }

  private long make(SessionReply session, String name, FileType type) {
    Request.Builder create =
        master.create(session.getSession(), session.getRoot(), name, false).toBuilder();
    create.getCreateInodeBuilder().setType(type);
    return master.ok(create.build()).getCreateInode().getAttributes().getInode();
  }

  private Delegation delegation(SessionReply session, String name) {
    long directory = make(session, name, FileType.DIRECTORY);
    Delegate.Builder asked = Delegate.newBuilder().setDirectory(directory).setId(1);
    // Straight into the log, because the leader delegates nothing on disks as small as these.
    Request request = master.mutation(session.getSession()).setDelegate(asked).build();
    CompletableFuture<Reply> logged = new CompletableFuture<>();
    LogOperation.Builder operation =
        LogOperation.newBuilder()
            .setSession(request.getSession())
            .setSequence(request.getSequence())
            .setMutation(request);
    master.context().submit(operation, logged::complete);
    assertThat(master.result(logged).hasDelegate()).isTrue();
    return Delegation.newBuilder()
        .setSession(session.getSession())
        .setDirectory(directory)
        .setId(1)
        .build();
  }

  @Test
  void holderThatIgnoresRecallsLeavesRoomForThoseOfOthers() {
    SessionReply deaf = master.openSession("own");
    Delegation honest = delegation(master.openSession("own"), "honest");
    List<Delegation> held =
        LongStream.range(0, 100).mapToObj(number -> delegation(deaf, "d" + number)).toList();
    DelegationRecalls recalls =
        new DelegationRecalls(master.context(), new Sessions(1, 1), set -> true, 64);
    List<ErrorCode> answers = new ArrayList<>();
    held.forEach(each -> recalls.recall(List.of(each), Long.MAX_VALUE / 2, answers::add));
    master.agent.settle();
    assertThat(answers).hasSizeBetween(36, 60).containsOnly(ErrorCode.BUSY);

    answers.clear();
    recalls.recall(List.of(honest), Long.MAX_VALUE / 2, answers::add);
    master.agent.settle();
    assertThat(answers).as("it waits for its recall").isEmpty();

    Request.Builder close = Request.newBuilder().setSession(deaf.getSession());
    master.ok(close.setCloseSession(CloseSession.getDefaultInstance()).build());
    master.agent.pass(TimeUnit.SECONDS.toNanos(1));
    assertThat(answers).isNotEmpty().containsOnly(ErrorCode.OK);
  }

  /** Returns a file that has to be kept for a snapshot before its next write. */
  private long fileInSnapshot(String volume) {
    SessionReply session = master.openSession(volume);
    long inode = make(session, "f", FileType.REGULAR);
    master.daemons.forEach(daemon -> daemon.clean(master.set(volume).getSet(), inode, 1));
    RefreshInodes.Builder written = RefreshInodes.newBuilder();
    written
        .addUpdatesBuilder()
        .setInode(inode)
        .setSize(1)
        .setToken(Convert.message(new Token(1, 1)));
    master.ok(master.mutation(session.getSession()).setRefreshInodes(written).build());
    CreateSnapshot.Builder create =
        CreateSnapshot.newBuilder().setVolume(volume).setName("s").setRequestId(inode);
    master.ok(Request.newBuilder().setCreateSnapshot(create).build());
    return inode;
  }

  @Test
  @Tag("soak")
  void copiesOfOneVolumeLeaveRoomForThoseOfAnother() {
    long flooded = fileInSnapshot("own");
    long quiet = fileInSnapshot("other");
    long capacity = Pool.WAITING_COPIES.capacity();
    List<Long> refused = new ArrayList<>();
    for (long i = 0; i < capacity + 20; i++) {
      long inode = i < capacity ? flooded : quiet;
      Token token = new Token(1, 2_000_000 + 2 * i);
      Token seal = new Token(1, 2_000_001 + 2 * i);
      master
          .term
          .master()
          .keep(
              inode,
              token,
              seal,
              code -> {
                if (code == ErrorCode.BUSY) {
                  refused.add(inode);
                }
              });
    }
    master.agent.settle();
    assertThat(refused).hasSizeGreaterThan((int) capacity / 10).containsOnly(flooded);
  }
}
