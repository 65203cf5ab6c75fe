package io.lockstep.tools.records;

import java.io.StringWriter;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.ObjectReadContext;
import tools.jackson.core.ObjectWriteContext;
import tools.jackson.core.json.JsonFactory;

/**
 * Reads and writes a small JSON object without Jackson's data binding, whose setup would be a large
 * share of a process's start. Immutable.
 */
final class PlainJson {
  private static final JsonFactory JSON = new JsonFactory();

  /** Writes the fields of a value. */
  interface Fields<T> {
    void write(T value, JsonGenerator out);
  }

  /** The values that are not null, by paths such as {@code /process/pid}. */
  private final Map<String, String> values = new HashMap<>();

  PlainJson(String text) {
    try (JsonParser in = JSON.createParser(ObjectReadContext.empty(), text)) {
      for (JsonToken token = in.nextToken(); token != null; token = in.nextToken()) {
        if (token.isScalarValue() && token != JsonToken.VALUE_NULL) {
          values.put(in.streamReadContext().pathAsPointer().toString(), in.getString());
        }
      }
    }
  }

  @Nullable String string(String path) {
    return values.get(path);
  }

  /** 0 if it is missing. */
  long number(String path) {
    return Long.parseLong(values.getOrDefault(path, "0"));
  }

  static <T> String text(T value, Fields<T> fields) {
    StringWriter text = new StringWriter();
    try (JsonGenerator out = JSON.createGenerator(ObjectWriteContext.empty(), text)) {
      out.writeStartObject();
      fields.write(value, out);
      out.writeEndObject();
    }
    return text.toString();
  }

  static <T> void writeObject(JsonGenerator out, String name, @Nullable T value, Fields<T> fields) {
    if (value == null) {
      out.writeNullProperty(name);
      return;
    }
    out.writeObjectPropertyStart(name);
    fields.write(value, out);
    out.writeEndObject();
  }
}
