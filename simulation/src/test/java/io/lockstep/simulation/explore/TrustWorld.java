package io.lockstep.simulation.explore;

import io.lockstep.core.DecisionTable;
import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.sets.RestorePhase;
import io.lockstep.metadata.sets.TrustTable.Copy;
import io.lockstep.metadata.sets.TrustTable.Verdict;
import io.lockstep.simulation.explore.TrustDaemon.Database;
import io.lockstep.simulation.explore.TrustDaemon.Replica;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/**
 * One replica set through restores, rollbacks, damage and moves (P30, P31, P36). Daemons stop and
 * start at any time. After each event, all running ones register and get the newest configuration.
 * The backup and the images of the disks are from the first world, until an event renews them.
 * Immutable once it was made.
 */
final class TrustWorld implements World<TrustWorld> {
  /** A scene names how often each event before {@link #SWITCH} may happen. The others are free. */
  enum Event {
    /** All members take a write, and the stamp rises. */
    WRITE,
    /** The same, but members that do not answer are logged ERR first. */
    PARTIAL_WRITE,
    /** A write just before a fault: the stamp does not rise. */
    LAST_WRITE,
    BACKUP,
    RESTORE,
    ACCEPT_OLD,
    /** The last daemon joins, and the first one leaves once that is healed. */
    MOVE,
    IMAGE,
    ROLLBACK,
    DAMAGE,
    GIVE_UP,
    REBUILD,
    SWITCH,
    TAKE_OVER,
    HEAL,
    STEP_DOWN,
    OPEN,
    LEAVE;

    boolean namesDaemon() {
      return compareTo(IMAGE) >= 0 && compareTo(OPEN) < 0;
    }
  }

  /**
   * @param byStamps whether the log knows old directories by their stamps
   * @param byVersions a trial of what the product lacks: the log and each replica store a version
   *     for each object, reads compare them, and heal keeps the higher one
   */
  private record Scene(int replicas, boolean hasLastWrite, boolean byStamps, boolean byVersions) {}

  private static final List<Event> EVENTS = List.of(Event.values());
  private static final int DAEMONS_MAX = 8;

  private final Scene scene;
  private final List<TrustDaemon> daemons;
  private final List<Event> left = new ArrayList<>();
  private final List<Violation> violations = new ArrayList<>();
  private TrustMaster master;
  private TrustMaster backup;
  private int written;
  private int restores;
  private int last;

  /** The confirmed writes whose loss no operator has accepted. */
  private int promised;

  /**
   * @param words such as "3/2 write restore restore": replicas and min-replicas, and then the
   *     events. "versions" and "no_stamps" belong to the trial of versions.
   */
  TrustWorld(DecisionTable<Verdict> table, String words) {
    List<String> all = List.of(words.toUpperCase(Locale.ROOT).split("[ /]+", -1));
    scene =
        new Scene(
            Integer.parseInt(all.get(0)),
            all.contains("LAST_WRITE"),
            !all.contains("NO_STAMPS"),
            all.contains("VERSIONS"));
    all.stream()
        .skip(2)
        .filter(word -> !word.equals("NO_STAMPS") && !word.equals("VERSIONS"))
        .forEach(word -> left.add(Event.valueOf(word)));
    daemons =
        IntStream.range(0, scene.replicas() + Collections.frequency(left, Event.MOVE))
            .mapToObj(TrustDaemon::new)
            .toList();
    List<TrustDaemon> first = daemons.subList(0, scene.replicas());
    List<Member> members =
        first.stream().map(each -> new Member(each.index + 1, each.id, MemberMode.RW, 0)).toList();
    master =
        new TrustMaster(
            table, daemons, new SetConfig(1, 1, Integer.parseInt(all.get(1)), true, members));
    first.forEach(each -> each.create(master.config()));
    master.hearAll(true);
    daemons.forEach(TrustWorld::tryImage);
    backup = master;
  }

