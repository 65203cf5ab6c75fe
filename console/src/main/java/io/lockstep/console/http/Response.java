package io.lockstep.console.http;

import com.google.protobuf.ByteString;
import io.lockstep.tools.records.Json;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.util.Map;

/** The answer to one request. Immutable. */
public record Response(HttpResponseStatus status, String type, ByteString body) {

  public static Response json(Object value) {
    return json(HttpResponseStatus.OK, value);
  }

  public static Response error(HttpResponseStatus status, String message) {
    return json(status, Map.of("error", message));
  }

  private static Response json(HttpResponseStatus status, Object value) {
    return new Response(
        status, "application/json", ByteString.copyFrom(Json.MAPPER.writeValueAsBytes(value)));
  }
}
