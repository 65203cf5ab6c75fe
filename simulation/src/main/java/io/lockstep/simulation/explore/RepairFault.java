package io.lockstep.simulation.explore;

/** What may go wrong in the model of repair, as the command line spells it. */
enum RepairFault {
  absence,
  power,
  sync,
  mount,
  unreadable,
  old
}
