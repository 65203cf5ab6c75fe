package io.lockstep.simulation.explore;

import io.lockstep.core.MemberMode;
import io.lockstep.core.Token;
import io.lockstep.simulation.check.Violation;
import io.lockstep.storage.marks.MarkRules;
import io.lockstep.storage.marks.Regions;
import io.lockstep.storage.repair.CopyRepair;
import io.lockstep.storage.repair.CopyState;
import io.lockstep.storage.repair.RepairTable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * One object of one or two blocks on its members, with a writer, heal, settling and faults. All
 * decisions about a copy are those of production. It leaves out checksums, deletions, and the
 * repair that resumes. All members adopt an epoch at once. Immutable once it was made.
 */
final class RepairWorld implements World<RepairWorld>, RepairMember.Surroundings, Cloneable {

  /**
   * The bounds of one search. With {@code healing}, it begins with a member that has just returned.
   */
  record Bounds(int members, boolean healing, int changes, int faults, List<RepairFault> kinds) {}

  private static final MarkRules BY_BLOCK =
      new MarkRules() {
        @Override
        protected long regionBytes() {
          return RepairMember.BLOCK;
        }
      };

  private final CopyRepair repair;
  private final Bounds bounds;
  private List<RepairMember> members = List.of();
  private List<RepairRun> runs = List.of();
  private RepairWriter writer = new RepairWriter();
  private RepairMaster master = new RepairMaster();
  private long epoch;
  private String firstContent = "";
  private int faultsLeft;

  /** Whether the master has once settled the file for a bad copy or a mark without an owner. */
  private boolean swept;

  /** What the next use of a disk meets in this step. */
  private @Nullable RepairFault armed;

  private Supplier<String> event = () -> "";
  private String effects = "";
  private List<Violation> violations = List.of();
  private @Nullable List<Consumer<RepairWorld>> moves;

  RepairWorld(RepairTable table, Bounds bounds) {
    this.repair = new CopyRepair(table, BY_BLOCK);
    this.bounds = bounds;
    this.faultsLeft = bounds.faults;
  }

  @Override
  public CopyRepair repair() {
    return repair;
  }

  @Override
  public long epoch() {
    return epoch;
  }

  @Override
  public RepairMember member(int id) {
    return members.get(id);
  }

  @Override
  public boolean isSettling() {
    return !master.isIdle();
  }

  @Override
  public void settle(Token seal) {
    master.begin(seal);
  }

  @Override
  public void onSettled(String content) {
    writer.onSettled(content);
  }

  @Override
  public void startCopy(int member, Token seal, int source) {
    runs.add(new RepairRun(this, member, seal, source));
  }

  @Override
  public void onCopyEnded(RepairMember member, Token seal, boolean done) {
    runs.removeIf(run -> run.id == member.id && !run.isHeal());
    master.onCopyEnded(member, seal, done);
  }

  @Override
  public List<RepairMember> readers() {
    return where(RepairMember::isReader);
  }

  @Override
  public List<RepairMember> writers() {
    return where(each -> each.mode != MemberMode.ERR);
  }

  private List<RepairMember> where(Predicate<RepairMember> wanted) {
    List<RepairMember> found = new ArrayList<>(members);
    found.removeIf(wanted.negate());
    return found;
  }

  @Override
  public List<Integer> ids(MemberMode mode) {
    return members.stream().filter(each -> each.mode == mode).map(each -> each.id).toList();
  }

