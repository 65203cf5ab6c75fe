package io.lockstep.storage.repair;

/**
 * The decisions about the repair of a copy, each as a table. The first line names the {@link
 * Columns}; most are parts of {@link CopyState}. A row ends with its {@link Verdict}. In a cell,
 * {@code *} is any value, {@code a,b} is one of these, and {@code !a,b} is any other. Each
 * combination has exactly one row, so their order does not matter.
 */
public enum Question {
  /** May a step work on a stopped file? Its source may not have yet what a mount wrote here. */
  USES_STOPPED(
      """
      step                            kind   copy      written
      begin                           heal   *         no       YES
      begin                           heal   *         yes      STOPPED
      begin                           !heal  missing   *        YES
      begin                           !heal  !missing  *        STOPPED
      work,finish,keep,donate         *      *         *        STOPPED
      abandon,give_up,delete,discard  *      *         *        YES
      """),

  /** May this repair take the step? A new lease beats settling, and settling beats heal (P10). */
  HAS_RIGHT(
      """
      step                   kind   owner      overtaken  claimed
      work,finish            *      self       no         *        YES
      work,finish            *      self       yes        *        OVERTAKEN
      work,finish            *      !self      *          *        TAKEN
      begin,keep             !heal  *          no         *        YES
      begin,keep             !heal  *          yes        *        OVERTAKEN
      begin,discard          heal   !settling  *          yes      YES
      begin,discard          heal   !settling  *          no       OUTDATED
      begin,discard,give_up  heal   settling   *          *        TAKEN
      give_up                heal   !settling  *          *        YES
      abandon,delete,donate  *      *          *          *        YES
      keep                   heal   *          *          *        IMPOSSIBLE
      discard,give_up        !heal  *          *          *        IMPOSSIBLE
      """),

  /** May settling keep this copy as it is? A mount must first hear what it may have lost (P3). */
  MAY_BE_KEPT(
      """
      copy           doubted
      lost,missing   yes      DOUBTED
      lost,missing   no       YES
      !lost,missing  *        YES
      """),

  /** Does the file need anything before the step? */
  IS_READY(
      """
      step                        busy  written  copy      bytes
      begin,keep,delete           yes   *        *         *                WAIT
      begin                       no    *        deleted   *                DELETED
      begin                       no    *        !deleted  synced,unsynced  YES
      begin                       no    *        !deleted  stale            REWRITE
      begin                       no    *        !deleted  stopped          RESET
      keep                        no    *        *         synced           YES
      keep                        no    *        *         unsynced         SYNC
      keep                        no    *        *         stale            REWRITE
      keep                        no    *        *         stopped          IMPOSSIBLE
      delete                      no    *        *         *                YES
      discard                     yes   *        *         *                OUTDATED
      discard                     no    yes      *         *                OUTDATED
      discard                     no    no       !deleted  stopped          RESET
      discard                     no    no       !deleted  !stopped         YES
      discard                     no    no       deleted   *                YES
      !begin,keep,delete,discard  *     *        *         *                YES
      """),

  /**
   * Does a short copy get the length of its source before the bytes? Not if it may be kept as it
   * is: it would have zeros that nobody wrote (P1).
   */
  GROWS_AT_ONCE(
      """
      kind    missed
      heal    !write  NO
      heal    write   YES
      settle  *       NO
      copy    *       YES
      """),

  /**
   * Does a long copy keep its length until it has the bytes? The source may have been truncated and
   * written again, and a copy that is kept half settled must not have that length with its former
   * bytes (P1). But a {@code full} disk needs the room first.
   */
  SHRINKS_LAST(
      """
      kind     full
      settle   no    YES
      settle   yes   NO
      !settle  *     NO
      """),

  /**
   * Does the newest token stay when a heal discards an object that no source has? A first write and
   * the seal that has {@code ended} its mark may have reached only this member (I1).
   */
  KEEPS_FENCE(
      """
      dirty  ended
      yes    yes    YES
      yes    no     NO
      no     no     NO
      no     yes    IMPOSSIBLE
      """),

  /**
   * May a repair go on if only its source was truncated? That truncation may never arrive here, and
   * the copy would keep its length, with wrong bytes (P10).
   */
  ACCEPTS_SHORT_SOURCE(
      """
      kind
      heal   TRUNCATING
      !heal  YES
      """),

