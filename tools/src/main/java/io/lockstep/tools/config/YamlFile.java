package io.lockstep.tools.config;

import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.yaml.snakeyaml.DumperOptions;
import org.yaml.snakeyaml.LoaderOptions;
import org.yaml.snakeyaml.Yaml;
import org.yaml.snakeyaml.constructor.SafeConstructor;
import org.yaml.snakeyaml.error.MarkedYAMLException;
import org.yaml.snakeyaml.error.YAMLException;
import org.yaml.snakeyaml.nodes.NodeId;
import org.yaml.snakeyaml.nodes.Tag;
import org.yaml.snakeyaml.representer.Representer;
import org.yaml.snakeyaml.resolver.Resolver;

/**
 * Reads a YAML file of keys and values. Duplicate keys are refused. The dialect is YAML 1.1,
 * because 1.2 would read numbers such as {@code 1_000} in users' files differently. Immutable.
 */
public final class YamlFile {
  /** A date stays text, and so does {@code 12:30}, which would be a number in base 60. */
  private static final class Scalars extends Resolver {
    @Override
    public Tag resolve(NodeId kind, String value, boolean implicit) {
      Tag tag = super.resolve(kind, value, implicit);
      return tag.equals(Tag.TIMESTAMP) || (kind == NodeId.scalar && value.contains(":"))
          ? Tag.STR
          : tag;
    }
  }

  private YamlFile() {}

  public static Entries read(Path file) throws UserError {
    try {
      // Text that is copied from a web page may have a no-break space after its keys.
      String text = TextFile.read(file).replaceAll("(?m)^([a-z-]+:)\\xa0", "$1 ");
      Map<String, Object> values = new HashMap<>();
      switch (parse(text)) {
        case null -> {}
        case Map<?, ?> map -> map.forEach((key, value) -> values.put(String.valueOf(key), value));
        default ->
            throw UserError.misuse(
                "%s: expected lines of KEY: VALUE, found a list or a text", file);
      }
      return new Entries(file.toString(), values);
    } catch (NoSuchFileException _) {
      throw UserError.misuse("%s: no such file", file);
    } catch (ClassCastException _) {
      throw UserError.misuse("%s: not YAML: a tag such as !!int does not fit its value", file);
    } catch (YAMLException | IllegalArgumentException e) {
      throw UserError.misuse("%s: not YAML: %s", file, problem(e));
    } catch (IOException e) {
      throw UserError.misuse("%s: cannot be read: %s", file, IoReason.of(e));
    }
  }

  private static Object parse(String text) {
    if (text.lines().allMatch(line -> line.isBlank() || line.strip().startsWith("#"))) {
      return null;
    }
    LoaderOptions options = new LoaderOptions();
    options.setAllowDuplicateKeys(false);
    // A list that contains itself could not be printed in a message.
    options.setMaxAliasesForCollections(0);
    DumperOptions unused = new DumperOptions();
    return new Yaml(
            new SafeConstructor(options), new Representer(unused), unused, options, new Scalars())
        .load(text);
  }

  private static String problem(RuntimeException e) {
    // The indented lines quote the file; the others say what is wrong.
    String message =
        String.valueOf(e.getMessage())
            .lines()
            .filter(line -> line.matches("\\S.*"))
            .collect(Collectors.joining(": "));
    return e instanceof MarkedYAMLException marked && marked.getProblemMark() != null
        ? "%s, line %d column %d"
            .formatted(
                message,
                marked.getProblemMark().getLine() + 1,
                marked.getProblemMark().getColumn() + 1)
        : message;
  }
}
