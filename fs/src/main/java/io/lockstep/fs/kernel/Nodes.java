package io.lockstep.fs.kernel;

/**
 * Converts between inodes and the kernel's nodes. The kernel's number of the root is 1, so the root
 * and inode 1 swap their numbers. Every other inode keeps its own. Immutable.
 */
record Nodes(long root) {
  static final long ROOT = 1;

  long node(long inode) {
    if (inode == root) {
      return ROOT;
    }
    return inode == ROOT ? root : inode;
  }

  long inode(long node) {
    return node(MovedDirectories.withoutAlias(node));
  }
}
