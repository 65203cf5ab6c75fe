package io.lockstep.metadata.sets;

import io.lockstep.core.DecisionTable;
import java.util.List;

/**
 * Decides what becomes of one replica after a restore, a rollback or damage (P30, P31, P36). {@link
 * RestoreQuorum} and {@link io.lockstep.metadata.catalogue.CopyJudge} find the values of the
 * columns. Immutable.
 */
public final class TrustTable {
  /** What is known about the replica. */
  public enum Copy {
    /** It answers a restore, and nothing speaks against it. */
    CURRENT,
    /** It answers a restore as in step, but another one has a later stamp. */
    LAGGING,
    /** It does not answer a restore. */
    SILENT,
    /** It does not answer a restore, and an operator has given up its daemon or its history. */
    GONE,
    /** A restore has found histories that have forked. */
    FORKED,
    /** It comes after a restore, and may have writes that the sources lacked. */
    NEWER,
    /** Its daemon runs from an old copy. */
    OLD,
    /** The same, but it is from before a restore or fallback, or may have another history. */
    FOREIGN,
    /** Its daemon runs from an old copy that lacks it. */
    ABSENT,
    /** Its daemon has started with a damaged database. */
    DAMAGED,
    /** Its daemon has found such damage while it runs. It answers rightly or not at all. */
    FAILING,
    /** An operator wants it rebuilt. */
    SUSPECT,
    /** As {@link #FAILING}, but a member heals, and cannot get the listing that it needs. */
    BLOCKING
  }

  /** The state of its set. */
  public enum Stage {
    /** The restore has not chosen the sources yet, and will compare the stamps itself. */
    SEARCHING,
    /** An operator has just ordered a fallback, and the copy that was accepted is there. */
    ACCEPTED,
    CLOSED,
    OPEN
  }

  /** How far the configuration relies on the replica. */
  public enum Trust {
    RW,
    /** It is out of step, and a heal would mend only what marks name. */
    MARKS,
    NONE
  }

  /** What the other members in step offer. Each value includes those before it. */
  public enum Others {
    NONE,
    /** One of them answers, and is no old copy. */
    HEARD,
    /** One misses no object. */
    WHOLE,
    /** One has no damaged database or block either. */
    SOUND,
    /** Enough of them are alive to take writes. */
    SPARE,
    /** There are {@code min-replicas} sound ones. At a restore: the answers suffice (P31.1). */
    ENOUGH
  }

  /** What becomes of the replica. */
  public enum Verdict {
    /** The set goes on from it. */
    SOURCE,
    /** Its member gets a new id, and so is healed in full (P9). */
    HEAL,
    /** It goes to quarantine as a whole, because a heal could overwrite what only it has. */
    QUARANTINE,
    /** The set goes on from a new, empty replica in its place. */
    CREATE,
    /** Nothing needs to be done about it now. */
    KEEP,
    /** Nothing may happen until another replica answers, or an operator accepts the loss. */
    WAIT,
    /** Only an operator can decide. */
    ASK,
    IMPOSSIBLE
  }

  public static final DecisionTable<Verdict> PRODUCTION =
      DecisionTable.of(
          Verdict.class,
          List.of(Copy.values(), Stage.values(), Trust.values(), Others.values()),
          """
          copy                                set           trust  others
          current                             searching     rw     *                   SOURCE
          current                             searching     !rw    *                   HEAL
          lagging                             searching     *      *                   HEAL
          silent                              searching     *      enough              HEAL
          silent                              searching     rw     !enough             WAIT
          silent                              searching     !rw    !none,enough        WAIT
          silent                              searching     !rw    none                KEEP
          gone                                searching     *      *                   QUARANTINE
          forked                              searching     *      *                   ASK
          current,lagging,silent,gone,forked  !searching    *      *                   IMPOSSIBLE
          newer                               *             rw     *                   KEEP
          newer                               *             !rw    *                   QUARANTINE
          old,foreign                         accepted      *      *                   SOURCE
          absent                              accepted      *      *                   CREATE
          old,foreign,absent                  !accepted     rw     none                WAIT
          old,foreign,absent                  searching     rw     !none               KEEP
          old,foreign,absent                  searching     !rw    *                   KEEP
          old,foreign,absent                  closed,open   rw     !none               HEAL
          old,foreign,absent                  closed,open   marks  *                   HEAL
          old,absent                          closed,open   none   *                   KEEP
          foreign                             closed,open   none   none                WAIT
          foreign                             closed,open   none   !none               QUARANTINE
          damaged,failing                     !closed,open  *      *                   WAIT
          damaged,failing                     closed,open   *      none,heard,whole    WAIT
          damaged                             closed,open   *      sound,spare,enough  QUARANTINE
          failing                             open          rw     sound               WAIT
          failing                             open          !rw    sound               QUARANTINE
          failing                             closed        *      sound               QUARANTINE
          failing                             closed,open   *      spare               QUARANTINE
          failing                             closed,open   !none  enough              HEAL
          failing                             closed,open   none   enough              QUARANTINE
          blocking                            !closed,open  *      *                   WAIT
          blocking                            closed,open   *      none,heard,whole    WAIT
          blocking                            closed,open   !none  sound,spare,enough  HEAL
          blocking                            closed,open   none   sound,spare,enough  QUARANTINE
          suspect                             open          *      !none,heard         HEAL
          suspect                             open          *      none,heard          WAIT
          suspect                             !open         *      *                   WAIT
          """);

  private TrustTable() {}
}
