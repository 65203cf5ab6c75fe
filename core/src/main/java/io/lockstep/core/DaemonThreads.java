package io.lockstep.core;

/** Makes threads that do not keep the process alive. Immutable. */
public final class DaemonThreads {
  private DaemonThreads() {}

  public static Thread unstarted(String name, Runnable task) {
    Thread thread = new Thread(task, name);
    thread.setDaemon(true);
    return thread;
  }

  public static Thread start(String name, Runnable task) {
    Thread thread = unstarted(name, task);
    thread.start();
    return thread;
  }

  /** Treats a failure as if it had ended this thread. For tasks whose executor would hide it. */
  public static void reportUncaught(Throwable failure) {
    Thread thread = Thread.currentThread();
    thread.getUncaughtExceptionHandler().uncaughtException(thread, failure);
  }
}
