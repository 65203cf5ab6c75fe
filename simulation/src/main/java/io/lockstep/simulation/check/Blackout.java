package io.lockstep.simulation.check;

/** Tells which files have a piece in a set that has just lost its last member in step. */
public interface Blackout {
  Blackout TOTAL =
      new Blackout() {
        @Override
        public boolean hits(String name) {
          return true;
        }

        @Override
        public boolean hits(long inode) {
          return true;
        }
      };

  /** For the file with this name in the root of the volume. */
  boolean hits(String name);

  boolean hits(long inode);
}