  private TrustWorld(TrustWorld from) {
    scene = from.scene;
    daemons = from.daemons.stream().map(TrustDaemon::copy).toList();
    left.addAll(from.left);
    master = new TrustMaster(from.master, daemons);
    backup = from.backup;
    written = from.written;
    restores = from.restores;
    promised = from.promised;
  }

  @Override
  public int[] events() {
    IntStream.Builder codes = IntStream.builder();
    for (Event event : EVENTS) {
      if (event.compareTo(Event.SWITCH) >= 0 || may(event)) {
        for (int i = 0; i < (event.namesDaemon() ? daemons.size() : 1); i++) {
          TrustWorld trial = new TrustWorld(this);
          if (trial.tryEvent(event, trial.daemons.get(i))) {
            codes.add(EVENTS.indexOf(event) * DAEMONS_MAX + i);
          }
        }
      }
    }
    return codes.build().toArray();
  }

  @Override
  public TrustWorld after(int code) {
    Event event = EVENTS.get(code / DAEMONS_MAX);
    TrustWorld next = new TrustWorld(this);
    next.tryEvent(event, next.daemons.get(code % DAEMONS_MAX));
    next.last = code;
    next.left.remove(event);
    next.master.hearAll(scene.byStamps());
    next.check(
        event == Event.ROLLBACK ? 0 : stored(),
        event == Event.STEP_DOWN && !master.serving().isEmpty());
    return next;
  }

  private boolean tryEvent(Event event, TrustDaemon daemon) {
    return switch (event) {
      case WRITE, PARTIAL_WRITE, LAST_WRITE -> tryWrite(event);
      case BACKUP -> tryBackUp();
      case RESTORE -> tryRestore();
      case ACCEPT_OLD -> tryAcceptOld();
      case MOVE -> tryJoin();
      case IMAGE -> may(Event.ROLLBACK) && tryImage(daemon);
      case ROLLBACK -> tryRollBack(daemon);
      case DAMAGE -> tryDamage(daemon);
      case GIVE_UP -> tryGiveUp(daemon);
      case REBUILD -> tryRebuild(daemon);
      case SWITCH -> trySwitch(daemon);
      case TAKE_OVER ->
          master.phase() == RestorePhase.SEARCHING
              && daemon.answers()
              && master.tryTakeOver(daemon);
      case HEAL -> tryHeal(daemon);
      case STEP_DOWN -> tryStepDown(daemon);
      case OPEN -> tryOpen();
      case LEAVE -> tryLeave();
    };
  }

  private boolean may(Event event) {
    return left.contains(event);
  }

  // ---- programs and faults

  private boolean tryWrite(Event event) {
    SetConfig config = master.config();
    List<TrustDaemon> serving = master.serving();
    int needed =
        event == Event.PARTIAL_WRITE
            ? config.minReplicas()
            : Math.max(config.minReplicas(), config.members().size());
    if (!config.open() || serving.size() < needed) {
      return false;
    }
    if (serving.size() < config.readers().size()) {
      master.log(config.next(withoutSilent()));
    }
    int write = 1 << written++;
    int missed = 0;
    for (Member member : master.config().members()) {
      missed |= member.takesWrites() ? 0 : write << shift(master.daemon(member.daemon()));
    }
    for (TrustDaemon each : serving) {
      each.replica = each.replica.with(each.writes() | write, each.replica.pending() | missed);
    }
    promised |= write;
    master.versions |= scene.byVersions() ? write : 0;
    master.stamp += event == Event.LAST_WRITE ? 0 : 10;
    return true;
  }

  private static int shift(TrustDaemon daemon) {
    return daemon.index * TrustDaemon.WRITES_MAX;
  }

  private List<Member> withoutSilent() {
    return master.config().members().stream()
        .map(each -> master.daemon(each.daemon()).answers() ? each : each.with(MemberMode.ERR, 0))
        .toList();
  }

