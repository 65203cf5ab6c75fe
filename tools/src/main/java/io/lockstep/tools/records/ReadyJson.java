package io.lockstep.tools.records;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.io.StringWriter;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Writes and reads the text of a {@link ReadyFile}. Nearly every process does that once, and
 * setting up Jackson's data binding for it would be a large share of its start. Immutable.
 */
final class ReadyJson {
  private static final JsonFactory JSON = new JsonFactory();

  /** The values that are not null, by paths such as {@code /process/pid}. */
  private final Map<String, String> values;

  private ReadyJson(Map<String, String> values) {
    this.values = values;
  }

  static String text(ReadyFile ready) throws IOException {
    StringWriter text = new StringWriter();
    try (JsonGenerator out = JSON.createGenerator(text)) {
      out.writeStartObject();
      out.writeStringField("role", ready.role());
      writeProcess(out, "process", ready.process());
      out.writeStringField("address", ready.address());
      out.writeNumberField("startMs", ready.startMs());
      writeMount(out, ready.mount());
      writeProcess(out, "keeper", ready.keeper());
      out.writeStringField("arguments", ready.arguments());
      out.writeNumberField("connection", ready.connection());
      out.writeEndObject();
    }
    return text.toString();
  }

  private static void writeProcess(
      JsonGenerator out, String name, @Nullable ProcessIdentity process) throws IOException {
    if (process == null) {
      out.writeNullField(name);
      return;
    }
    out.writeObjectFieldStart(name);
    out.writeNumberField("pid", process.pid());
    out.writeNumberField("startTicks", process.startTicks());
    out.writeStringField("boot", process.boot());
    out.writeEndObject();
  }

  private static void writeMount(JsonGenerator out, ReadyFile.@Nullable Mounted mount)
      throws IOException {
    if (mount == null) {
      out.writeNullField("mount");
      return;
    }
    out.writeObjectFieldStart("mount");
    out.writeStringField("admin", mount.admin());
    out.writeNumberField("cluster", mount.cluster());
    out.writeStringField("volume", mount.volume());
    out.writeEndObject();
  }

  /** Empty if the text is damaged. Unknown fields are ignored, and missing ones are null or 0. */
  static Optional<ReadyFile> parse(String text) throws IOException {
    Map<String, String> values = new HashMap<>();
    try (JsonParser in = JSON.createParser(text)) {
      for (JsonToken token = in.nextToken(); token != null; token = in.nextToken()) {
        if (token.isScalarValue() && token != JsonToken.VALUE_NULL) {
          values.put(in.getParsingContext().pathAsPointer().toString(), in.getText());
        }
      }
      return Optional.of(new ReadyJson(values).ready()).filter(ready -> ready.process() != null);
    } catch (JsonProcessingException | NumberFormatException e) {
      return Optional.empty();
    }
  }

  private ReadyFile ready() {
    return new ReadyFile(
        values.get("/role"),
        process("/process"),
        values.get("/address"),
        number("/startMs"),
        mount(),
        process("/keeper"),
        values.get("/arguments"),
        number("/connection"));
  }

  private @Nullable ProcessIdentity process(String path) {
    return values.containsKey(path + "/pid")
        ? new ProcessIdentity(
            number(path + "/pid"), number(path + "/startTicks"), values.get(path + "/boot"))
        : null;
  }

  private ReadyFile.@Nullable Mounted mount() {
    return values.containsKey("/mount/cluster")
        ? new ReadyFile.Mounted(
            values.get("/mount/admin"), number("/mount/cluster"), values.get("/mount/volume"))
        : null;
  }

  private long number(String path) {
    return Long.parseLong(values.getOrDefault(path, "0"));
  }
}
