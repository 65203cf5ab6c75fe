package io.lockstep.metadata.server.sessions;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Catalogue;
import io.lockstep.metadata.catalogue.NearLimitAccounts;
import io.lockstep.metadata.history.Thresholds;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AccountRoom;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.AdvanceAccounts;
import io.lockstep.wire.message.ListQuotas;
import io.lockstep.wire.message.ListQuotasReply;
import io.lockstep.wire.message.LogOperation;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.SetQuota;
import io.lockstep.wire.message.VolumeRecord;
import io.lockstep.wire.message.VolumeRow;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The leader's work for the limits of users, groups and directories (P50). It has the log count and
 * tag in steps, whose position the store keeps. It also keeps finding the {@link NearLimitAccounts}
 * of each volume, and tells them to mounts and operators. Confined to the master agent.
 */
public final class AccountMaintenance {
  /** The steps double from this size on, so that the simulator's few files take several, too. */
  private static final int ROWS_FIRST = 2;

  private static final int ROWS_MAX = 1024;
  private static final long PAUSE_NS = TimeUnit.MILLISECONDS.toNanos(5);
  private static final int PASS_ROWS_MAX = 4096;
  private static final int PAGE_ROWS_MAX = 1024;
  private static final int PAGE_BYTES_MAX = 256 << 10;
  private static final int WARNINGS_MAX = 20;

  private static final Reply CLOSED = Replies.failure(ErrorCode.CLOSING, "the master is closed");

  /** What the leader knows of a volume with limits. */
  private static final class Watch {
    NearLimitAccounts pass = new NearLimitAccounts();
    List<AccountRoom> rooms = NearLimitAccounts.UNKNOWN_ROOMS;
    List<AccountRow> fullest = List.of();
    long tagsVersion;
  }

  private final MasterContext context;
  private final Quotas quotas;
  private final Map<Long, Watch> watches = new HashMap<>();
  private final Set<Long> stepping = new HashSet<>();

  public AccountMaintenance(MasterContext context, Sessions sessions) {
    this.context = context;
    this.quotas = new Quotas(context, sessions, this::addRooms);
  }

  /** Tells mounts the rooms of their volumes, with those of the accounts. */
  public Quotas quotas() {
    return quotas;
  }

  public void tick() {
    List<Long> volumes = context.read(Accounts::volumes);
    if (volumes != null) {
      watches.keySet().retainAll(new HashSet<>(volumes));
      volumes.forEach(this::look);
    }
  }

  private void look(long volume) {
    if (stepping.add(volume)) {
      step(volume, ROWS_FIRST);
    }
    Watch before = watches.get(volume);
    Watch after = context.read(state -> pass(new Accounts(state, volume), before));
    watches.compute(volume, (_, _) -> after);
  }

  /** Null if the volume has no limits. */
  private @Nullable Watch pass(Accounts accounts, @Nullable Watch before) {
    if (!accounts.areKept()) {
      return null;
    }
    Watch watch = before == null ? new Watch() : before;
    watch.tagsVersion = accounts.tagsVersion();
    if (watch.pass.step(accounts, PASS_ROWS_MAX)) {
      watch.rooms = watch.pass.rooms();
      watch.fullest = watch.pass.fullest();
      watch.pass = new NearLimitAccounts();
    }
    return watch;
  }

  private void step(long volume, int rowsMax) {
    Boolean due =
        context.read(state ->
            new Accounts(state, volume).needSteps() && new Catalogue(state).isWholeTree(volume));
    if (!Boolean.TRUE.equals(due)) {
      stepping.remove(volume);
      return;
    }
    AdvanceAccounts.Builder step =
        AdvanceAccounts.newBuilder().setVolume(volume).setRowsMax(rowsMax);
    context.log(
        LogOperation.newBuilder().setAdvanceAccounts(step),
        reply -> {
          if (!Replies.isOk(reply)) {
            // The next tick tries again.
            stepping.remove(volume);
            return;
          }
          if (Boolean.FALSE.equals(
              context.read(state -> new Accounts(state, volume).needSteps()))) {
            onChanged(volume);
          }
          context.after(PAUSE_NS, () -> step(volume, Math.min(ROWS_MAX, 2 * rowsMax)));
        });
  }

  /** The rooms that the mounts know may be too large now, so they get new ones at once. */
  private void onChanged(long volume) {
    watches.remove(volume);
    look(volume);
    quotas.push(volume);
  }

  private void addRooms(long volume, QuotaRoom.Builder room) {
    Watch watch = watches.get(volume);
    if (watch != null) {
      room.addAllAccounts(watch.rooms).setTagsVersion(watch.tagsVersion).setTakesClosed(true);
    }
  }

  // ---- for operators

  public void set(SetQuota asked, Consumer<Reply> then) {
    context.log(
        LogOperation.newBuilder().setSetQuota(asked),
        reply -> {
          VolumeRecord volume = context.catalogue(all -> all.volume(asked.getVolume()));
          if (Replies.isOk(reply) && volume != null) {
            onChanged(volume.getVolume());
          }
          then.accept(reply);
        });
  }

  public Reply list(ListQuotas asked) {
    Reply reply = context.read(state -> list(state, asked));
    return reply == null ? CLOSED : reply;
  }

  private Reply list(KvReader state, ListQuotas asked) {
    VolumeRecord volume = new Catalogue(state).volume(asked.getVolume());
    if (volume == null) {
      return Replies.failure(
          ErrorCode.NOT_FOUND, "there is no volume named '" + asked.getVolume() + "'");
    }
    Accounts accounts = new Accounts(state, volume.getVolume());
    ListQuotasReply.Builder page = ListQuotasReply.newBuilder();
    if (asked.getFullest()) {
      page.addAllAccounts(fullest(state, volume.getVolume(), 0, Integer.MAX_VALUE));
    } else if (accounts.areKept()) {
      int bytes = 0;
      for (AccountRow row : accounts.rows(asked.getFromAccount(), PAGE_ROWS_MAX + 1)) {
        if (page.getAccountsCount() == PAGE_ROWS_MAX || bytes > PAGE_BYTES_MAX) {
          page.setNextAccount(row.getAccount());
          break;
        }
        AccountRow whole = accounts.withPath(row);
        page.addAccounts(whole);
        bytes += whole.getSerializedSize();
      }
      page.setCounting(accounts.needSteps());
    }
    return Reply.newBuilder().setListQuotas(page).build();
  }

  /** The accounts that have used at least this share of a limit, the fullest first. */
  public List<AccountRow> fullest(KvReader state, long volume, double shareMin, int max) {
    Watch watch = watches.get(volume);
    return watch == null
        ? List.of()
        : watch.fullest.stream()
            .takeWhile(row -> Accounts.share(row) >= shareMin)
            .limit(max)
            .map(new Accounts(state, volume)::withPath)
            .toList();
  }

  /** Adds the accounts that are nearly full to an answer to ClusterStatus. */
  public Reply addWarnings(Reply status) {
    if (watches.isEmpty() || !status.hasClusterStatus()) {
      return status;
    }
    Reply.Builder all = status.toBuilder();
    for (VolumeRow.Builder row : all.getClusterStatusBuilder().getVolumesBuilderList()) {
      List<AccountRow> full =
          context.read(
              state -> fullest(state, row.getVolume(), Thresholds.QUOTA_SHARE, WARNINGS_MAX));
      row.setHasAccounts(watches.containsKey(row.getVolume()))
          .addAllFullAccounts(full == null ? List.of() : full);
    }
    return all.build();
  }
}
