package io.lockstep.tools.kubernetes;

import io.lockstep.tools.UserError;
import io.lockstep.tools.records.Json;
import io.lockstep.wire.HostPort;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.MissingNode;

/** Calls the API server with the service account of this pod. Immutable. */
public final class KubernetesApi {
  private static final Path ACCOUNT = Path.of("/var/run/secrets/kubernetes.io/serviceaccount");
  private static final long CALL_S = 10;
  private static final int NOT_FOUND = 404;
  private static final int CONFLICT = 409;

  private final HttpClient client;
  private final String server;
  private final String namespace;

  public KubernetesApi() throws IOException, UserError {
    server =
        "https://"
            + new HostPort(
                variable("KUBERNETES_SERVICE_HOST"),
                Integer.parseInt(variable("KUBERNETES_SERVICE_PORT")));
    namespace = Files.readString(ACCOUNT.resolve("namespace")).strip();
    client =
        HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).sslContext(trust()).build();
  }

  /** A variable of the environment that Kubernetes or the chart sets. */
  static String variable(String name) throws UserError {
    String value = System.getenv(name);
    if (value == null || value.isEmpty()) {
      throw UserError.misuse(
          "%s is not set: this command runs only in a pod of the chart lockstep", name);
    }
    return value;
  }

  private static SSLContext trust() throws IOException {
    try (InputStream in = Files.newInputStream(ACCOUNT.resolve("ca.crt"))) {
      KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
      store.load(null, null);
      for (Certificate each : CertificateFactory.getInstance("X.509").generateCertificates(in)) {
        store.setCertificateEntry("authority-" + store.size(), each);
      }
      TrustManagerFactory trust =
          TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
      trust.init(store);
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      return context;
    } catch (GeneralSecurityException e) {
      throw new IOException("the service account's ca.crt is of no use: " + e.getMessage(), e);
    }
  }

  /** The path of resources of the core group in this pod's namespace. */
  String path(String resource) {
    return "/api/v1/namespaces/" + namespace + "/" + resource;
  }

  String path(String group, String resource) {
    return "/apis/" + group + "/v1/namespaces/" + namespace + "/" + resource;
  }

  /** Returns a missing node if there is no such object. */
  JsonNode get(String path) throws IOException {
    return call("GET", path, null, Set.of(NOT_FOUND));
  }

  JsonNode list(String path, String labels) throws IOException {
    return call(
            "GET",
            path + "?labelSelector=" + URLEncoder.encode(labels, StandardCharsets.UTF_8),
            null,
            Set.of())
        .path("items");
  }

  /** Does nothing if an object has that name. */
  void create(String path, Object object) throws IOException {
    call("POST", path, object, Set.of(CONFLICT));
  }

  /** Returns false if the object is gone, or has another resourceVersion than the patch names. */
  boolean tryPatch(String path, Object patch) throws IOException {
    return !call("PATCH", path, patch, Set.of(NOT_FOUND, CONFLICT)).isMissingNode();
  }

  /** Deletes an object that was listed at this path, unless it has changed since. */
  void delete(String path, JsonNode object) throws IOException {
    call(
        "DELETE",
        path + "/" + name(object),
        Map.of("preconditions", Map.of("resourceVersion", version(object))),
        Set.of(NOT_FOUND, CONFLICT));
  }

  static String name(JsonNode object) {
    return object.at("/metadata/name").asString();
  }

  static String version(JsonNode object) {
    return object.at("/metadata/resourceVersion").asString();
  }

  static String label(JsonNode object, String key) {
    return object.at("/metadata/labels").path(key).asString();
  }

  private JsonNode call(String method, String path, @Nullable Object body, Set<Integer> harmless)
      throws IOException {
    HttpRequest request =
        HttpRequest.newBuilder(URI.create(server + path))
            // The kubelet replaces the token before it expires.
            .header("Authorization", "Bearer " + Files.readString(ACCOUNT.resolve("token")).strip())
            .header(
                "Content-Type",
                method.equals("PATCH")
                    ? "application/strategic-merge-patch+json"
                    : "application/json")
            .method(
                method,
                body == null
                    ? HttpRequest.BodyPublishers.noBody()
                    : HttpRequest.BodyPublishers.ofByteArray(Json.MAPPER.writeValueAsBytes(body)))
            .build();
    // The request's own timeout would not cover the body of the answer.
    CompletableFuture<HttpResponse<byte[]>> pending =
        client.sendAsync(request, HttpResponse.BodyHandlers.ofByteArray());
    try {
      HttpResponse<byte[]> response = pending.get(CALL_S, TimeUnit.SECONDS);
      if (harmless.contains(response.statusCode())) {
        return MissingNode.getInstance();
      }
      if (response.statusCode() / 100 != 2) {
        throw new IOException(
            "Kubernetes refuses "
                + method
                + " "
                + path
                + ": "
                + new String(response.body(), StandardCharsets.UTF_8).strip());
      }
      return Json.MAPPER.readTree(response.body());
    } catch (ExecutionException | TimeoutException e) {
      pending.cancel(true);
      throw new IOException("Kubernetes does not answer " + method + " " + path + ": " + e, e);
    } catch (JacksonException e) {
      throw new IOException("Kubernetes answers " + method + " " + path + " without JSON", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IOException("interrupted during " + method + " " + path, e);
    }
  }
}
