package io.lockstep.console.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.netty.handler.codec.http.FullHttpRequest;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.handler.codec.http.QueryStringDecoder;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Routes requests. The files of the page need no token, and say nothing of the cluster. Everything
 * below {@code /api/} does. Confined to the thread of the port.
 */
public final class Site {
  /** Answers requests that have the token. It must not block. */
  public interface Api {
    Response read(String page, Map<String, String> query);

    CompletableFuture<Response> change(String action, Map<String, String> form, String from);
  }

  private static final String API = "/api/";
  private static final Pattern FILE =
      Pattern.compile("/(?:vendor/\\w+/)?\\w+(?:\\.\\w+)?\\.(html|css|js|svg)");
  private static final Map<String, String> TYPES =
      Map.of(
          "html", "text/html", "css", "text/css", "js", "text/javascript", "svg", "image/svg+xml");

  private final Map<String, Response> files = new HashMap<>();
  private final Access access;
  private final Api api;

  public Site(Access access, Api api) {
    this.access = access;
    this.api = api;
  }

  CompletableFuture<Response> answer(FullHttpRequest request, String from) {
    if (!access.isOwnSite(
        request.headers().get(HttpHeaderNames.HOST, ""),
        request.headers().get(HttpHeaderNames.ORIGIN, ""))) {
      return refuse(
          HttpResponseStatus.FORBIDDEN,
          "the console does not know this address; if it is that of your proxy, name it with --url");
    }
    boolean post = request.method().equals(HttpMethod.POST);
    if (!post && !request.method().equals(HttpMethod.GET)) {
      return refuse(HttpResponseStatus.METHOD_NOT_ALLOWED, "expected GET or POST");
    }
    QueryStringDecoder uri = new QueryStringDecoder(request.uri());
    String path = uri.rawPath();
    if (!path.startsWith(API)) {
      return CompletableFuture.completedFuture(file(path.equals("/") ? "/index.html" : path));
    }
    String name = path.substring(API.length());
    String authorization = request.headers().get(HttpHeaderNames.AUTHORIZATION, "");
    Optional<String> token =
        post && name.equals("token") ? access.redeem(authorization) : Optional.empty();
    if (token.isPresent()) {
      return CompletableFuture.completedFuture(Response.json(token.get()));
    }
    if (!access.admits(authorization)) {
      return refuse(
          HttpResponseStatus.UNAUTHORIZED,
          "open the newest link that lockstep console has printed");
    }
    Map<String, String> fields = new TreeMap<>();
    try {
      QueryStringDecoder form =
          post ? new QueryStringDecoder(request.content().toString(UTF_8), false) : uri;
      form.parameters().forEach((field, values) -> fields.put(field, values.getFirst()));
    } catch (IllegalArgumentException e) {
      return refuse(HttpResponseStatus.BAD_REQUEST, e.getMessage());
    }
    return post
        ? api.change(name, fields, from)
        : CompletableFuture.completedFuture(api.read(name, fields));
  }

  private static CompletableFuture<Response> refuse(HttpResponseStatus status, String why) {
    return CompletableFuture.completedFuture(Response.error(status, why));
  }

  private Response file(String path) {
    Response file = files.computeIfAbsent(path, Site::load);
    return file == null ? Response.error(HttpResponseStatus.NOT_FOUND, "no such file") : file;
  }

  /** Null if the page has no such file. */
  private static Response load(String path) {
    Matcher name = FILE.matcher(path);
    try (InputStream in = name.matches() ? Site.class.getResourceAsStream("/page" + path) : null) {
      return in == null
          ? null
          : new Response(
              HttpResponseStatus.OK,
              TYPES.get(name.group(1)) + "; charset=utf-8",
              ByteString.readFrom(in));
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
