package io.lockstep.metadata.server.snapshots;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Pool;
import io.lockstep.core.SetConfig;
import io.lockstep.core.Shares;
import io.lockstep.core.Token;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.SnapshotOperations;
import io.lockstep.metadata.namespace.HalfCopies;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.sets.MasterSettler;
import io.lockstep.metadata.server.sets.ReplicaSets;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.FileCopy;
import io.lockstep.wire.message.KeepObject;
import io.lockstep.wire.message.KeepObjectReply;
import io.lockstep.wire.message.KeptObject;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.PieceLabel;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SnapshotRecord;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * Keeps the bytes of files for snapshots (P16). lockd asks for it before it lets a session write a
 * file for the first time since the newest snapshot:
 *
 * <pre>
 * log KeepObject: the copy has a number
 *   -> the members copy the file ({@link SmallCopies}, or else {@link ObjectCopy})
 *   -> log KeptObject: the copy is whole -> OK
 * </pre>
 *
 * <p>Nobody can write the file before the answer is OK. If a try fails, its copy is deleted, and
 * lockd asks again with a newer token.
 *
 * <p>Confined to the master agent.
 */
public final class ObjectPreserver {
  private static final long RETRY_NS = TimeUnit.MILLISECONDS.toNanos(200);

  /** Of one replica set: they share the disks of its members. */
  private static final int AT_ONCE_MAX = 4;

  private static final int SWEEP_ROWS = 1024;
  private static final long SWEEP_PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(2);

  /** The copies of one replica set. Confined to the master agent. */
  private static final class Line {
    private final ArrayDeque<Copying> waiting = new ArrayDeque<>();
    private final long volume;
    private int running;

    Line(long volume) {
      this.volume = volume;
    }
  }

  private final MasterContext ports;
  private final Namespace namespace;
  private final ReplicaSets board;
  private final MasterSettler settler;
  private final Map<Long, Line> lines = new TreeMap<>();

  /** The copies that wait, by volume. */
  private final Shares<Long> waiting = new Shares<>(Pool.WAITING_COPIES.capacity());

  /** Copies that are being made. */
  private final Set<Long> underWay = new HashSet<>();

  /** Rises with each term of lockd. A try of an older one logs nothing more. */
  private long run;

  public ObjectPreserver(
      MasterContext ports, Namespace namespace, ReplicaSets board, MasterSettler settler) {
    this.ports = ports;
    this.namespace = namespace;
    this.board = board;
    this.settler = settler;
  }

  /**
   * Deletes the copies that a former leader did not finish, a page at a time. The newest snapshot
   * comes first, because a deleted one leaves its copies to an older one.
   */
  private void sweep(long ofRun, Deque<Long> snapshots, long from) {
    if (ofRun != run || snapshots.isEmpty()) {
      return;
    }
    HalfCopies page =
        ports.read(state -> HalfCopies.read(state, snapshots.getLast(), from, SWEEP_ROWS));
    if (page == null) {
      return;
    }
    page.copies().forEach(this::maybeGiveUp);
    if (page.next() == 0) {
      snapshots.removeLast();
    }
    ports.after(SWEEP_PAUSE_NS, () -> sweep(ofRun, snapshots, page.next()));
  }

  private static Deque<Long> allSnapshots(Catalogue catalogue) {
    return catalogue.volumes().stream()
        .flatMap(volume -> catalogue.snapshots(volume.getVolume()).getSnapshotsList().stream())
        .map(SnapshotRecord::getSnapshot)
        .collect(Collectors.toCollection(ArrayDeque::new));
  }

  private void maybeGiveUp(long inode, long copy) {
    if (!underWay.contains(copy)) {
      RareBranch.KEEPING_LEFT_HALF_COPY.reach();
      giveUp(inode, copy, () -> {});
    }
  }

  private void giveUp(long inode, long copy, Runnable then) {
    KeptObject none =
        KeptObject.newBuilder().setInode(inode).setObject(copy).setGivenUp(true).build();
    ports.log(
        LogOperation.newBuilder().setKeptObject(none),
        reply -> {
          if (Replies.code(reply) == ErrorCode.BUSY) {
            ports.after(RETRY_NS, () -> giveUp(inode, copy, then));
          } else {
            then.run();
          }
        });
  }

