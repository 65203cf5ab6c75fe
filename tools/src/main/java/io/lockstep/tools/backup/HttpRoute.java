package io.lockstep.tools.backup;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.net.Authenticator;
import java.net.HttpURLConnection;
import java.net.InetSocketAddress;
import java.net.PasswordAuthentication;
import java.net.Proxy;
import java.net.URL;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.jspecify.annotations.Nullable;

/**
 * Reaches a server as restic does: through the proxy of its environment, and with the system's
 * authorities, which the packaged Java does not know. Immutable.
 */
final class HttpRoute {
  private static final int TIMEOUT_MS = 60_000;
  private static final int PROXY_PORT = 80;
  private static final Pattern PROXY =
      Pattern.compile("(?:(\\w+)://)?(?:([^:]*):(.*)@)?(\\[.*]|[^:/]+)(?::(\\d{1,5}))?/?");
  private static final List<String> BUNDLES =
      List.of(
          "/etc/ssl/certs/ca-certificates.crt",
          "/etc/pki/tls/certs/ca-bundle.crt",
          "/etc/ssl/ca-bundle.pem");

  private final Map<String, String> environment;

  HttpRoute(Map<String, String> environment) {
    this.environment = environment;
  }

  /** Sends nothing yet. */
  HttpURLConnection open(URL url) throws IOException, GeneralSecurityException {
    Matcher proxy = PROXY.matcher(proxyFor(url));
    HttpURLConnection connection =
        proxy.matches()
            ? openThrough(proxy, url)
            : (HttpURLConnection) url.openConnection(Proxy.NO_PROXY);
    connection.setConnectTimeout(TIMEOUT_MS);
    connection.setReadTimeout(TIMEOUT_MS);
    connection.setInstanceFollowRedirects(false);
    if (connection instanceof HttpsURLConnection secure) {
      TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
      trust.init(authorities());
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(null, trust.getTrustManagers(), null);
      secure.setSSLSocketFactory(context.getSocketFactory());
    }
    return connection;
  }

  /** Empty = none. */
  String proxyFor(URL url) {
    boolean direct =
        url.getHost().matches("localhost|127\\.[\\d.]+|\\[::1]")
            || Stream.of(variable("no_proxy").split(",", -1))
                .map(entry -> "." + entry.strip().replaceFirst("^\\*?\\.", ""))
                .anyMatch(end ->
                    end.equals(".*")
                        || ("." + url.getHost()).endsWith(end)
                        || ("." + url.getAuthority()).endsWith(end));
    return direct ? "" : variable(url.getProtocol() + "_proxy");
  }

  private String variable(String name) {
    return environment.getOrDefault(
        name.toUpperCase(Locale.ROOT), environment.getOrDefault(name, ""));
  }

  private static HttpURLConnection openThrough(Matcher proxy, URL url) throws IOException {
    // Else Java gives a proxy no password for https.
    System.setProperty("jdk.http.auth.tunneling.disabledSchemes", "");
    Proxy.Type type = proxy.group().startsWith("socks5") ? Proxy.Type.SOCKS : Proxy.Type.HTTP;
    int port = proxy.group(5) == null ? PROXY_PORT : Integer.parseInt(proxy.group(5));
    HttpURLConnection connection =
        (HttpURLConnection)
            url.openConnection(
                new Proxy(type, InetSocketAddress.createUnresolved(proxy.group(4), port)));
    if (proxy.group(2) != null) {
      PasswordAuthentication login =
          new PasswordAuthentication(
              decoded(proxy.group(2)), decoded(proxy.group(3)).toCharArray());
      connection.setAuthenticator(
          new Authenticator() {
            @Override
            protected @Nullable PasswordAuthentication getPasswordAuthentication() {
              return getRequestorType() == RequestorType.PROXY ? login : null;
            }
          });
    }
    return connection;
  }

  private static String decoded(String text) {
    return URLDecoder.decode(text.replace("+", "%2B"), UTF_8);
  }

  /** Null = those of Java. */
  private @Nullable KeyStore authorities() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance(KeyStore.getDefaultType());
    store.load(null, null);
    String system = environment.getOrDefault("SSL_CERT_FILE", "") + "," + String.join(",", BUNDLES);
    for (String name : environment.getOrDefault("RESTIC_CACERT", system).split(",", -1)) {
      if (Files.isRegularFile(Path.of(name))) {
        try (InputStream in = Files.newInputStream(Path.of(name))) {
          for (Certificate each :
              CertificateFactory.getInstance("X.509").generateCertificates(in)) {
            store.setCertificateEntry(Integer.toString(store.size()), each);
          }
        }
      }
    }
    return store.size() == 0 ? null : store;
  }
}