  private static boolean trySwitch(TrustDaemon daemon) {
    daemon.stop();
    daemon.up = !daemon.up;
    return true;
  }

  private static boolean tryImage(TrustDaemon daemon) {
    daemon.imageStamp = daemon.stamp;
    daemon.image = daemon.replica;
    return true;
  }

  /** The image must be from an earlier stamp, unless the scene is about what stamps cannot see. */
  private boolean tryRollBack(TrustDaemon daemon) {
    boolean older = daemon.imageStamp < daemon.stamp || scene.hasLastWrite();
    daemon.stop();
    daemon.database = Database.SOUND;
    daemon.stamp = daemon.imageStamp;
    daemon.replica = daemon.image;
    return older;
  }

  private static boolean tryDamage(TrustDaemon daemon) {
    boolean possible = daemon.answers() && daemon.database == Database.SOUND;
    daemon.database = Database.FAILING;
    return possible;
  }

  // ---- the operator

  private boolean tryBackUp() {
    backup = new TrustMaster(master, daemons);
    return may(Event.RESTORE);
  }

  private boolean tryRestore() {
    master = new TrustMaster(backup, daemons);
    master.onRestore(++restores);
    return true;
  }

  /** The operator accepts the loss of all writes that no running member has. */
  private boolean tryAcceptOld() {
    Member source = master.judge().fallback();
    List<TrustDaemon> members =
        master.config().members().stream().map(each -> master.daemon(each.daemon())).toList();
    if (source == null
        || master.daemon(source.daemon()).database == Database.DAMAGED
        || members.stream().anyMatch(each -> !each.up && !master.isGone(each))) {
      return false;
    }
    accept(each -> each.up && each.database != Database.DAMAGED && members.contains(each));
    master.fallBack(source);
    return true;
  }

  private boolean tryGiveUp(TrustDaemon daemon) {
    boolean possible = !daemon.up && !master.isGone(daemon);
    master.gone |= 1 << daemon.index;
    accept(each -> !master.isGone(each));
    return possible;
  }

  private void accept(Predicate<TrustDaemon> kept) {
    promised &= writesOf(kept);
    master.versions &= promised;
  }

  private boolean tryRebuild(TrustDaemon daemon) {
    boolean allowed =
        master.config().memberOn(daemon.id) != null
            && master.judge().judge(daemon.id, Copy.SUSPECT, null) == Verdict.HEAL;
    if (allowed) {
      master.renumber(daemon);
    }
    return allowed;
  }

  // ---- the leader's own steps

  private boolean tryStepDown(TrustDaemon daemon) {
    boolean released =
        daemon.registered && daemon.database == Database.FAILING && master.releases(daemon);
    daemon.stop();
    return released;
  }

  private boolean tryOpen() {
    SetConfig config = master.config();
    long expected =
        config.readers().stream()
            .filter(each -> !master.isGone(master.daemon(each.daemon())))
            .count();
    if (master.phase() != RestorePhase.COMPARING
        || master.serving().size() < Math.max(1, Math.min(config.minReplicas(), expected))) {
      return false;
    }
    master.log(
        new SetConfig(
            1,
            config.epoch() + 1,
            config.minReplicas(),
            true,
            config.epoch() + 1,
            withoutSilent()));
    master.versions |= scene.byVersions() ? writesOf(TrustDaemon::answers) : 0;
    return true;
  }

