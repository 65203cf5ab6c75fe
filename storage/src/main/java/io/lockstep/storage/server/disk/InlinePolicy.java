package io.lockstep.storage.server.disk;

import io.lockstep.core.Agent;
import io.lockstep.core.Outcome;
import io.lockstep.core.coverage.RareBranch;
import io.lockstep.storage.directory.StorageDirectory;
import io.lockstep.storage.rows.DbBatch;
import io.lockstep.storage.rows.ObjectKey;
import io.lockstep.storage.store.DiskSpace;
import io.lockstep.storage.store.InlineDraft;
import io.lockstep.storage.store.InlineObjects;
import io.lockstep.storage.store.ObjectTable;
import io.lockstep.storage.store.StoredObject;
import io.lockstep.wire.Payload;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Decides which new objects of one disk agent begin inline, and writes them out when their time is
 * up (P35). That goes in steps: the agent writes some files, an I/O thread syncs them, and the
 * agent removes their rows. No client waits for the syncs. An object whose step fails stays inline,
 * and gets another turn.
 *
 * <p>Confined to its disk agent.
 */
public final class InlinePolicy {
  private static final Logger LOG = LoggerFactory.getLogger(InlinePolicy.class);
  private static final int STEP_OBJECTS_MAX = 128;

  /** A step waits for this part of a life, so that many objects share its syncs. */
  private static final int STEPS_PER_LIFE = 10;

  /** More than the open batches of all agents can have: their rows are not counted yet. */
  private static final int FREE_INODES_MIN = 1024;

  /**
   * @param serves whether a set has a replica here that is not lost
   */
  record Daemon(StorageDirectory data, DiskSpace space, Executor io, LongPredicate serves) {}

  /**
   * @param readyNs from then on, the object may join the step of another one
   */
  private record Turn(ObjectKey key, long readyNs, long dueNs) {}

  private final Agent agent;
  private final InlineObjects objects;
  private final SyncGroup group;
  private final Executor inbox;
  private final Daemon daemon;

  /** The earliest first. It has the births of one life, and the rows that are overdue. */
  private final ArrayDeque<Turn> turns = new ArrayDeque<>();

  /** Whether a step is scheduled or under way. */
  private boolean stepping;

  /**
   * @param inbox runs what uses the table, unless the daemon is closing
   */
  InlinePolicy(Agent agent, Executor inbox, ObjectTable table, SyncGroup group, Daemon daemon) {
    this.agent = agent;
    this.objects = new InlineObjects(table);
    this.group = group;
    this.inbox = inbox;
    this.daemon = daemon;
  }

  /** Takes over an object that an earlier run has left inline. Any thread. */
  public void adopt(ObjectKey key) {
    RareBranch.INLINE_OUTLIVES_RUN.reach();
    agent.deliver(() -> enqueue(key));
  }

  /**
   * Puts all bytes of a new object into the batch. Null if it must begin as a file. Called before
   * the object gets its first marks.
   */
  public InlineObjects.@Nullable Birth tryBegin(StoredObject object, Payload bytes, DbBatch batch) {
    boolean begins =
        objects.mayBegin(object, bytes.sizeBytes())
            && !daemon.space().isFull(agent.clock().nowNs())
            && daemon.space().inodes().hasRoom(FREE_INODES_MIN);
    return begins ? objects.begin(object, bytes.toByteArray(), batch) : null;
  }

  public void onCommitted(InlineObjects.Birth birth) throws Outcome {
    onBorn(birth, objects.lifeNs());
  }

  /**
   * The same for a copy (P16). That is not replaced soon, so it may be written out early. Then even
   * a few copies a second share their syncs.
   */
  public void onCopyCommitted(InlineObjects.Birth birth) throws Outcome {
    onBorn(birth, objects.lifeNs() / 2);
  }

  private void onBorn(InlineObjects.Birth birth, long ageNsMin) throws Outcome {
    enqueue(birth.key(), ageNsMin);
    objects.onCommitted(birth, hasDirectory());
  }

