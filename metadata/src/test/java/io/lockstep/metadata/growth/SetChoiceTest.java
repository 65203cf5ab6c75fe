package io.lockstep.metadata.growth;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.core.Member;
import io.lockstep.core.MemberMode;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.growth.DiskPool.Disk;
import io.lockstep.metadata.growth.DiskPool.Space;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

/** Sets of three replicas on disks of 200 GiB, so the target of a set is 10 GiB. */
class SetChoiceTest {
  private static final long GIB = 1L << 30;

  private final List<SetChoice.Filled> sets = new ArrayList<>();

  private IntFunction<String> zones = disk -> "";
  private Predicate<UUID> inClass = daemon -> true;
  private Predicate<UUID> slow = daemon -> false;

  @Test
  void slowDiskGetsNewFilesOnlyIfNoSetCanDoWithoutIt() {
    slow = id(0)::equals;
    add(10, 0, 1, 2);
    assertThat(with(190, 190, 190).wanted(1)).hasSize(3);
    SetConfig spare = add(0, 0, 1, 2);
    assertThat(with(190, 190, 190).wanted(3)).isEmpty();
    assertThat(with(190, 190, 190).offers()).containsExactly(spare);
    long[] four = {190, 190, 190, 100};
    assertThat(with(four).wanted(1)).containsOnly(id(1), id(2), id(3));
    SetConfig fast = add(0, 1, 2, 3);
    assertThat(with(four).offers()).containsExactly(fast);
    assertThat(with(four).wanted(3)).isEmpty();
  }

  @Test
  void setOutsideTheClassGetsASuccessorAndThenNoNewFiles() {
    long[] four = {200, 200, 200, 100};
    inClass = daemon -> !daemon.equals(id(0));
    SetConfig outside = add(0, 0, 1, 2);
    assertThat(with(four).offers()).containsExactly(outside);
    assertThat(with(four).wanted(1)).containsOnly(id(1), id(2), id(3));
    SetConfig inside = add(0, 1, 2, 3);
    assertThat(with(four).offers()).containsExactly(inside);
    assertThat(with(four).wanted(2)).isEmpty();
  }

  @Test
  void idleDisksGetNoSetThatWouldShareAZone() {
    long[] six = {200, 200, 200, 200, 200, 200};
    add(0, 0, 1, 2);
    zones = disk -> "z" + Math.min(2, disk);
    assertThat(with(six).wanted(2)).isEmpty();
    zones = disk -> "z" + disk % 3;
    assertThat(with(six).wanted(2)).hasSize(3);
  }

  @Test
  void successorIsReadyBeforeASetIsFull() {
    add(4, 0, 1, 2);
    assertThat(with(196, 196, 196).wanted(1)).isEmpty();
    sets.clear();
    SetConfig filling = add(5, 0, 1, 2);
    assertThat(with(195, 195, 195).wanted(0)).isEmpty();
    assertThat(with(195, 195, 195).wanted(1)).hasSize(3);
    SetConfig spare = add(0, 0, 1, 2);
    assertThat(with(195, 195, 195).wanted(1)).isEmpty();
    assertThat(with(195, 195, 195).offers()).containsExactly(filling, spare);
  }

  @Test
  void setsStaySmallUntilTheDisksAreFull() {
    SetConfig full = add(10, 0, 1, 2);
    assertThat(with(1, 1, 1).wanted(1)).hasSize(3);
    assertThat(with(0, 0, 0).wanted(1)).isEmpty();
    assertThat(with(0, 0, 0).offers()).containsExactly(full);
    SetConfig spare = add(0, 0, 1, 2);
    assertThat(with(1, 1, 1).wanted(1)).isEmpty();
    assertThat(with(1, 1, 1).offers()).containsExactly(spare);
  }

  @Test
  void crowdedDiskIsLeftIfOthersHaveRoom() {
    add(1, 0, 1, 2);
    assertThat(with(20, 100, 100).wanted(1)).isEmpty();
    assertThat(with(20, 100, 100, 200).wanted(1)).containsOnly(id(1), id(2), id(3));
    SetConfig roomy = add(0, 1, 2, 3);
    assertThat(with(20, 100, 100, 200).offers()).containsExactly(roomy);
  }

  @Test
  void closedSetGetsASuccessorOnlyIfItStaysClosed() {
    SetConfig closed = new SetConfig(1, 2, 2, false, add(0, 0, 1, 2).members());
    sets.set(0, new SetChoice.Filled(closed, 0, 0, false));
    assertThat(with(200, 200, 200).wanted(1)).isEmpty();
    sets.set(0, new SetChoice.Filled(closed, 0, 0, true));
    assertThat(with(200, 200, 200).wanted(1)).hasSize(3);
  }

  @Test
  void mountsSpreadOverIdleDisksAndStayThere() {
    long[] six = {200, 200, 200, 200, 200, 200};
    SetConfig one = add(0, 0, 1, 2);
    assertThat(with(six).wanted(1)).isEmpty();
    assertThat(with(six).wanted(2)).containsOnly(id(3), id(4), id(5));
    SetConfig two = add(0, 3, 4, 5);
    assertThat(with(six).wanted(4)).isEmpty();

    CurrentSets current = new CurrentSets();
    current.onOffers(Map.of(9L, List.of(one, two)), 1);
    assertThat(LongStream.range(0, 4).map(mount -> current.choose(mount, 9).orElseThrow()))
        .containsExactly(1L, 2L, 1L, 2L);
    current.remove(3);
    current.onOffers(Map.of(9L, List.of(two, one)), 2);
    assertThat(LongStream.range(0, 3).map(mount -> current.choose(mount, 9).orElseThrow()))
        .containsExactly(1L, 2L, 1L);
  }

  private SetConfig add(long gibibytes, int... daemons) {
    List<Member> members =
        Arrays.stream(daemons).mapToObj(i -> new Member(i + 1, id(i), MemberMode.RW, 1)).toList();
    SetConfig config = new SetConfig(sets.size() + 1L, 1, 2, true, members);
    sets.add(new SetChoice.Filled(config, gibibytes * GIB, 1, false));
    return config;
  }

  private SetChoice with(long... freeGibibytes) {
    List<Disk> disks = new ArrayList<>();
    for (int i = 0; i < freeGibibytes.length; i++) {
      long free = freeGibibytes[i] * GIB;
      disks.add(
          new Disk(
              id(i),
              "m" + i,
              "f" + i,
              true,
              true,
              new Space(200 * GIB, 200 * GIB - free, free, 1 << 20),
              zones.apply(i)));
    }
    return new SetChoice(new DiskPool(disks, inClass, slow), 3, sets, 1000);
  }

  private static UUID id(int daemon) {
    return new UUID(0, daemon);
  }
}
