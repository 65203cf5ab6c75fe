package io.lockstep.metadata.server.space;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Outcome;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.kv.KvStore;
import io.lockstep.metadata.namespace.SpaceHistory;
import io.lockstep.metadata.namespace.SpaceQuestion;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.QueryThreads;
import io.lockstep.metadata.server.space.SurveyJob.Target;
import io.lockstep.wire.PeerIdentity;
import io.lockstep.wire.Replies;
import io.lockstep.wire.identity.Grant;
import io.lockstep.wire.identity.Role;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SurveySpace;
import io.lockstep.wire.message.SurveySpaceReply;
import io.lockstep.wire.message.VolumeRow;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;

/**
 * Answers {@code du} from the last survey, or else has one made and tells its progress. No request
 * waits here for a survey. Confined to the master agent.
 */
public final class SpaceSurveys {
  /** Holds any path of Linux. It bounds the lookups, and the refusals that repeat the path. */
  private static final int QUESTION_BYTES_MAX = 8 << 10;

  /** Work for the pool of queries. */
  private interface Reading<T> {
    T from(KvReader state) throws Outcome;
  }

  /**
   * One request. Immutable.
   *
   * @param client its name; empty = an operator asks
   */
  private record Asking(SpaceQuestion question, String client, Consumer<Reply> then) {}

  private final MasterContext context;
  private final QueryThreads threads;
  private final ChangedVolumes changes;
  private final Function<String, Reply> volumes;
  private final SurveyCache shelf = new SurveyCache(SurveyCache.HEAP_BYTES_MAX);
  private final Surveyor surveyor;

  /**
   * @param volumes answers as for {@code GetVolume}
   */
  public SpaceSurveys(
      MasterContext context,
      QueryThreads threads,
      ChangedVolumes changes,
      Function<String, Reply> volumes) {
    this.context = context;
    this.threads = threads;
    this.changes = changes;
    this.volumes = volumes;
    this.surveyor = new Surveyor(context, threads, changes, shelf);
  }

  /** Without certificates, a mount has no name, and knows the secret of the whole cluster. */
  public void serve(SurveySpace asked, PeerIdentity peer, Consumer<Reply> then) {
    if (asked.getSerializedSize() > QUESTION_BYTES_MAX) {
      then.accept(
          Replies.failure(ErrorCode.NAME_TOO_LONG, "the path is too long; name a directory above"));
      return;
    }
    String client = peer.role() == Role.CLIENT ? peer.holder().name() : "";
    Reply found = volumes.apply(asked.getVolume());
    VolumeRow volume = found.getVolume().getVolume();
    String id = Long.toUnsignedString(volume.getVolume());
    if (!client.isEmpty() && !Grant.allowVolume(peer.holder().grants(), Role.CLIENT, id, true)) {
      // The same for a volume that does not exist, so that the client learns no names.
      then.accept(
          Replies.failure(
              ErrorCode.ACCESS_DENIED,
              "'%s' has no right to a volume named '%s': 'lockstep client list' on a server shows its volumes"
                  .formatted(client, asked.getVolume())));
    } else if (Replies.code(found) == ErrorCode.NOT_FOUND) {
      then.accept(
          Replies.failure(
              ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS,
              "no volume \"%s\" (lockstep volume list shows what there is)"
                  .formatted(asked.getVolume())));
    } else if (!Replies.isOk(found)) {
      then.accept(found);
    } else {
      Asking asking = new Asking(new SpaceQuestion(asked, volume), client, then);
      read(asking, asking.question()::directory, directory -> onFound(asking, directory));
    }
  }

  private void onFound(Asking asking, long directory) {
    VolumeRow volume = asking.question().volume();
    Target target = new Target(volume.getVolume(), directory, directory == volume.getRoot());
    long changedIndex = changes.index(target.volume());
    long indexMin = Math.min(asking.question().asked().getIndexMin(), changedIndex);
    FinishedSurvey survey = shelf.find(target, indexMin, changedIndex, context.nowNs());
    if (survey != null) {
      answer(asking, directory, survey, survey.index() >= changedIndex);
      return;
    }
    try {
      SurveySpaceReply.Builder reply = SurveySpaceReply.newBuilder();
      reply.setProgress(surveyor.demand(target, asking.client()).setIndexMin(indexMin));
      asking.then().accept(Reply.newBuilder().setSurveySpace(reply).build());
    } catch (Outcome e) {
      asking.then().accept(Replies.failure(e.code(), e.getMessage()));
    }
  }

  private void answer(Asking asking, long directory, FinishedSurvey survey, boolean current) {
    SpaceHistory history = shelf.history(asking.question().volume().getVolume());
    long ageMs = TimeUnit.NANOSECONDS.toMillis(context.nowNs() - survey.beganNs());
    long trueAtNs = current ? context.nowNs() : survey.beganNs();
    read(
        asking,
        state -> asking.question().answer(state, survey.report(), directory, history, trueAtNs),
        reply -> {
          reply.setAgeMs(ageMs).setCurrent(current);
          asking.then().accept(Reply.newBuilder().setSurveySpace(reply).build());
        });
  }

  /**
   * Reads on the pool, in a turn apart from the steps' and other clients'. {@code next} runs on the
   * agent.
   */
  private <T> void read(Asking asking, Reading<T> reading, Consumer<T> next) {
    Consumer<Reply> refuse = reply -> context.enter(() -> asking.then().accept(reply));
    threads.execute(
        asking.client().hashCode() | 1,
        () -> {
          try (KvStore.Snapshot state = context.pin()) {
            if (state == null) {
              throw new Outcome(ErrorCode.CLOSING, "the master is closed");
            }
            T result = reading.from(state);
            context.enter(() -> next.accept(result));
          } catch (Outcome e) {
            refuse.accept(Replies.failure(e.code(), e.getMessage()));
          }
        },
        code -> refuse.accept(Replies.failure(code, "the master cannot answer this now")));
  }

  /**
   * @param lacksRoom whether the masters' disks are full
   */
  public void tick(boolean lacksRoom) {
    surveyor.tick(lacksRoom);
  }

  /** Gives back the pinned states, without which the store cannot close. */
  public void close() {
    surveyor.close();
  }
}
