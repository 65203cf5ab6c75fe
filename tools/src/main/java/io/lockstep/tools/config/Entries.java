package io.lockstep.tools.config;

import io.lockstep.tools.UserError;
import io.lockstep.wire.HostPort;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * Named settings from a file, which flags override. Each setting is read once and checked against
 * its range; {@link #refuseOthers} then refuses unknown keys. Every error names the key, the value
 * found and the values allowed. Confined to its caller.
 */
public final class Entries {
  private final String origin;
  private final Map<String, Object> values;
  private final TreeSet<String> taken = new TreeSet<>();

  /**
   * @param origin where the values come from, for error messages
   */
  public Entries(String origin, Map<String, ?> values) {
    this.origin = origin;
    this.values = new TreeMap<>(values);
  }

  /** Sets {@code key} unless {@code value} is null: flags win over the file. */
  public Entries override(String key, Object value) {
    if (value != null) {
      values.put(key, value);
    }
    return this;
  }

  public String text(String key, String fallback, Pattern allowed, String range) throws UserError {
    Object value = take(key);
    if (value == null) {
      return fallback;
    }
    if (!(value instanceof String || value instanceof Number)
        || !allowed.matcher(value.toString()).matches()) {
      throw refuse(key, value, range);
    }
    return value.toString();
  }

  public int integer(String key, int fallback, int min, int max) throws UserError {
    Object value = take(key);
    if (value == null) {
      return fallback;
    }
    if (value instanceof String quoted && quoted.matches("[0-9]{1,9}")) {
      value = Integer.valueOf(quoted);
    }
    if (value instanceof Integer number && number >= min && number <= max) {
      return number;
    }
    throw refuse(key, value, "a whole number from " + min + " to " + max);
  }

  /** A size or a duration, as {@code reader} returns it. The fallback is in its bare unit. */
  public long quantity(String key, int fallback, Quantity reader) throws UserError {
    Object value = take(key);
    return reader.parse(origin + ": " + key, String.valueOf(value == null ? fallback : value));
  }

  /** The path made absolute, or null if the key is absent. */
  public Path path(String key) throws UserError {
    Object value = take(key);
    if (value == null) {
      return null;
    }
    if (value instanceof Path path) {
      return path.toAbsolutePath().normalize();
    }
    if (!(value instanceof String text) || text.isEmpty()) {
      throw refuse(key, value, "a path");
    }
    try {
      return HomePath.expand(text).toAbsolutePath().normalize();
    } catch (InvalidPathException _) {
      throw refuse(key, value, "a path");
    }
  }

  public Path requiredPath(String key) throws UserError {
    Path path = path(key);
    if (path == null) {
      throw missing(key, "a path");
    }
    return path;
  }

  /** A name or an address of a host, which this machine must know. */
  public String host(String key, String fallback) throws UserError {
    String host = text(key, fallback, Pattern.compile("\\S{1,255}"), "a host name or address");
    try {
      InetAddress.getByName(host);
      return HostPort.withoutBrackets(host);
    } catch (UnknownHostException _) {
      throw refuse(key, host, "a known host name or address");
    }
  }

  /** Where to listen, or null if the key is absent. A port alone means the loopback address. */
  public HostPort listenAddress(String key) throws UserError {
    Object value = take(key);
    if (value == null) {
      return null;
    }
    String text = value.toString();
    HostPort address = HostPort.parse(text.contains(":") ? text : "127.0.0.1:" + text);
    if (address == null) {
      throw refuse(key, value, "[HOST:]PORT with a port from 1 to 65535");
    }
    return address;
  }

  /** Like {@link #addresses}, but none if the key is absent. */
  public List<String> optionalAddresses(String key) throws UserError {
    return values.containsKey(key) ? addresses(key) : List.of();
  }

  /**
   * Addresses of masters, from a list or from text separated by commas. Each becomes {@code
   * host:port}; a host alone means the usual port.
   */
  public List<String> addresses(String key) throws UserError {
    Object value = take(key);
    if (value == null) {
      throw missing(key, "HOST:PORT[,HOST:PORT...]");
    }
    List<String> addresses = new ArrayList<>();
    List<?> items = value instanceof List<?> list ? list : List.of(value.toString().split(",", -1));
    for (Object item : items) {
      addresses.add(checkedAddress(key, item));
    }
    if (addresses.isEmpty()) {
      throw refuse(key, value, "HOST:PORT[,HOST:PORT...]");
    }
    return List.copyOf(addresses);
  }

  private String checkedAddress(String key, Object item) throws UserError {
    String text = String.valueOf(item).trim();
    HostPort address = HostPort.parseMaster(text);
    if (address == null) {
      throw refuse(key, text, "HOST:PORT with a port from 1 to 65535");
    }
    return address.toString();
  }

  /** Refuses keys that were never read. Call it after reading all settings. */
  public void refuseOthers() throws UserError {
    TreeSet<String> unknown = new TreeSet<>(values.keySet());
    unknown.removeAll(taken);
    if (!unknown.isEmpty()) {
      throw UserError.misuse(
          "%s: unknown key \"%s\" (known: %s)", origin, unknown.first(), String.join(", ", taken));
    }
  }

  private Object take(String key) {
    taken.add(key);
    return values.get(key);
  }

  private UserError refuse(String key, Object value, String range) {
    return UserError.misuse("%s: %s is \"%s\", expected %s", origin, key, value, range);
  }

  private UserError missing(String key, String range) {
    return UserError.misuse("%s: %s is missing, expected %s", origin, key, range);
  }
}