  /** The open log of a removed directory still takes syncs. */
  private boolean hasDirectory() {
    try {
      daemon.data().check();
      return true;
    } catch (IOException _) {
      return false;
    }
  }

  private void enqueue(ObjectKey key) {
    enqueue(key, objects.lifeNs());
  }

  private void enqueue(ObjectKey key, long ageNsMin) {
    long nowNs = agent.clock().nowNs();
    turns.add(new Turn(key, nowNs + ageNsMin, nowNs + objects.lifeNs()));
    maybeSchedule();
  }

  private void maybeSchedule() {
    if (!stepping && !turns.isEmpty()) {
      stepping = true;
      long startNs = turns.peek().dueNs + objects.lifeNs() / STEPS_PER_LIFE;
      agent.schedule(
          Math.max(0, startNs - agent.clock().nowNs()), () -> inbox.execute(new Step()::begin));
    }
  }

  private boolean isServed(ObjectKey key) {
    return daemon.serves().test(key.set());
  }

  /** The objects that are written out together. */
  private final class Step {
    private final List<ObjectKey> keys = new ArrayList<>();
    private final List<InlineDraft> drafts = new ArrayList<>();
    private final List<InlineDraft> durable = new ArrayList<>();

    /** Not covered by a sync of the whole disk. */
    private final ArrayDeque<InlineDraft> unsynced = new ArrayDeque<>();

    void begin() {
      long nowNs = agent.clock().nowNs();
      while (keys.size() < STEP_OBJECTS_MAX
          && !turns.isEmpty()
          && turns.peek().readyNs - nowNs <= 0) {
        ObjectKey key = turns.remove().key;
        if (objects.has(key)) {
          keys.add(key);
        }
      }
      keys.stream().filter(InlinePolicy.this::isServed).forEach(this::draft);
      for (InlineDraft draft : drafts) {
        group.add(new SyncGroup.Member(() -> sort(draft, unsynced), () -> sort(draft, durable)));
      }
      if (drafts.isEmpty()) {
        end();
      }
    }

    private void draft(ObjectKey key) {
      try {
        InlineDraft draft = objects.draft(key);
        if (draft != null) {
          drafts.add(draft);
        }
      } catch (IOException | Outcome e) {
        RareBranch.INLINE_WRITE_OUT_FAILED.reach();
        LOG.debug("object {} stays in the database: {}", key, e.getMessage());
      }
    }

    private void sort(InlineDraft draft, Collection<InlineDraft> into) {
      into.add(draft);
      if (durable.size() + unsynced.size() == drafts.size()) {
        syncNext();
      }
    }

    /** One at a time, so that the syncs of clients find a free thread. */
    private void syncNext() {
      InlineDraft draft = unsynced.poll();
      if (draft == null) {
        inbox.execute(this::end);
        return;
      }
      try {
        daemon.io().execute(() -> sync(draft));
      } catch (RejectedExecutionException _) {
        drafts.forEach(InlineDraft::close);
      }
    }

    /** On an I/O thread. */
    private void sync(InlineDraft draft) {
      try {
        draft.sync();
        agent.deliver(() -> onSynced(draft));
      } catch (IOException e) {
        agent.deliver(() -> onSyncFailed(e));
      }
    }

    private void onSynced(InlineDraft draft) {
      durable.add(draft);
      syncNext();
    }

    private void onSyncFailed(IOException failure) {
      RareBranch.INLINE_DRAFT_NOT_SYNCED.reach();
      objects.onFailed(failure);
      syncNext();
    }

    private void end() {
      drafts.forEach(InlineDraft::close);
      try {
        objects.replaceRows(durable.stream().filter(draft -> isServed(draft.key())).toList());
      } catch (IOException e) {
        // The database has stopped, and the next heartbeat ends the daemon.
        LOG.error("small objects cannot be written out: {}", e.getMessage());
      }
      keys.stream().filter(objects::has).forEach(InlinePolicy.this::enqueue);
      stepping = false;
      maybeSchedule();
    }
  }
}
