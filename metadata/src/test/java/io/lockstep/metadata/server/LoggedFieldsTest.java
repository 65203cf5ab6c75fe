package io.lockstep.metadata.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import io.lockstep.core.FeatureLevel;
import io.lockstep.wire.message.InodeRecord;
import io.lockstep.wire.message.LogEntry;
import io.lockstep.wire.message.Reply;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.SessionRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

/**
 * Each field that a master logs or stores belongs to a feature level (P19): an older master would
 * ignore it, and then differ from the others. The files in {@code levels/} list what each level
 * adds. The file of a released level never changes.
 */
class LoggedFieldsTest {
  /** Those that are stored as the answers to changes of names (P11). */
  private static final Set<String> STORED_REPLIES =
      Set.of(
          "attributes",
          "create_inode",
          "remove_entry",
          "rename_entry",
          "delegate",
          "segments",
          "apply_changes");

  private static boolean isLogged(FieldDescriptor field) {
    return switch (field.getContainingType().getName()) {
      case "Request" ->
          MasterRequests.MUTATIONS.contains(Request.BodyCase.forNumber(field.getNumber()));
      case "Reply" ->
          field.getContainingOneof() == null || STORED_REPLIES.contains(field.getName());
      default -> true;
    };
  }

  /** All that can be reached from the messages of log.proto, and from the other records. */
  private static Set<String> fields(FileDescriptor log) {
    Set<String> found = new TreeSet<>();
    log.getMessageTypes().forEach(message -> collect(message, found));
    InodeRecord.getDescriptor()
        .getFile()
        .getMessageTypes()
        .forEach(message -> collect(message, found));
    collect(Reply.getDescriptor(), found);

    return found;
  }

  private static void collect(Descriptor message, Set<String> found) {
    for (FieldDescriptor field : message.getFields()) {
      String type =
          field.getType().name().toLowerCase(Locale.ROOT) + (field.isRepeated() ? "[]" : "");
      if (!isLogged(field)
          || !found.add(line(field.getFullName(), field.getNumber()) + " " + type)) {
        continue;
      }
      if (field.getType() == FieldDescriptor.Type.MESSAGE) {
        collect(field.getMessageType(), found);
      } else if (field.getType() == FieldDescriptor.Type.ENUM) {
        field
            .getEnumType()
            .getValues()
            .forEach(value -> found.add(line(value.getFullName(), value.getNumber())));
      }
    }
  }

  private static String line(String fullName, int number) {
    return fullName.substring("lockstep.".length()) + " " + number;
  }

  private static void check(FileDescriptor log) throws IOException {
    List<String> listed = new ArrayList<>();
    for (int level = FeatureLevel.FIRST; level <= FeatureLevel.HIGHEST; level++) {
      listed.addAll(Files.readAllLines(Path.of("src/test/resources/levels", level + ".txt")));
    }
    Set<String> found = fields(log);
    assertThat(listed.stream().filter(field -> !found.contains(field)))
        .as("stored data has these fields")
        .isEmpty();
    assertThat(found.stream().filter(field -> !listed.contains(field)))
        .as("write these only from an unreleased level on, and add them to its file")
        .isEmpty();
  }

  @Test
  void everyFieldHasItsLevel() throws IOException {
    check(LogEntry.getDescriptor().getFile());
  }

  @Test
  void fieldWithoutALevelIsCaught() throws Exception {
    FileDescriptor log = LogEntry.getDescriptor().getFile();
    var changed = log.toProto().toBuilder();
    changed
        .getMessageTypeBuilder(SessionRecord.getDescriptor().getIndex())
        .addFieldBuilder()
        .setName("forgotten")
        .setNumber(999)
        .setType(FieldDescriptor.Type.BOOL.toProto());
    FileDescriptor mutant =
        FileDescriptor.buildFrom(
            changed.build(), log.getDependencies().toArray(FileDescriptor[]::new));
    assertThatThrownBy(() -> check(mutant)).hasMessageContaining("SessionRecord.forgotten");
  }
}
