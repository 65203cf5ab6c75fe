package io.lockstep.fs.vfs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.lockstep.core.Check;
import io.lockstep.core.ErrorCode;
import io.lockstep.core.ManualAgent;
import io.lockstep.core.Outcome;
import io.lockstep.fs.calls.Contents;
import io.lockstep.fs.calls.MasterCalls;
import io.lockstep.fs.calls.MasterPort;
import io.lockstep.fs.calls.Threads;
import io.lockstep.fs.handles.OpenInodes;
import io.lockstep.replication.client.FileContent;
import io.lockstep.replication.members.FileId;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.CloseInodes;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/**
 * Runs random programs that create, open and close files while the master and the contents fail,
 * against a list of the handles that are open. Each count of users must follow that list: the
 * mount's, the master's, and that of the contents. {@code -Dseed=} replays.
 */
class OpenFilesFuzzTest {
  private static final int SEEDS = Integer.getInteger("seeds", 10);
  private static final int STEPS = 300;
  private static final int NAMES = 4;
  private static final Caller ROOT = Caller.getDefaultInstance();

  @Test
  void countsOfUsersFollowTheModel() throws Outcome {
    long first = Long.getLong("seed", 1);
    for (long seed = first; seed < first + SEEDS; seed++) {
      Program program = new Program(seed);
      program.run(STEPS);
      program.closeAll();
      assertThat(program.failures).as("failed calls of seed %d", seed).isPositive();
    }
  }

  @Test
  void userWhoNeverLeavesIsNoticed() throws Outcome {
    Program program = new Program(1);
    program.openInodes.enter(program.anOpenInode(), 0);
    assertThatThrownBy(program::closeAll).hasMessageContaining("open on the mount");
  }

  @Test
  void userWhoLeavesTwiceIsNoticed() throws Outcome {
    Program program = new Program(1);
    program.openInodes.leave(program.anOpenInode());
    assertThatThrownBy(program::closeAll).isInstanceOf(Check.BrokenInvariant.class);
  }

  private static final class Program implements MasterPort, Contents {
    private final long seed;
    private final Random random;
    private final MemoryMaster master = new MemoryMaster();
    private final Contents contents = new MemoryContents(master);
    private final OpenInodes openInodes;
    private final Files files;

    /** The model: the inode of each open handle. */
    private final TreeMap<Long, Long> handles = new TreeMap<>();

    private final Map<Long, Long> contentUsers = new HashMap<>();
    private final List<Long> inodes = new ArrayList<>();
    private int failures;

    Program(long seed) {
      this.seed = seed;
      this.random = new Random(seed);
      ManualAgent time = new ManualAgent();
      Threads threads = Threads.of(time, time::await, (name, loop) -> {});
      VfsOptions options = VfsOptions.of(MemoryMaster.VOLUME, master.root());
      MasterCalls calls = new MasterCalls(this, threads, options.operationNs(), null);
      Names names = Names.none(time);
      Lookups lookups = new Lookups(calls, this, names, options.root());
      this.openInodes = new OpenInodes(threads);
      NameChanges changes = new NameChanges(calls, names, inode -> {});
      WriteBehind behind = new WriteBehind(calls, this, names, lookups.inodes(), changes);
      Opener opener = new Opener(calls, this, lookups, names, changes, behind, openInodes);
      this.files = new Files(calls, this, names, behind, opener, openInodes, options);
    }

    void run(int steps) throws Outcome {
      for (int i = 0; i < steps; i++) {
        int choice = random.nextInt(10);
        if (choice < 4) {
          maybeOpen(choice < 2 || inodes.isEmpty());
        } else if (choice < 8 && !handles.isEmpty()) {
          close(List.copyOf(handles.keySet()).get(random.nextInt(handles.size())));
        } else {
          tellMasterAndCompare();
        }
      }
    }

    private void maybeOpen(boolean byName) {
      OpenMode mode =
          new OpenMode(true, true, byName && random.nextInt(4) == 0, random.nextBoolean(), false);
      try {
        if (byName) {
          ByteString name = ByteString.copyFromUtf8("file" + random.nextInt(NAMES));
          Files.Created file = files.create(ROOT, master.root(), name, 0644, mode);
          handles.put(file.handle(), file.attributes().getInode());
          inodes.add(file.attributes().getInode());
        } else {
          long inode = inodes.get(random.nextInt(inodes.size()));
          handles.put(files.open(ROOT, inode, mode), inode);
        }
      } catch (Outcome e) {
        failures++;
      }
    }

    private void close(long handle) throws Outcome {
      files.release(handle);
      handles.remove(handle);
      assertThatThrownBy(() -> files.release(handle)).isInstanceOf(Outcome.class);
    }

    long anOpenInode() throws Outcome {
      while (handles.isEmpty()) {
        run(1);
      }
      return handles.firstEntry().getValue();
    }

    void closeAll() throws Outcome {
      while (!handles.isEmpty()) {
        close(handles.firstKey());
      }
      tellMasterAndCompare();
    }

    /** Does the work of {@code OpenInodeCloser} first. */
    private void tellMasterAndCompare() throws Outcome {
      List<Long> due = openInodes.takeDue(Integer.MAX_VALUE);
      CloseInodes close = CloseInodes.newBuilder().addAllInodes(due).build();
      master.ask(Request.newBuilder().setCloseInodes(close).build(), 0);
      openInodes.closed(due);
      Map<Long, Long> users =
          handles.values().stream()
              .collect(Collectors.groupingBy(inode -> inode, Collectors.counting()));
      assertThat(Set.copyOf(openInodes.all()))
          .as("open on the mount, seed %d", seed)
          .isEqualTo(users.keySet());
      assertThat(master.open()).as("open at the master, seed %d", seed).isEqualTo(users.keySet());
      assertThat(contentUsers).as("users of contents, seed %d", seed).isEqualTo(users);
    }

    // ---- what fails

    private void maybeFail(ErrorCode code) throws Outcome {
      if (random.nextInt(8) == 0) {
        throw new Outcome(code, "planted");
      }
    }

    @Override
    public Reply ask(Request request, long timeoutNs) throws Outcome {
      maybeFail(ErrorCode.TIMED_OUT);
      maybeFail(ErrorCode.IO_ERROR);
      Reply reply = master.ask(request, timeoutNs);
      // The mount cannot close a created file whose number it never hears; its session's end does.
      if (!request.hasCreateInode()) {
        maybeFail(ErrorCode.TIMED_OUT);
      }
      return reply;
    }

    @Override
    public Reply mutate(Request.Builder request, long timeoutNs) throws Outcome {
      return ask(request.build(), timeoutNs);
    }

    @Override
    public FileContent open(Attributes attributes) {
      FileContent file = contents.open(attributes);
      count(attributes.getInode(), 1);
      InvocationHandler counting =
          (proxy, method, arguments) -> {
            if (method.getName().equals("truncate")) {
              maybeFail(ErrorCode.IO_ERROR);
            } else if (method.getName().equals("close")) {
              count(attributes.getInode(), -1);
            }
            return method.invoke(file, arguments);
          };
      return (FileContent)
          Proxy.newProxyInstance(
              getClass().getClassLoader(), new Class<?>[] {FileContent.class}, counting);
    }

    private void count(long inode, long more) {
      contentUsers.merge(inode, more, (a, b) -> a + b == 0 ? null : a + b);
    }

    @Override
    public Attributes overlay(Attributes fromMaster) {
      return contents.overlay(fromMaster);
    }

    @Override
    public int readObject(FileId object, long offset, ByteBuffer target) throws Outcome {
      return contents.readObject(object, offset, target);
    }
  }
}