  @Override
  public Set<Integer> behind(int self) {
    return members.stream()
        .filter(each -> !each.isReader() && each.id != self)
        .map(each -> each.id)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  @Override
  public boolean isWritable() {
    return readers().size() >= RepairWriter.MIN_REPLICAS;
  }

  @Override
  public boolean mayHave(RepairFault fault) {
    return faultsLeft > 0 && bounds.kinds.contains(fault);
  }

  @Override
  public int[] events() {
    return IntStream.range(0, moves().size()).toArray();
  }

  private List<Consumer<RepairWorld>> moves() {
    if (moves == null && members.isEmpty()) {
      moves = List.of(next -> next.create("a"), next -> next.create("ab"));
    } else if (moves == null) {
      moves = new ArrayList<>();
      addWork();
      List<Consumer<RepairWorld>> work = List.copyOf(moves);
      if (mayHave(RepairFault.sync)
          && !where(each -> each.copy().bytes() != CopyState.Bytes.SYNCED || !runs.isEmpty())
              .isEmpty()) {
        work.forEach(move -> moves.add(next -> move.accept(next.arm(RepairFault.sync))));
      }
      if (mayHave(RepairFault.unreadable) && runs.stream().anyMatch(RepairRun::reads)) {
        work.forEach(move -> moves.add(next -> move.accept(next.arm(RepairFault.unreadable))));
      }
      members.forEach(this::addFaults);
    }
    return moves;
  }

  private void create(String content) {
    tell(() -> "the file is '" + content + "'; * is a dirty mark, and a dot is a block of zeros");
    firstContent = content;
    writer.start(content, bounds.changes);
    IntStream.range(0, bounds.members)
        .forEach(id -> members.add(new RepairMember(this, id, content)));
    if (bounds.healing) {
      become(members.getFirst(), MemberMode.WO);
    }
  }

  private void addWork() {
    writer.nextContents().forEach(content -> moves.add(next -> next.writer.begin(content)));
    writer.receivers().forEach(id -> moves.add(next -> next.writer.reach(next.members.get(id))));
    for (RepairRun run : runs) {
      int index = runs.indexOf(run);
      run.sources().forEach(source -> moves.add(next -> next.runs.get(index).advance(source)));
    }
    if (master.canAdvance() && runs.stream().allMatch(RepairRun::isHeal)) {
      master.firsts().forEach(first -> moves.add(next -> next.master.advance(first)));
    }
    if (!swept
        && master.isIdle()
        && readers().stream()
            .anyMatch(each -> each.lacks() || (writer.isIdle() && !each.marks.isSettled()))) {
      moves.add(RepairWorld::sweep);
    }
    if (!writer.isIdle() && mayHave(RepairFault.mount)) {
      moves.add(RepairWorld::killMount);
    }
  }

  private void sweep() {
    tell(() -> "the master finds a mark");
    swept = true;
    writer.end(/* reopened= */ false);
  }

  private void killMount() {
    tell(() -> "the mount dies");
    faultsLeft--;
    writer.end(/* reopened= */ false);
  }

  private void addFaults(RepairMember member) {
    if (member.mode == MemberMode.ERR) {
      add(member, "returns", 0, (next, it) -> next.become(it, MemberMode.WO));
    } else if (member.restarted) {
      add(member, "registers", 0, RepairWorld::onRegistered);
    } else if (mayHave(RepairFault.absence) && canDoWithout(member)) {
      add(member, "falls silent", 1, RepairWorld::takeOut);
    }
    if (mayHave(RepairFault.power) && !member.restarted) {
      add(member, "loses power", 1, RepairWorld::cutPower);
    }

    if (mayHave(RepairFault.old)
        && readers().stream().anyMatch(each -> each != member && each.serves())) {
      add(member, "gets an old directory", 1, RepairWorld::rollBack);
    }
  }

  private void add(
      RepairMember member, String what, int faults, BiConsumer<RepairWorld, RepairMember> action) {
    int id = member.id;
    moves.add(next -> {
      next.tell(() -> next.members.get(id).name() + " " + what);
      next.faultsLeft -= faults;
      action.accept(next, next.members.get(id));
    });
  }

  private void cutPower(RepairMember member) {
    member.cutPower();
    runs.removeIf(run -> run.id == member.id);
  }

  private void rollBack(RepairMember member) {
    member.goBackTo(firstContent);
    member.old = true;
    cutPower(member);
    takeOut(member);
  }

  private boolean canDoWithout(RepairMember member) {
    return !member.isReader()
        || readers().stream().anyMatch(each -> each != member && !each.restarted);
  }

  private void onRegistered(RepairMember member) {
    if (canDoWithout(member)) {
      takeOut(member);
    } else {
      readers().forEach(each -> each.restarted = false);
      onHealed(member, /* reopens= */ true);
    }
  }

  /** The last member in step stays (P3). */
  @Override
  public void takeOut(RepairMember member) {
    if (canDoWithout(member)) {
      become(member, MemberMode.ERR);
    }
  }

  @Override
  public void onHealed(RepairMember member, boolean reopens) {
    member.old = false;
    become(member, MemberMode.RW);
    if (reopens) {
      effects = "the set reopens";
      members.forEach(each -> each.doubted = false);
      writer.end(/* reopened= */ true);
    }
  }

  /** Begins the next epoch, and with it all work anew. */
  private void become(RepairMember member, MemberMode mode) {
    member.mode = mode;
    member.restarted = false;
    epoch++;
    runs.forEach(RepairRun::abandon);
    runs.clear();
    for (RepairMember each : members) {
      each.received = List.of();
      each.claimed = false;
      if (each.mode == MemberMode.WO && !each.restarted) {
        runs.add(new RepairRun(this, each.id, Token.NONE, 0));
      }
    }
    writer.onEpoch();
    master.retry();
  }

  private RepairWorld arm(RepairFault fault) {
    armed = fault;
    return this;
  }

  @Override
  public boolean strikes(RepairFault fault) {
    if (armed != fault || faultsLeft == 0) {
      return false;
    }
    armed = null;
    faultsLeft--;
    effects = fault == RepairFault.sync ? "the sync fails" : "the file cannot be read";
    return true;
  }

  @Override
  public void tell(Supplier<String> words) {
    event = words;
  }

  @Override
  public RepairWorld after(int code) {
    try {
      RepairWorld next = copy();
      moves().get(code).accept(next);
      next.where(RepairMember::serves).forEach(next::check);
      return next;
    } catch (CloneNotSupportedException e) {
      throw new AssertionError(e);
    }
  }

  private RepairWorld copy() throws CloneNotSupportedException {
    RepairWorld next = (RepairWorld) clone();
    next.members = new ArrayList<>(members.size());
    for (RepairMember member : members) {
      next.members.add(member.copyFor(next));
    }
    next.runs = new ArrayList<>(runs.size());
    for (RepairRun run : runs) {
      next.runs.add(run.copyFor(next));
    }
    next.writer = writer.copyFor(next);
    next.master = master.copyFor(next);
    next.moves = null;
    next.armed = null;
    next.effects = "";
    return next;
  }

  private void check(RepairMember member) {
    if (!writer.hasConfirmed(member.bytes)) {
      violate("wrong bytes", member, "serves old bytes, or bytes that nobody wrote (P2, P10)");
    } else if (member.marks.isSettled()
        ? !member.disk.equals(member.bytes)
        : !writer.hasSynced(member.disk)) {
      violate("not durable", member, "has bytes only in memory that count as synced (I5)");
    }
    for (RepairMember other : members) {
      if (other.serves() && !other.bytes.equals(member.bytes) && master.isIdle()) {
        int block = Arrays.mismatch(member.bytes.toCharArray(), other.bytes.toCharArray());
        Regions marked =
            member.marks.regions().unsettled().union(other.marks.regions().unsettled());
        if ((member.marks.isSettled() && other.marks.isSettled())
            || !marked.covers(RepairMember.region(block, block + 1))) {
          violate(
              "unmarked difference",
              member,
              "differs from " + other.name() + " where no mark says so (I13)");
        }
      }
    }
  }

  /** Before a copy becomes missing. A pending mark about it is reason enough to distrust it. */
  @Override
  public void checkDispensable(RepairMember member) {
    List<RepairMember> good =
        where(each ->
            !each.marks.isMissing()
                && !(each == member ? each.unreadable : each.failsRead())
                && writer.hasSynced(each.bytes));
    if (good.equals(List.of(member))
        && !member.old
        && where(each -> each.marks.hasPendingFor(member.id)).isEmpty()) {
      violate("last copy dropped", member, "gives up the last good copy (I14)");
    }
  }

  private void violate(String kind, RepairMember member, String what) {
    violations =
        violations.isEmpty()
            ? List.of(new Violation(kind, member.name() + " " + what, true))
            : violations;
  }

  @Override
  public List<Violation> violations() {
    return violations;
  }

  @Override
  public String key() {
    String[] states =
        members.stream()
            .map(each -> each.describe() + writer.hasAnswerOf(each.id))
            .toArray(String[]::new);
    List<RepairMember> order = new ArrayList<>(members);
    order.sort(Comparator.comparing(member -> states[member.id]));
    RepairKey key =
        new RepairKey(new StringBuilder(256), epoch, order.stream().map(each -> each.id).toList());
    key.add(mayHave(RepairFault.old) ? firstContent : "", faultsLeft, swept);
    for (RepairMember member : order) {
      key.add(states[member.id]);
      key.addPending(member.marks);
      key.addPending(member.afterPowerCut());
      for (RepairRun run : runs) {
        if (run.id == member.id) {
          run.describe(key);
        }
      }
    }
    writer.describe(key);
    master.describe(key);
    return key.text().toString();
  }

  @Override
  public Step step() {
    return new Step(event.get(), effects, members.toString());
  }
}
