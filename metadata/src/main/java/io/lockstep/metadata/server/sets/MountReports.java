package io.lockstep.metadata.server.sets;

import io.lockstep.core.ErrorCode;
import io.lockstep.core.Member;
import io.lockstep.core.SetConfig;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.metadata.server.context.RepeatedLines;
import io.lockstep.metadata.server.sessions.Sessions;
import io.lockstep.metadata.sets.BadPaths;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.ReportMember;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Takes the reports of mounts about members that failed them (P8). If a report is doubtful, this
 * master first calls the member itself. Confined to the master agent.
 */
public final class MountReports {
  private static final Logger LOG = LoggerFactory.getLogger(MountReports.class);

  /** For so long, a new leader may not have heard a daemon that runs. */
  private static final long UNHEARD_NS = TimeUnit.SECONDS.toNanos(1);

  private final MasterContext ports;
  private final CallBacks callBacks;
  private final ReplicaSets board;
  private final Daemons daemons;
  private final Sessions sessions;
  private final BadPaths paths;
  private final RepeatedLines lines = new RepeatedLines();
  private final long beganNs;

  public MountReports(
      MasterContext ports,
      CallBacks callBacks,
      ReplicaSets board,
      Daemons daemons,
      Sessions sessions,
      BadPaths paths) {
    this.ports = ports;
    this.callBacks = callBacks;
    this.board = board;
    this.daemons = daemons;
    this.sessions = sessions;
    this.paths = paths;
    this.beganNs = ports.nowNs();
  }

  public void onReport(long session, ReportMember report, Consumer<Reply> then) {
    ErrorCode code = ErrorCode.ofNumber(report.getCode());
    // A mount behind a bad path repeats its report several times a second.
    String line =
        lines.next(
            "set %s epoch %s: member %s is reported: %s %.300s"
                .formatted(
                    report.getSet(),
                    report.getEpoch(),
                    report.getMember(),
                    code,
                    report.getReason()),
            ports.nowNs());
    if (line != null) {
      LOG.info("{}", line);
    }
    SetConfig config = board.config(report.getSet());
    Member member = config == null ? null : config.member(report.getMember());
    long nowNs = ports.nowNs();
    Daemon daemon = member == null ? null : daemons.get(member.daemon());
    if (daemon != null && daemon.crowding().tryExcuse(code, nowNs)) {
      then.accept(board.current(report.getSet()));
      return;
    }
    String machine = sessions.machine(session);
    boolean doubtful =
        member != null
            && report.getEpoch() == config.epoch()
            && (daemons.isAlive(member.daemon(), nowNs) || nowNs - beganNs < UNHEARD_NS)
            && paths.isDoubtful(member.daemon(), machine, sessions.isShared(session), code, nowNs);
    if (!doubtful) {
      take(report, code, then);
      return;
    }
    callBacks.checkDisk(
        member.daemon(),
        ports.address(member.daemon()),
        report.getSet(),
        answers -> {
          if (answers) {
            keep(report, member, machine, then);
          } else {
            take(report, code, then);
          }
        });
  }

  private void take(ReportMember report, ErrorCode code, Consumer<Reply> then) {
    board.onReport(
        report.getSet(),
        report.getEpoch(),
        report.getMember(),
        report.getIncarnation(),
        code,
        then);
  }

  /** The mount tries again until the time of its operation is over. */
  private void keep(ReportMember report, Member member, String machine, Consumer<Reply> then) {
    Daemon daemon = daemons.get(member.daemon());
    String line =
        lines.next(
            String.format(
                "%s at %s answers this master, but not the mount on %s: it stays in step, and that"
                    + " mount cannot write; check the network between the two",
                daemon == null ? member.daemon() : daemon.name(),
                ports.address(member.daemon()),
                machine),
            ports.nowNs());
    if (line != null) {
      LOG.warn("{}", line);
    }
    then.accept(board.current(report.getSet()));
  }
}