  /** Called when a term of lockd begins. One lead may have several. */
  public void onNewTerm() {
    run++;
    List<Copying> dropped = new ArrayList<>();
    for (Line line : lines.values()) {
      dropped.addAll(line.waiting);
      waiting.giveBack(line.volume, line.waiting.size());
      line.waiting.clear();
    }
    dropped.forEach(copying -> copying.then.accept(ErrorCode.CLOSING));
    Deque<Long> snapshots = ports.catalogue(ObjectPreserver::allSnapshots);
    if (snapshots != null) {
      sweep(run, snapshots, 0);
    }
  }

  /**
   * See {@link io.lockstep.lockd.server.Master#keep}.
   *
   * @param token newer than those of all tries before
   * @param seal newer than {@code token}
   */
  public void keep(long inode, Token token, Token seal, Consumer<ErrorCode> then) {
    Attributes file =
        ports.read(state ->
            SnapshotOperations.isWanted(namespace, state, inode)
                ? namespace.attributes(state, inode)
                : Attributes.getDefaultInstance());
    if (file == null) {
      then.accept(ErrorCode.CLOSING);
      return;
    }
    if (file.getSet() == 0) {
      then.accept(ErrorCode.OK);
      return;
    }
    Line line = lines.computeIfAbsent(file.getSet(), _ -> new Line(file.getVolume()));
    Copying copying = new Copying(inode, token, seal, line, then);
    if (line.running < AT_ONCE_MAX) {
      line.running++;
      copying.start();
    } else if (waiting.tryTake(line.volume, 1)) {
      line.waiting.add(copying);
    } else {
      then.accept(ErrorCode.BUSY);
    }
  }

  private void leave(Line line) {
    Copying next = line.waiting.poll();
    if (next != null) {
      waiting.giveBack(line.volume, 1);
      next.start();
    } else if (--line.running == 0) {
      lines.values().remove(line);
    }
  }

  /** One try to copy one file. Confined to the master agent. */
  private final class Copying {
    private final long inode;
    private final Token token;
    private final Token seal;
    private final Line line;
    private final Consumer<ErrorCode> then;
    private final long started = run;
    private long copy;

    Copying(long inode, Token token, Token seal, Line line, Consumer<ErrorCode> then) {
      this.inode = inode;
      this.token = token;
      this.seal = seal;
      this.line = line;
      this.then = then;
    }

    void start() {
      ports.log(
          LogOperation.newBuilder().setKeepObject(KeepObject.newBuilder().setInode(inode)),
          this::onNumbered);
    }

    private void onNumbered(Reply reply) {
      KeepObjectReply numbered = reply.getKeepObject();
      if (!Replies.isOk(reply) || numbered.getObject() == 0) {
        end(Replies.code(reply));
        return;
      }
      copy = numbered.getObject();
      underWay.add(copy);
      SetConfig config = board.config(numbered.getSet());
      FileCopy file =
          FileCopy.newBuilder().setFrom(inode).setTo(copy).setSize(numbered.getSize()).build();
      new SmallCopies(ports, config, config)
          .copy(
              List.of(file),
              token,
              made -> {
                if (started != run) {
                  onCopied(ErrorCode.CLOSING);
                } else if (made.isEmpty()) {
                  copyInSteps(numbered);
                } else {
                  onCopied(ErrorCode.OK);
                }
              });
    }

    private void copyInSteps(KeepObjectReply numbered) {
      SetConfig config = board.config(numbered.getSet());
      ObjectCopy.Order order =
          new ObjectCopy.Order(
              config,
              inode,
              copy,
              numbered.getSize(),
              token,
              seal,
              PieceLabel.getDefaultInstance());
      new ObjectCopy(ports, settler, config, order, () -> started == run, this::onCopied).start();
    }

    private void onCopied(ErrorCode code) {
      if (!code.isOk()) {
        giveUp(code);
        return;
      }
      KeptObject kept = KeptObject.newBuilder().setInode(inode).setObject(copy).build();
      ports.log(
          ports.operationAfter(seal).setKeptObject(kept),
          reply -> {
            if (Replies.code(reply) == ErrorCode.BUSY) {
              giveUp(ErrorCode.BUSY);
            } else {
              end(Replies.code(reply));
            }
          });
    }

    /** Deletes the copy. It may be half on some members, and others could not heal it then. */
    private void giveUp(ErrorCode code) {
      ObjectPreserver.this.giveUp(inode, copy, () -> end(code));
    }

    private void end(ErrorCode code) {
      underWay.remove(copy);
      leave(line);
      then.accept(code);
    }
  }
}
