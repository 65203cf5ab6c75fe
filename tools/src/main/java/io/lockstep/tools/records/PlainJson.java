package io.lockstep.tools.records;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import java.io.IOException;
import java.io.StringWriter;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Reads and writes a small JSON object without Jackson's data binding, whose setup would be a large
 * share of a process's start. Immutable.
 */
final class PlainJson {
  private static final JsonFactory JSON = new JsonFactory();

  /** Writes the fields of a value. */
  interface Fields<T> {
    void write(T value, JsonGenerator out) throws IOException;
  }

  /** The values that are not null, by paths such as {@code /process/pid}. */
  private final Map<String, String> values = new HashMap<>();

  PlainJson(String text) throws IOException {
    try (JsonParser in = JSON.createParser(text)) {
      for (JsonToken token = in.nextToken(); token != null; token = in.nextToken()) {
        if (token.isScalarValue() && token != JsonToken.VALUE_NULL) {
          values.put(in.getParsingContext().pathAsPointer().toString(), in.getText());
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

  static <T> String text(T value, Fields<T> fields) throws IOException {
    StringWriter text = new StringWriter();
    try (JsonGenerator out = JSON.createGenerator(text)) {
      out.writeStartObject();
      fields.write(value, out);
      out.writeEndObject();
    }
    return text.toString();
  }

  static <T> void writeObject(JsonGenerator out, String name, @Nullable T value, Fields<T> fields)
      throws IOException {
    if (value == null) {
      out.writeNullField(name);
      return;
    }
    out.writeObjectFieldStart(name);
    fields.write(value, out);
    out.writeEndObject();
  }
}
