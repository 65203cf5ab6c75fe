package io.lockstep.tools.check;

/** Receives the progress of a check. */
public interface CheckProgress {
  /** Tells nobody. */
  CheckProgress SILENT =
      new CheckProgress() {
        @Override
        public void onSet(long set, long files) {}

        @Override
        public void onFile(long bytes) {}

        @Override
        public void onSetEnd() {}
      };

  /** The check of a replica set begins; {@code files} is roughly the number of its files. */
  void onSet(long set, long files);

  /** So much of a large file is compared. */
  default void onPart(long doneBytes, long sizeBytes) {}

  /** One more file was compared. */
  void onFile(long bytes);

  /** The check of the replica set has ended. */
  void onSetEnd();
}
