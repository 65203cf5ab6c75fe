package io.lockstep.metadata.server.sessions;

import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.catalogue.Delegations;
import io.lockstep.metadata.catalogue.Quota;
import io.lockstep.metadata.kv.KvReader;
import io.lockstep.metadata.namespace.Accounts;
import io.lockstep.metadata.namespace.Namespace;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.AccountRow;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Delegation;
import io.lockstep.wire.message.Push;
import io.lockstep.wire.message.QuotaRoom;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.StatFilesystem;
import io.lockstep.wire.message.StatFilesystemReply;
import io.lockstep.wire.posix.AccountIds;
import java.util.List;
import java.util.Optional;
import java.util.function.BiConsumer;
import java.util.function.LongSupplier;

/**
 * Tells mounts what the {@link Quota} of their volume, and its {@link Accounts}, leave them.
 * Confined to the master agent.
 */
public final class Quotas {
  private final MasterContext ports;
  private final Sessions sessions;
  private final Namespace namespace = new Namespace();

  /** Adds the rooms of the accounts of a volume to a push. */
  private final BiConsumer<Long, QuotaRoom.Builder> accountRooms;

  Quotas(MasterContext ports, Sessions sessions) {
    this(ports, sessions, (_, _) -> {});
  }

  Quotas(MasterContext ports, Sessions sessions, BiConsumer<Long, QuotaRoom.Builder> accountRooms) {
    this.accountRooms = accountRooms;
    this.ports = ports;
    this.sessions = sessions;
  }

  /** Empty once the master is closed. */
  private Optional<Quota> of(long volume) {
    return Optional.ofNullable(ports.read(state -> Quota.of(state, namespace, volume)));
  }

  public void onRenewed(long session) {
    allRooms(sessions.volume(session))
        .filter(room -> room.hasBytes() || room.getAccountsCount() > 0)
        .ifPresent(room -> sessions.pushTo(session, push(room)));
  }

  private Optional<QuotaRoom> allRooms(long volume) {
    Optional<QuotaRoom.Builder> all = of(volume).map(quota -> roomOf(quota).toBuilder());
    all.ifPresent(room -> accountRooms.accept(volume, room));
    return all.map(QuotaRoom.Builder::build);
  }

  void push(long volume) {
    allRooms(volume).ifPresent(room -> sessions.push(volume, push(room)));
  }

  /** Sends new limits to the mounts. Returns the delegations that have to be recalled for them. */
  public List<Delegation> onConfigured(long volume) {
    push(volume);
    List<Delegation> held = ports.read(state -> Delegations.inVolume(state, volume));
    return held == null || allowsDelegations(volume) ? List.of() : held;
  }

  private static QuotaRoom roomOf(Quota quota) {
    QuotaRoom room = quota.room();
    return room.toBuilder().setTakesClosed(room.hasBytes()).build();
  }

  private static QuotaRoom roomOf(Accounts accounts, long account) {
    AccountRow row = accounts.row(account);
    QuotaRoom.Builder room = QuotaRoom.newBuilder().setTakesClosed(true);
    return (row.getMaxBytes() == 0 ? room : room.setBytes(Accounts.bytesLeft(row))).build();
  }

  private static Push push(QuotaRoom room) {
    return Push.newBuilder().setQuotaRoom(room).build();
  }

  /**
   * @param account 0 = the volume itself
   */
  public Reply room(long session, long account) {
    long volume = sessions.volume(session);
    Optional<QuotaRoom> found =
        account == 0
            ? of(volume).map(Quotas::roomOf)
            : Optional.ofNullable(
                ports.read(state -> roomOf(new Accounts(state, volume), account)));
    return found
        .map(room -> Reply.newBuilder().setQuotaRoom(room).build())
        .orElseGet(() -> Replies.failure(ErrorCode.CLOSING, "the master is closed"));
  }

  /** Applies the quota to an answer to statfs(2). */
  public Reply limit(long volume, Reply disks) {
    return of(volume)
        .filter(_ -> disks.hasStatFilesystem())
        .map(quota ->
            disks.toBuilder().setStatFilesystem(quota.limit(disks.getStatFilesystem())).build())
        .orElse(disks);
  }

  /** Adds to an answer to statfs(2) what the limits of its caller and directory leave. */
  public Reply addForCaller(StatFilesystem asked, Reply ofVolume) {
    List<AccountRow> limited =
        asked.hasCaller() && ofVolume.hasStatFilesystem()
            ? ports.read(state -> limitsOf(state, asked))
            : null;
    if (limited == null || limited.isEmpty()) {
      return ofVolume;
    }
    StatFilesystemReply.Builder shown = ofVolume.getStatFilesystem().toBuilder();
    for (AccountRow row : limited) {
      long bytes = Math.max(0, Accounts.bytesLeft(row));
      if (row.getMaxBytes() != 0 && bytes <= shown.getAvailableBytes()) {
        shown.setTotalBytes(row.getMaxBytes()).setFreeBytes(bytes).setAvailableBytes(bytes);
      }
      long files = Math.max(0, Accounts.filesLeft(row));
      if (row.getMaxFiles() != 0 && files <= shown.getInodesFree()) {
        shown.setInodes(row.getFiles()).setInodesFree(files);
      }
    }
    return ofVolume.toBuilder()
        .setStatFilesystem(ofVolume.getStatFilesystem().toBuilder().setForCaller(shown))
        .build();
  }

  private List<AccountRow> limitsOf(KvReader state, StatFilesystem asked) {
    Accounts accounts = new Accounts(state, asked.getVolume());
    if (!accounts.areKept()) {
      return List.of();
    }
    Attributes place = namespace.attributes(state, asked.getInode());
    boolean known = place != null && place.getVolume() == asked.getVolume();
    return accounts.limited(
        AccountIds.ofNew(asked.getCaller(), known ? place : Attributes.getDefaultInstance()));
  }

  boolean allowsDelegations(long volume) {
    LongSupplier mounts =
        () -> sessions.ids().stream().filter(id -> sessions.volume(id) == volume).count();
    return of(volume).filter(quota -> quota.allowsDelegations(mounts)).isPresent();
  }
}
