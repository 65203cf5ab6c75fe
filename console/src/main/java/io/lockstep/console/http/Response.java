package io.lockstep.console.http;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.Map;

/** The answer to one request. Immutable. */
public record Response(HttpResponseStatus status, String type, ByteString body) {
  private static final ObjectMapper JSON = new ObjectMapper();

  public static Response json(Object value) {
    return json(HttpResponseStatus.OK, value);
  }

  public static Response error(HttpResponseStatus status, String message) {
    return json(status, Map.of("error", message));
  }

  private static Response json(HttpResponseStatus status, Object value) {
    try {
      return new Response(
          status, "application/json", ByteString.copyFrom(JSON.writeValueAsBytes(value)));
    } catch (JsonProcessingException e) {
      throw new IllegalStateException("no JSON: " + value.getClass(), e);
    }
  }
}
