package io.lockstep.simulation.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.lockstep.core.Outcome;
import io.lockstep.fs.vfs.AttributeChange;
import io.lockstep.fs.vfs.OpenMode;
import io.lockstep.fs.vfs.RenameMode;
import io.lockstep.fs.vfs.Vfs;
import io.lockstep.wire.message.Attributes;
import io.lockstep.wire.message.Caller;
import io.lockstep.wire.message.Request;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A file's writer releases or replaces it while the master is asked about it. */
class LateAttributesTest {
  @ParameterizedTest
  @ValueSource(strings = {"stat", "chmod"})
  void writerStillSeesItsLastWrite(String call) {
    Delays delays = new Delays();
    Variants variants = Variants.production().withPeers((role, peers) -> delays.delaying(peers));
    try (SizeCase it = new SizeCase(1, 3, variants)) {
      it.first.run(file -> file.append("one").truncate(2).append("two").fsync());
      AtomicBoolean asked = new AtomicBoolean();
      Delays.Delay answer =
          delays.delayAnswers((to, request) ->
              (request.hasGetAttributes() || request.hasSetAttributes()) && !asked.getAndSet(true));
      AtomicLong size = new AtomicLong();
      it.first.start(file -> size.set(attributes(file, call).getSize()));
      it.pass(0.05);
      assertThat(it.second.content()).isEqualTo("ontwo");
      delays.end(answer, it);

      assertThat(size).hasValue(5);
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void rewrittenFileIsNotEmptyWhileItsLeaseEnds(boolean recalled) {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      Vfs writer = it.first.mount.vfs();
      it.first.run(file -> writer.lookup(writer.options().root(), Applications.NAME));
      it.first.run(file -> file.truncate(0).append("hello").fsync());
      it.hold(request -> request.hasReleaseLease() || request.hasReleaseLeases());
      if (recalled) {
        it.second.start(file -> file.read(0, 5));
      }
      it.pass(recalled ? 0.5 : 7);

      assertThat(it.first.stat().getSize()).isEqualTo(5);
      it.deliver();
    }
  }

  @Test
  void lookupAsksTheWriterOfTheFileThatHasJustTakenTheName() {
    try (SizeCase it = new SizeCase(1, 3, Variants.production())) {
      Vfs writer = it.first.mount.vfs();
      long root = writer.options().root();
      it.first.run(file -> save(writer, "saved", "old"));
      it.hold(Request::hasAnswerQuery);
      AtomicLong size = new AtomicLong(-1);
      new Applications(it.cluster)
          .on(
              it.second.mount,
              () ->
                  size.set(
                      it.second
                          .mount
                          .vfs()
                          .lookup(root, ByteString.copyFromUtf8("saved"))
                          .getSize()));
      it.pass(0.05);
      it.first.start(file -> save(writer, "saved", "newer"));
      it.pass(0.1);
      it.holdNoMore();
      it.deliver();

      assertThat(size).hasValue(5);
    }
  }

  private static void save(Vfs vfs, String name, String text) throws Outcome {
    Caller caller = Caller.getDefaultInstance();
    long root = vfs.options().root();
    ByteString temporary = ByteString.copyFromUtf8(name + ".new");
    long handle = vfs.files().create(caller, root, temporary, 0644, OpenMode.READ_WRITE).handle();
    vfs.files().write(handle, 0, StandardCharsets.UTF_8.encode(text), false);
    vfs.files().flush(handle);
    vfs.rename(
        caller,
        root,
        temporary,
        root,
        ByteString.copyFromUtf8(name),
        new RenameMode(false, false, false));
  }

  private static Attributes attributes(SizeCase.Program file, String call) throws Outcome {
    Vfs vfs = file.mount.vfs();
    return call.equals("stat")
        ? vfs.attributes(file.inode())
        : vfs.setAttributes(
            Caller.getDefaultInstance(), file.inode(), new AttributeChange().mode(0600));
  }
}
