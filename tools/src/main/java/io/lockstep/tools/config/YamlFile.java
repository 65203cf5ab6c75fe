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

/** Reads a YAML file of keys and values. Duplicate keys are refused. Immutable. */
public final class YamlFile {

  private static final ObjectMapper YAML =
      new ObjectMapper(new YAMLFactory())
          .enable(JsonParser.Feature.STRICT_DUPLICATE_DETECTION)
          .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);

  private YamlFile() {}

  public static Entries read(Path file) throws UserError {
    try {
      String text = TextFile.read(file);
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
      throw UserError.misuse("%s: not YAML: %s", file, firstLine(e));
    } catch (IOException e) {
      throw UserError.misuse("%s: cannot be read: %s", file, IoReason.of(e));
    }
  }

  private static String firstLine(JsonProcessingException e) {
    String message = e.getOriginalMessage().lines().findFirst().orElse("");
    var at = e.getLocation();
    return at == null
        ? message
        : message + ", line " + at.getLineNr() + " column " + at.getColumnNr();
  }
}