  /**
   * Does the copy take the dirty mark of its source with the bytes? That write may never reach the
   * others (I13). During a settling, only a lease after the seal can write.
   */
  TAKES_MARK(
      """
      kind    overtaken
      heal    *          YES
      settle  yes        YES
      settle  no         NO
      copy    *          NO
      """),

  /**
   * Does a heal remove the dirty mark at its end? With {@code copied}, a source was dirty, too.
   * With {@code cleared}, no further clear will come.
   */
  REMOVES_MARK(
      """
      cleared  copied  written  residue  mark
      no       yes     *        *        *             NO
      no       no      yes      *        ended         NO
      no       no      no       *        ended         YES
      no       no      *        *        listed        YES
      no       no      *        *        current       NO
      yes      *       *        yes      *             YES
      yes      *       *        no       ended,listed  YES
      yes      *       *        no       current       NO
      """),

  /** May a repair end now? The last mark goes only when all bytes are durable (I5). */
  MAY_FINISH(
      """
      dirty  busy  bytes
      yes    *     *              YES
      no     yes   *              WAIT
      no     no    synced         YES
      no     no    unsynced       SYNC
      no     no    stale,stopped  STOPPED
      """),

  /**
   * Is the copy whole though its settling has failed? If a new holder has begun to write, the
   * copies were equal, or it would have no lease. The member must have {@code received} its writes.
   */
  IS_WHOLE_ANYWAY(
      """
      overtaken  received  copy   bytes
      yes        yes       half   !stopped  YES
      yes        yes       half   stopped   NO
      yes        yes       !half  *         NO
      yes        no        *      *         NO
      no         *         *      *         NO
      """),

  /**
   * What becomes of a copy that cannot be healed (I14)? With {@code held}, a source has the object.
   * With {@code bad}, the copy itself has failed the last try.
   */
  GIVES_UP(
      """
      held  copy             missed    bad
      *     deleted          *         *    NO
      no    whole            !write    *    NO
      no    half,lost        !write    *    SPARE
      no    whole,half,lost  write     *    DROP
      no    missing          *         *    DROP
      yes   whole,half,lost  nothing   no   SPARE
      yes   whole,half,lost  nothing   yes  DROP_AND_MARK
      yes   whole,half,lost  !nothing  *    DROP_AND_MARK
      yes   missing          *         *    DROP_AND_MARK
      """),

  /**
   * May giving up lose unsynced writes, so that the set must count as reopened (P3)? With {@code
   * unsynced}, a source could not sync its dirty copy.
   */
  REOPENS(
      """
      held  spared  unsynced
      yes   yes     *         YES
      yes   no      yes       YES
      yes   no      no        NO
      no    *       *         NO
      """),

  /** How does a stopped file go on (I14)? It keeps its bytes, unless it cannot be used at all. */
  RESETS(
      """
      cause   usable
      repair  yes     RESET
      repair  no      REPLACE
      change  yes     RESET
      change  no      REPLACE_IF_HELD
      seal    yes     RESET
      seal    no      NO
      """),

  /**
   * May another member copy from this one? A new run may have lost writes, and the other may not
   * know of the restart yet. A closed set has no better copies (P3).
   */
  SERVES_AS_SOURCE(
      """
      residue  open  in_step
      yes      yes   no       NO
      yes      yes   yes      YES
      yes      no    *        YES
      no       *     *        YES
      """),

  /**
   * Does a clear go on? {@code suspect} is residue in an open set. A mount cannot know what a
   * restart or a failed sync has lost here (I13).
   */
  OBEYS_CLEAR(
      """
      by_mount  suspect  reader  copy           bytes
      yes       yes      *       *              *         NO
      yes       no       yes     missing        *         NO
      yes       no       yes     lost           !stopped  NO
      yes       no       yes     lost           stopped   YES
      yes       no       yes     !lost,missing  *         YES
      yes       no       no      *              *         YES
      no        *        yes     missing        *         NO
      no        *        yes     !missing       *         YES
      no        *        no      *              *         YES
      """);

  final String table;

  Question(String table) {
    this.table = table;
  }
}