  private boolean tryHeal(TrustDaemon daemon) {
    SetConfig config = master.config();
    Member member = config.memberOn(daemon.id);
    List<TrustDaemon> sources = master.serving();
    if (!config.open()
        || member == null
        || member.takesWrites()
        || !daemon.answers()
        || sources.size() < config.readers().size()) {
      return false;
    }
    int all = (1 << TrustDaemon.WRITES_MAX) - 1;
    Replica source = sources.get(0).replica;
    int compared = daemon.replica.rebuilding() ? all : source.pending() >> shift(daemon) & all;
    int kept = scene.byVersions() ? daemon.writes() : daemon.writes() & ~compared;
    daemon.replica = daemon.replica.with(kept | (source.writes() & compared), source.pending());
    master.log(
        config.next(
            config.members().stream()
                .map(each -> each.equals(member) ? each.with(MemberMode.RW, 0) : each)
                .toList()));
    for (TrustDaemon each : master.serving()) {
      each.replica =
          each.replica.with(each.writes(), each.replica.pending() & ~(all << shift(daemon)));
    }
    return true;
  }

  private boolean tryJoin() {
    SetConfig config = master.config();
    TrustDaemon spare = daemons.get(daemons.size() - Collections.frequency(left, Event.MOVE));
    if (!config.open()
        || !spare.registered
        || spare.replica != null
        || config.memberOn(spare.id) != null
        || config.members().size() > scene.replicas()) {
      return false;
    }
    List<Member> members = new ArrayList<>(config.members());
    members.add(new Member(master.nextMember(), spare.id, MemberMode.ERR, 0));
    master.log(config.next(members));
    return true;
  }

  private boolean tryLeave() {
    SetConfig config = master.config();
    List<Member> staying = config.members().subList(1, config.members().size());
    if (!config.open()
        || staying.size() < scene.replicas()
        || !staying.stream()
            .allMatch(each -> each.takesWrites() && master.daemon(each.daemon()).answers())) {
      return false;
    }
    master.log(config.next(staying));
    return true;
  }

  // ---- the promises

  private int writesOf(Predicate<TrustDaemon> counted) {
    return daemons.stream()
        .filter(counted)
        .mapToInt(TrustDaemon::writes)
        .reduce(0, (a, b) -> a | b);
  }

  /** The writes that some disk has, even in quarantine. */
  private int stored() {
    return daemons.stream()
        .mapToInt(each -> each.quarantine)
        .reduce(writesOf(each -> true), (a, b) -> a | b);
  }

  /**
   * @param before the writes that must still be on some disk
   * @param served whether some member must still answer
   */
  private void check(int before, boolean served) {
    List<TrustDaemon> serving = master.serving();
    if (master.config().readers().isEmpty() || (served && serving.isEmpty())) {
      violations.add(
          new Violation("no source", "the leader has dropped the last member in step", true));
    }
    // With versions, a member refuses to read what it lacks.
    int readable = promised & ~master.versions;
    if (master.config().open()
        && serving.stream().anyMatch(each -> (readable & ~each.writes()) != 0)) {
      violations.add(new Violation("old bytes", "a member in step lacks a confirmed write", false));
    }
    int unsafe = promised & ~writesOf(each -> true);
    if (daemons.stream().anyMatch(each -> (each.abandoned & unsafe) != 0)) {
      violations.add(
          new Violation("abandoned", "a damaged daemon has put aside a last copy", true));
    }
    if ((before & ~stored()) != 0) {
      violations.add(
          new Violation("destroyed", "the last copy of a confirmed write is gone", true));
    }
  }

  @Override
  public List<Violation> violations() {
    return violations;
  }

  @Override
  public String key() {
    StringBuilder text = describe(may(Event.ROLLBACK)).append(left);
    if (may(Event.RESTORE)) {
      backup.describe(text);
    }
    return text.toString();
  }

  private StringBuilder describe(boolean withImages) {
    StringBuilder text = new StringBuilder(256).append("promised ").append(promised).append(", ");
    master.describe(text);
    daemons.forEach(each -> each.describe(text, withImages));
    return text;
  }

  @Override
  public Step step() {
    Event event = EVENTS.get(last / DAEMONS_MAX);
    String daemon = event.namesDaemon() ? " " + (char) ('A' + last % DAEMONS_MAX) : "";
    return new Step(event + daemon, "", describe(false).toString());
  }
}
