package io.lockstep.metadata.history;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.lockstep.core.ByteCounts;
import io.lockstep.core.Phrases;
import io.lockstep.core.Shell;
import io.lockstep.metadata.catalogue.EventTable;
import io.lockstep.wire.message.ChangeMirror;
import io.lockstep.wire.message.EventRow;
import io.lockstep.wire.message.NoteAction;
import io.lockstep.wire.message.Request;
import io.lockstep.wire.message.Request.BodyCase;
import io.lockstep.wire.message.RootDirectory;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Describes an operator's request from its fields, so that new requests and fields need no code
 * here. Secrets travel as bytes, which are never shown. Neither are ids. Immutable.
 *
 * @param daemons the names of the storage daemons, by id
 */
public record ChangeText(Map<ByteString, String> daemons) {
  /** Other requests are called by their names. */
  private static final Map<BodyCase, String> VERBS =
      Map.ofEntries(
          Map.entry(BodyCase.CHANGE_VOLUME, "set volume"),
          Map.entry(BodyCase.CONFIGURE_VOLUME, "set volume"),
          Map.entry(BodyCase.NOTE_BACKUP, "set backup"),
          Map.entry(BodyCase.RAISE_LEVEL, "upgrade cluster"),
          Map.entry(BodyCase.RETIRE_DAEMON, "drain disk"),
          Map.entry(BodyCase.CONFIGURE_DAEMON, "set disk"),
          Map.entry(BodyCase.FORGET_DAEMON, "forget disk"),
          Map.entry(BodyCase.TRANSFER_LEAD, "request new leader"),
          Map.entry(BodyCase.CLEAR_LEASES, "clear locks"));

  /** The fields that name what is changed. */
  private static final Set<String> SUBJECTS = Set.of("volume", "name", "daemon", "master");

  /** Other fields are called by their names, without a unit. */
  private static final Map<String, String> LABELS =
      Map.of("stay", "drain cancelled", "bytes_per_second", "per second");

  private static final List<String> SECRETS = List.of("secret", "password", "key", "token");

  /** Like {@code create volume demo: replicas 3}. */
  public EventRow of(Request request) {
    if (request.hasNoteAction()) {
      NoteAction action = request.getNoteAction();
      return EventTable.notice(action.getKind(), action.getAbout(), action.getText());
    }
    if (request.hasChangeMirror()) {
      return of(request.getChangeMirror());
    }
    FieldDescriptor body =
        Request.getDescriptor().findFieldByNumber(request.getBodyCase().getNumber());
    boolean unschedules =
        request.hasScheduleSnapshots()
            && request.getScheduleSnapshots().getSchedule().getKeep() == 0;
    String verb =
        unschedules
            ? "unschedule snapshots"
            : VERBS.getOrDefault(request.getBodyCase(), body.getName().replace('_', ' '));
    List<String> subjects = new ArrayList<>();
    List<String> details = new ArrayList<>();
    ((Message) request.getField(body))
        .getAllFields()
        .forEach((field, value) -> {
          if (SUBJECTS.contains(field.getName())) {
            value(field, value).ifPresent(subjects::add);
          } else {
            addDetails(field, value, details);
          }
        });
    boolean gone = request.getRetireDaemon().getRetirement().getGone();
    String text =
        gone
            ? "give up disk " + String.join(" ", subjects) + " as lost for good"
            : (verb + " " + String.join(" ", subjects)).strip()
                + (details.isEmpty() ? "" : ": " + String.join(", ", details));
    return EventTable.notice(
        verb.replace(' ', '-'), subjects.isEmpty() ? "" : subjects.getFirst(), text);
  }

  /** Like {@code promote mirror photos: force}. The credentials are never looked at. */
  private EventRow of(ChangeMirror change) {
    Enum<?> kind = change.hasOrder() ? change.getOrder().getKind() : change.getChangeCase();
    String verb = kind.name().toLowerCase(Locale.ROOT);
    List<String> details = new ArrayList<>();
    Stream.of(
            change.getFollow().getSettings(),
            change.getPromote().toBuilder().clearAtMs().build(),
            change.getAllow())
        .forEach(part ->
            part.getAllFields().forEach((field, value) -> addDetails(field, value, details)));
    if (change.getPromote().getAtMs() != 0) {
      details.add("an older copy");
    }
    return EventTable.notice(
        "mirror-" + verb,
        change.getVolume(),
        "mirror "
            + verb
            + " "
            + change.getVolume()
            + (details.isEmpty() ? "" : ": " + String.join(", ", details)));
  }

  private void addDetails(FieldDescriptor field, Object value, List<String> details) {
    if (value instanceof RootDirectory || SECRETS.stream().anyMatch(field.getName()::contains)) {
      return;
    }
    String label =
        LABELS.getOrDefault(
            field.getName(),
            field.getName().replaceFirst("_(bytes|ms|s|seconds)$", "").replace('_', ' '));
    switch (value) {
      case List<?> list -> list.forEach(each -> addDetails(field, each, details));
      case Message message ->
          message.getAllFields().forEach((inner, each) -> addDetails(inner, each, details));
      case Boolean set -> details.add(set ? label : "not " + label);
      default -> value(field, value).ifPresent(text -> details.add(label + " " + text));
    }
  }

  private Optional<String> value(FieldDescriptor field, Object value) {
    String name = field.getName();
    if (value instanceof ByteString id) {
      return Optional.ofNullable(daemons.get(id));
    }
    if (value instanceof Message
        || (field.getType() == FieldDescriptor.Type.FIXED64 && !name.equals("session"))) {
      return Optional.empty();
    }
    return Optional.of(
        value instanceof Number number ? amount(name, number.longValue()) : Shell.quote(value));
  }

  private static String amount(String field, long number) {
    if (number == 0 && !field.equals("user") && !field.equals("group")) {
      return "unset";
    }
    return switch (field.substring(field.lastIndexOf('_') + 1)) {
      case "ms" -> Phrases.duration(number);
      case "s", "seconds" -> Phrases.duration(number * 1000);
      default -> field.contains("bytes") ? ByteCounts.text(number) : Long.toString(number);
    };
  }
}
