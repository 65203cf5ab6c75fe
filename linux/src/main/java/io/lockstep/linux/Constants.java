package io.lockstep.linux;

import jnr.constants.platform.OpenFlags;

/**
 * The numbers of Linux on x86-64 and aarch64 that several classes need, or that differ between the
 * two. They come from jnr-constants if it has them. Immutable.
 */
public final class Constants {
  public static final int O_RDONLY = OpenFlags.O_RDONLY.intValue();
  public static final int O_WRONLY = OpenFlags.O_WRONLY.intValue();
  public static final int O_RDWR = OpenFlags.O_RDWR.intValue();
  public static final int O_CREAT = OpenFlags.O_CREAT.intValue();
  public static final int O_NONBLOCK = OpenFlags.O_NONBLOCK.intValue();
  public static final int O_DIRECTORY = OpenFlags.O_DIRECTORY.intValue();
  public static final int O_NOFOLLOW = OpenFlags.O_NOFOLLOW.intValue();
  public static final int O_CLOEXEC = OpenFlags.O_CLOEXEC.intValue();
  public static final int O_PATH = 010000000;

  public static final int AT_FDCWD = -100;
  public static final int AT_REMOVEDIR = 0x200;
  public static final int AT_EMPTY_PATH = 0x1000;

  public static final int SEEK_DATA = 3;
  public static final int SEEK_HOLE = 4;

  public static final int POLLIN = 1;
  public static final int POLLERR = 8;

  private static final boolean ARM = "aarch64".equals(System.getProperty("os.arch"));

  // System calls that glibc 2.28 has no function for.
  public static final int SYS_GETDENTS64 = ARM ? 61 : 217;
  public static final int SYS_MKNODAT = ARM ? 33 : 259;
  public static final int SYS_KCMP = ARM ? 272 : 312;
  public static final int SYS_OPEN_TREE = 428;
  public static final int SYS_MOVE_MOUNT = 429;
  public static final int SYS_FSOPEN = 430;
  public static final int SYS_FSCONFIG = 431;
  public static final int SYS_FSMOUNT = 432;
  public static final int SYS_FSPICK = 433;
  public static final int SYS_MOUNT_SETATTR = 442;

  private Constants() {}
}
