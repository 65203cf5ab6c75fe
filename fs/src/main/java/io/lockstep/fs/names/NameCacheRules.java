package io.lockstep.fs.names;

/**
 * Decides nothing. Immutable.
 *
 * @deprecated only released signatures of the simulator name it
 */
@Deprecated
public class NameCacheRules {
  public static final NameCacheRules PRODUCTION = new NameCacheRules();
}
