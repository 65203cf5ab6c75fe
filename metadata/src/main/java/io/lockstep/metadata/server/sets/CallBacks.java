package io.lockstep.metadata.server.sets;

import com.google.protobuf.ByteString;
import io.lockstep.core.ErrorCode;
import io.lockstep.metadata.server.context.MasterContext;
import io.lockstep.wire.LinkPadding;
import io.lockstep.wire.Replies;
import io.lockstep.wire.message.CallBack;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Calls storage daemons back at the addresses that they announce. A daemon that reaches the master
 * but cannot be called for a while does not count as alive: every mount would fail on it. Confined
 * to the master agent.
 */
public final class CallBacks {
  /** Shorter than a daemon waits for the answer to its registration. */
  private static final long ANSWER_NS = TimeUnit.SECONDS.toNanos(1);

  /** Nobody waits for the calls to registered daemons. */
  private static final long HARD_NS = TimeUnit.SECONDS.toNanos(4);

  /** Fills the largest frame of any network. */
  private static final ByteString LIKE_A_WRITE = ByteString.copyFrom(new byte[64 << 10]);

  private final MasterContext ports;
  private final LinkPadding<UUID> links = LinkPadding.forDaemons();

  public CallBacks(MasterContext ports) {
    this.ports = ports;
  }

  /**
   * Passes on why a daemon must not register, or null if it may. It must be reached at its address.
   * Another process with its id must not run at its former one: then its directory was copied, and
   * both are in use. Nobody knows here which of the two has the newer data.
   *
   * @param former the address in the log, or null
   */
  public void onRegister(
      UUID daemon, String address, @Nullable String former, Consumer<@Nullable Reply> then) {
    if (former == null || former.equals(address)) {
      call(daemon, address, ByteString.EMPTY, ANSWER_NS, why -> then.accept(refusal(address, why)));
      return;
    }
    // At the same time: the daemon does not wait for two calls that time out.
    String[] unreached = new String[1];
    ErrorCode[] atFormer = new ErrorCode[1];
    Runnable next =
        () -> {
          if (unreached[0] != null && atFormer[0] != null) {
            then.accept(
                atFormer[0] == ErrorCode.EXISTS
                    ? twice(address, former)
                    : refusal(address, unreached[0]));
          }
        };
    call(
        daemon,
        address,
        ByteString.EMPTY,
        ANSWER_NS,
        why -> {
          unreached[0] = why;
          next.run();
        });
    ask(
        daemon,
        former,
        CallBack.newBuilder().setAddress(address),
        ByteString.EMPTY,
        ANSWER_NS,
        reply -> {
          atFormer[0] = Replies.code(reply);
          next.run();
        });
  }

  private static Reply twice(String address, String former) {
    return Replies.failure(
        ErrorCode.EXISTS,
        "two directories of one storage daemon are in use, at "
            + former
            + " and at "
            + address
            + ": one was copied from the other; keep the one that was used last, and let the other"
            + " machine join with a new token and an empty directory");
  }

  private static @Nullable Reply refusal(String address, String why) {
    return why.isEmpty() ? null : unreachable(address, why);
  }

  /** The answer to a daemon that cannot be called. It does not make it ask another master. */
  public static Reply unreachable(String address, String why) {
    return Replies.failure(
        ErrorCode.NO_SUCH_DEVICE_OR_ADDRESS,
        "the master cannot call this daemon at "
            + address
            + " ("
            + why
            + "): open that port for the other machines, or start the daemon with an address that"
            + " they reach; if the port is open, compare the MTU of both machines and their switch ports");
  }

  /** Passes on why a registered daemon cannot be reached, or an empty text. */
  public void call(UUID daemon, String address, Consumer<String> then) {
    ByteString padding = links.next(daemon, ports.nowNs());
    call(
        daemon,
        address,
        padding,
        HARD_NS,
        why -> {
          if (why.isEmpty()) {
            links.onAnswered(daemon, padding, ports.nowNs());
          }
          then.accept(why);
        });
  }

  private void call(
      UUID daemon, String address, ByteString padding, long timeoutNs, Consumer<String> then) {
    ask(
        daemon,
        address,
        CallBack.newBuilder(),
        padding,
        timeoutNs,
        reply -> then.accept(isReached(reply) ? "" : why(reply)));
  }

  private static String why(Reply reply) {
    return reply.getMessage().isEmpty() ? Replies.code(reply).name() : reply.getMessage();
  }

  /**
   * Passes on whether large messages reach the daemon and return, and its disk takes a write in the
   * replica of a set.
   */
  void checkDisk(UUID daemon, String address, long set, Consumer<Boolean> then) {
    ask(
        daemon,
        address,
        CallBack.newBuilder().setSet(set),
        LIKE_A_WRITE,
        ANSWER_NS,
        reply -> then.accept(Replies.isOk(reply)));
  }

  private void ask(
      UUID daemon,
      String at,
      CallBack.Builder call,
      ByteString padding,
      long timeoutNs,
      Consumer<Reply> then) {
    Request request = Request.newBuilder().setCallBack(call).setPadding(padding).build();
    ports.askAt(at, daemon, request, timeoutNs, then);
  }

  /** Whether the daemon itself has answered, be it with a refusal. */
  private static boolean isReached(Reply reply) {
    return switch (Replies.code(reply)) {
      case TIMED_OUT, DISCONNECTED, UNAUTHENTICATED, WRONG_CLUSTER, WRONG_VERSION -> false;
      default -> true;
    };
  }
}
