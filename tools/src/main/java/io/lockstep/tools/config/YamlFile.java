package io.lockstep.tools.config;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import io.lockstep.core.IoReason;
import io.lockstep.tools.UserError;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;

/** Reads a YAML file of keys and values. Duplicate keys are refused. Immutable. */
public final class YamlFile {

  private static final ObjectMapper YAML =
      new ObjectMapper(new YAMLFactory())
          .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  private YamlFile() {}

  public static Entries read(Path file) throws UserError {
    try {
      // Text that is copied from a web page may have a no-break space after its keys.
      String text = TextFile.read(file).replaceAll("(?m)^([a-z-]+:)\\xa0", "$1 ");
      Map<String, Object> values =
          text.lines().allMatch(line -> line.isBlank() || line.strip().startsWith("#"))
              ? Map.of()
              : YAML.readValue(text, new TypeReference<>() {});
      return new Entries(file.toString(), values == null ? Map.of() : values);
    } catch (NoSuchFileException e) {
      throw UserError.misuse("%s: no such file", file);
    } catch (MismatchedInputException e) {
      throw UserError.misuse("%s: expected lines of KEY: VALUE, found a list or a text", file);
    } catch (JsonProcessingException e) {
      throw UserError.misuse("%s: not YAML: %s", file, problem(e));
    } catch (IOException e) {
      throw UserError.misuse("%s: cannot be read: %s", file, IoReason.of(e));
    }
  }

  private static String problem(JsonProcessingException e) {
    // The indented lines quote the file; the others say what is wrong.
    String message =
        e.getOriginalMessage()
            .lines()
            .filter(line -> line.matches("\\S.*"))
            .collect(Collectors.joining(": "));
    var at = e.getLocation();
    return at == null
        ? message
        : message + ", line " + at.getLineNr() + " column " + at.getColumnNr();
  }
}
