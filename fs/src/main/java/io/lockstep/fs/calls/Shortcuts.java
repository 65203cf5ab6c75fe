package io.lockstep.fs.calls;

import java.util.function.BooleanSupplier;

/**
 * Allows the fast paths that leave something behind which only this process knows (P17). A mount
 * <i>lends</i> names and attributes to the kernel (P14). It <i>holds</i> changes of names and the
 * bytes of closed files (P18), times, and delegated locks (P21). Safe for threads.
 */
public interface Shortcuts {
  /** For a mount that ends with its process. */
  Shortcuts ALL = new Fixed(true);

  Shortcuts NONE = new Fixed(false);

  /**
   * To be called before the kernel may cache an entry. If it returns false, the caller lends
   * nothing.
   */
  boolean tryLend();

  /** False if {@link #tryHold} would refuse, so that a delegation is of no use. */
  boolean mayHold();

  /**
   * Runs a step that may leave something held, unless that is not allowed now.
   *
   * @param step returns whether it has left something
   * @return whether the step has run and returned true
   */
  boolean tryHold(BooleanSupplier step);

  /** A program has synced this inode, so a later change of it may be a commit (P18). */
  void onSynced(long inode);

  /** Always gives the same answer. Immutable. */
  record Fixed(boolean allowed) implements Shortcuts {
    @Override
    public boolean tryLend() {
      return allowed;
    }

    @Override
    public boolean mayHold() {
      return allowed;
    }

    @Override
    public boolean tryHold(BooleanSupplier step) {
      return allowed && step.getAsBoolean();
    }

    @Override
    public void onSynced(long inode) {}
  }
}
