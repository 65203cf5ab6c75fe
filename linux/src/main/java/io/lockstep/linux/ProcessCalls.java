package io.lockstep.linux;

import jnr.ffi.Pointer;

/** The calls for this process and its children. See {@link LibC}. */
public interface ProcessCalls {
  ProcessCalls PROCESSES = LibC.bind(ProcessCalls.class);

  int getuid();

  int getgid();

  int unshare(int flags);

  int fchdir(int fd);

  int kill(int pid, int signal);

  int posix_spawn_file_actions_init(Pointer actions);

  int posix_spawn_file_actions_adddup2(Pointer actions, int from, int to);

  int posix_spawn_file_actions_destroy(Pointer actions);

  /** Returns 0 or an errno. The arrays come from {@link NativeText#array}. */
  int posix_spawn(
      int[] pid, String file, Pointer actions, long attributes, Pointer words, Pointer environment);

  /** Returns 0 or an errno. jnr-ffi ends each array with a null pointer. */
  int posix_spawnp(
      int[] pid, String file, long actions, long attributes, String[] words, String[] environment);

  int execvp(String program, String[] words);

  int waitpid(int pid, long status, int options);
}
