package io.lockstep.console;

import io.lockstep.console.http.Access;
import io.lockstep.console.http.Site;
import io.lockstep.console.http.WebServer;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.ConsoleCommand;
import io.lockstep.tools.cli.ConsoleCommand.Settings;
import io.lockstep.tools.cli.options.ClusterLink;
import io.lockstep.tools.cli.options.ClusterOptions;
import io.lockstep.tools.cluster.ClusterAddress;
import io.lockstep.tools.process.Fatal;
import io.lockstep.tools.process.Lifetime;
import io.lockstep.tools.records.MountRecord;
import io.lockstep.wire.HostPort;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.util.Objects;
import javax.net.ssl.SSLException;

/** Puts the console together. Immutable. */
public final class ConsoleProcess implements ConsoleCommand.Server {
  private static final HostPort USUAL = new HostPort("127.0.0.1", 14_230);

  @Override
  public void start(Settings settings, Lifetime lifetime) throws UserError, IOException {
    HostPort listen = Objects.requireNonNullElse(settings.listen(), USUAL);
    InetSocketAddress socket = new InetSocketAddress(listen.host(), listen.port());
    check(settings, socket);
    ClusterOptions cluster = settings.cluster();
    ClusterAddress address = cluster.find();
    Watcher watcher = new Watcher(cluster, new ClusterLink(cluster, address));
    ConsoleApi api =
        new ConsoleApi(
            watcher,
            cluster.words(),
            settings.allowsChanges() ? new ClusterLink(cluster, address) : null);
    boolean tls = settings.certificate() != null;
    WebServer server = lifetime.closes(new WebServer(tls ? tls(settings) : null));
    int port = bind(server, socket, settings.listen());

    Thread watching = new Thread(watcher, "watch");
    watching.setUncaughtExceptionHandler(
        (thread, failure) -> Fatal.INSTANCE.onFailure(thread.getName(), failure));
    watching.start();

    String host = HostPort.isWildcard(listen.host()) ? MountRecord.hostName() : listen.host();
    String url =
        settings.url() != null
            ? settings.url().toString()
            : (tls ? "https://" : "http://") + new HostPort(host, port);
    System.err.println(
        "Open this link. It works once, and then the next one appears. Ctrl-C ends the console.");
    server.serve(
        new Site(
            new Access(URI.create(url.endsWith("/") ? url : url + "/"), tls, System.out::println),
            api));
  }

  /** The token must not cross a network in plain text. */
  private static void check(Settings settings, InetSocketAddress socket) throws UserError {
    if (socket.isUnresolved()) {
      throw UserError.misuse("--listen is %s, whose host is not known", settings.listen());
    }
    if (!socket.getAddress().isLoopbackAddress() && settings.certificate() == null) {
      throw UserError.misuse(
          "--listen is %s, which other machines reach; give --tls-cert and --tls-key,"
              + " or leave it out and use a tunnel (ssh -L)",
          settings.listen());
    }
    URI url = settings.url();
    if (url != null && !url.getScheme().equals("https") && !Access.isLoopback(url.getHost())) {
      throw UserError.misuse("--url is %s, which other machines reach; expected https", url);
    }
  }

  private static SslContext tls(Settings settings) throws UserError, IOException {
    try (InputStream certificate = Files.newInputStream(settings.certificate());
        InputStream key = Files.newInputStream(settings.key())) {
      return SslContextBuilder.forServer(certificate, key).build();
    } catch (IllegalArgumentException | SSLException e) {
      throw UserError.misuse(
          "%s and %s: expected a certificate and its key, as PEM without a password (%s)",
          settings.certificate(), settings.key(), e.getMessage());
    }
  }

  /**
   * @param given null = any port will do
   */
  private static int bind(WebServer server, InetSocketAddress socket, HostPort given)
      throws UserError, IOException {
    try {
      return server.bind(socket);
    } catch (IOException e) {
      if (given != null) {
        throw UserError.failed(
            "cannot listen at %s: %s; choose another --listen", given, e.getMessage());
      }
      return server.bind(new InetSocketAddress(socket.getAddress(), 0));
    }
  }
}
