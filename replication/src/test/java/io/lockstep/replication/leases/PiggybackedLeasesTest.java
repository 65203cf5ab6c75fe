package io.lockstep.replication.leases;

import static org.assertj.core.api.Assertions.assertThat;

import io.lockstep.replication.eagerlock.EagerLock;
import io.lockstep.replication.eagerlock.EagerLockRules;
import io.lockstep.wire.message.LeaseMode;
import org.junit.jupiter.api.Test;

/** Tests where the lease ids of a file begin while several proposals are open. */
class PiggybackedLeasesTest {
  @Test
  void proposalIsOutdatedOnlyByALaterUseOfItsOwnFile() {
    PiggybackedLeases leases = new PiggybackedLeases();
    long first = leases.propose(7, LeaseMode.SHARED).lease();
    long second = leases.propose(8, LeaseMode.SHARED).lease();
    leases.onForgotten(8, second + 1);
    assertThat(new EagerLock(leases.base(7), EagerLockRules.PRODUCTION).mayRide(first)).isTrue();
    assertThat(new EagerLock(leases.base(8), EagerLockRules.PRODUCTION).mayRide(second)).isFalse();
  }

  @Test
  void soIsThatOfACreation() {
    PiggybackedLeases leases = new PiggybackedLeases();
    LeaseProposal untouched = leases.propose(LeaseMode.EXCLUSIVE);
    LeaseProposal used = leases.propose(LeaseMode.EXCLUSIVE);
    LeaseProposal opened = leases.propose(LeaseMode.EXCLUSIVE);
    leases.onForgotten(8, leases.base() + 1);
    leases.take(leases.propose(9, LeaseMode.SHARED), 9);

    leases.onCreated(untouched, 7);
    leases.onCreated(used, 8);
    leases.onCreated(opened, 9);

    assertThat(new EagerLock(leases.base(7), EagerLockRules.PRODUCTION).mayRide(untouched.lease()))
        .isTrue();
    assertThat(new EagerLock(leases.base(8), EagerLockRules.PRODUCTION).mayRide(used.lease()))
        .isFalse();
    assertThat(new EagerLock(leases.base(9), EagerLockRules.PRODUCTION).mayRide(opened.lease()))
        .isFalse();
  }
}
