package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Request.BodyCase;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests a mount that goes through a directory while another mount changes its entries (P14). */
class ChangingDirectoryTest extends ReadersCase {
  private static final int FILES = 40;
  private static final int NAMES = 6;

  private static ByteString name(int number) {
    return BehindCase.name("f" + number);
  }

  private List<ByteString> list(MountNode mount) throws Outcome {
    List<ByteString> names = new ArrayList<>();
    long handle = mount.vfs().directories().open(root);
    mount
        .vfs()
        .directories()
        .read(handle, 0, false, (name, inode, type, next, attributes) -> names.add(name));
    mount.vfs().directories().release(handle);
    return names;
  }

  @Test
  @Tag("long")
  void listedFilesNeedNoMessageWhileOthersAreAdded() {
    start();
    for (int i = 0; i < FILES; i++) {
      write(writer, root, "f" + i, "old");
    }
    pass(6);
    on(reader, () -> list(reader));
    sent.clear();
    for (int i = 0; i < FILES; i++) {
      write(writer, root, "added" + i, "new");
      ByteString name = name(i);
      assertThat(on(reader, () -> reader.vfs().lookup(root, name)).getSize()).isEqualTo(3);
      pass(0.02);
    }
    assertThat(sent).containsOnlyKeys(BodyCase.RELEASE_NAMES);

    pass(1);
    write(writer, root, "ends the lease", "");
    sent.clear();
    write(writer, root, "unnoticed", "");
    assertThat(sent).as("an idle reader costs the writer nothing").isEmpty();
  }

  @Test
  @Tag("long")
  void everyChangeIsSeenAtOnceThoughNoticesAreLostAndAnswersLate() {
    start();
    Random random = new Random(Long.getLong("seed", 1));
    AtomicInteger notices = new AtomicInteger();
    arrives = push -> push.getRecallNames().getNotice() == 0 || notices.incrementAndGet() % 7 != 0;
    for (int step = 0; step < 90; step++) {
      change(random);
      holding =
          List.of(BodyCase.WALK, BodyCase.READ_DIRECTORY, BodyCase.GET_ATTRIBUTES).get(step % 3);
      Random order = new Random(step);
      Supplier<?> late = begin(reader, () -> view(reader, order));
      pass(0.02);
      change(random);
      letGo();
      assertThat(late.get()).isNotNull();
      assertThat(on(reader, () -> view(reader, random)))
          .as("step " + step)
          .isEqualTo(on(writer, () -> view(writer, random)));
    }
    assertThat(notices).hasValueGreaterThan(50);
  }

  private void change(Random random) {
    ByteString name = name(random.nextInt(NAMES));
    ByteString other = name(random.nextInt(NAMES));
    int kind = random.nextInt(7);
    if (kind > 4) {
      write(writer, root, name.toStringUtf8(), "x".repeat(1 + random.nextInt(99)));
      return;
    }
    Vfs vfs = writer.vfs();
    on(
        writer,
        () ->
            resultOf(() -> {
              long inode = vfs.lookup(root, name).getInode();
              switch (kind) {
                case 0 -> vfs.unlink(ROOT, root, name);
                case 1, 2 ->
                    vfs.rename(
                        ROOT, root, name, root, other, new RenameMode(false, kind == 2, false));
                case 3 -> vfs.link(ROOT, inode, root, other);
                default ->
                    vfs.setAttributes(
                        ROOT, inode, new AttributeChange().mode(random.nextInt(0777)));
              }
              return inode;
            }));
  }

  /** All that a mount says of the directory, asked in a random order. */
  private Map<Integer, Object> view(MountNode mount, Random random) throws Outcome {
    List<Integer> questions = new ArrayList<>(IntStream.range(-2, NAMES).boxed().toList());
    Collections.shuffle(questions, random);
    Map<Integer, Object> answers = new TreeMap<>();
    for (int question : questions) {
      answers.put(
          question,
          switch (question) {
            case -2 -> list(mount);
            case -1 -> shown(mount.vfs().attributes(root));
            default -> resultOf(() -> shown(mount.vfs().lookup(root, name(question))));
          });
    }
    return answers;
  }

  private static List<Object> shown(Attributes of) {
    return List.of(of.getInode(), of.getMode(), of.getNlink(), of.getSize(), of.getMtime());
  }

  private static Object resultOf(Call<?> call) {
    try {
      return call.run();
    } catch (Outcome e) {
      return e.code();
    }
  }
}
