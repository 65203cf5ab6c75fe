package io.lockstep.tools.records;

import tools.jackson.databind.ObjectMapper;
import tools.jackson.databind.json.JsonMapper;

/**
 * The data binding for all JSON. Its setup takes longer than printing a table, so only what needs
 * JSON loads this class. Immutable.
 */
public final class Json {
  /** Released output and files have the order of keys and the enum names of Jackson 2. */
  public static final ObjectMapper MAPPER = JsonMapper.builderWithJackson2Defaults().build();

  private Json() {}
}
