package io.lockstep.tools.cli.views;

import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cli.options.VolumePath;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SurveySpace;
import io.lockstep.wire.message.SurveySpaceReply;

/**
 * Asks the master what fills a directory. The caller repeats {@link #ask} while the answer only
 * tells progress, which also outlasts a change of the leader. Confined to its caller.
 */
public final class SpaceInquiry {
  private final SurveySpace.Builder question;

  /**
   * @param now whether the answer must have all changes up to the first {@link #ask}
   */
  public SpaceInquiry(VolumePath path, boolean now, int rowsMax, int ownersMax) {
    question =
        SurveySpace.newBuilder()
            .setVolume(path.volume())
            .addAllNames(path.names())
            .setIndexMin(now ? Long.MAX_VALUE : 0)
            .setRowsMax(rowsMax)
            .setOwnersMax(ownersMax);
  }

  public SurveySpaceReply ask(AdminConnection connection) throws Outcome, UserError {
    try {
      Request request = Request.newBuilder().setSurveySpace(question).build();
      SurveySpaceReply reply = connection.ask(request, ClusterOptions.ASK_NS).getSurveySpace();
      question.setIndexMin(reply.getProgress().getIndexMin());
      return reply;
    } catch (Outcome e) {
      switch (e.code()) {
        case NOT_FOUND, NOT_DIRECTORY ->
            throw UserError.failed(
                "%s; name a directory, or leave the name out to see the largest entries there",
                e.getMessage());
        default -> throw e;
      }
    }
  }

  /** What the master is doing, for people. */
  public static String words(SurveySpaceReply.Progress progress) {
    if (progress.getQueued()) {
      return "waiting for other surveys to end";
    }
    return progress.getRowsExpected() == 0
        ? "surveying: " + progress.getRows() + " files so far"
        : "surveying: "
            + Math.min(99, 100 * progress.getRows() / progress.getRowsExpected())
            + " %";
  }
}
