package io.lockstep.console.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URI;
import java.security.MessageDigest;
import java.security.SecureRandom;
import java.util.Base64;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Decides who may ask. A key works once, and buys the token that all other requests need. The token
 * is no cookie, because browsers send cookies to every port of a host, and so to its other users.
 * Confined to the thread of the port.
 */
public final class Access {
  private static final Pattern LOOPBACK =
      Pattern.compile("(localhost|127(\\.[0-9]{1,3}){3}|\\[::1])(:[0-9]+)?");

  private final SecureRandom random = new SecureRandom();
  private final String token = secret();
  private final boolean tls;
  private final Consumer<String> links;
  private final URI url;
  private String key;

  /**
   * @param url where browsers find the page; it ends with a slash
   * @param tls whether the port itself encrypts
   * @param links receives the first link now, and a new one whenever one was used
   */
  public Access(URI url, boolean tls, Consumer<String> links) {
    this.url = url;
    this.tls = tls;
    this.links = links;
    invite();
  }

  /** Whether this HOST[:PORT] means the browser's own machine, whatever a name server says. */
  public static boolean isLoopback(String host) {
    return LOOPBACK.matcher(host).matches();
  }

  private void invite() {
    key = secret();
    // A fragment reaches no log of a proxy.
    links.accept(url + "#key=" + key);
  }

  private String secret() {
    byte[] bytes = new byte[24];
    random.nextBytes(bytes);
    return Base64.getUrlEncoder().encodeToString(bytes);
  }

  /**
   * False for requests of other sites, also of those whose name now resolves to this machine. With
   * TLS, the browser has checked the name.
   *
   * @param origin empty if the request has none
   */
  boolean isOwnSite(String host, String origin) {
    String usualPort = url.getScheme().equals("https") ? ":443$" : ":80$";
    String site = url.getAuthority().replaceFirst(usualPort, "");
    boolean known =
        tls
            || isLoopback(host)
            || host.equalsIgnoreCase(site)
            || host.equalsIgnoreCase(url.getHost());
    return known
        && (origin.isEmpty()
            || origin.equals((tls ? "https://" : "http://") + host)
            || origin.equalsIgnoreCase(url.getScheme() + "://" + site));
  }

  /** The token, for the header with the current key. */
  Optional<String> redeem(String authorization) {
    if (!bears(authorization, key)) {
      return Optional.empty();
    }
    invite();
    return Optional.of(token);
  }

  boolean admits(String authorization) {
    return bears(authorization, token);
  }

  private static boolean bears(String authorization, String secret) {
    return MessageDigest.isEqual(
        ("Bearer " + secret).getBytes(UTF_8), authorization.getBytes(UTF_8));
  }
}
