package io.lockstep.replication.session;

/** What a call waits for. */
public enum Awaited {
  /** An answer of the leading master. */
  MASTER("the master"),
  /** The lease of a file, which another mount holds, or which is being settled. */
  LEASE("a lease"),
  /** The members of a replica set. */
  REPLICAS("replicas");

  private final String text;

  Awaited(String text) {
    this.text = text;
  }

  /** The words that follow "waits for". */
  public String text() {
    return text;
  }
}
