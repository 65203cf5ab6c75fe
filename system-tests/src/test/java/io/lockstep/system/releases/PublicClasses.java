package io.lockstep.system.releases;

import static org.objectweb.asm.Opcodes.ACC_ABSTRACT;
import static org.objectweb.asm.Opcodes.ACC_ENUM;
import static org.objectweb.asm.Opcodes.ACC_FINAL;
import static org.objectweb.asm.Opcodes.ACC_INTERFACE;
import static org.objectweb.asm.Opcodes.ACC_PROTECTED;
import static org.objectweb.asm.Opcodes.ACC_PUBLIC;
import static org.objectweb.asm.Opcodes.ACC_STATIC;
import static org.objectweb.asm.Opcodes.ACC_SYNTHETIC;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.objectweb.asm.ClassReader;
import org.objectweb.asm.Type;
import org.objectweb.asm.tree.ClassNode;
import org.objectweb.asm.tree.FieldNode;
import org.objectweb.asm.tree.MethodNode;

/**
 * Lists what a compiled program may rely on, one fact a line, such as {@code core/Token public
 * term()J}. Inherited members count as a class's own. Of generated messages, only the names and
 * numbers of the fields are listed. Immutable.
 */
final class PublicClasses {
  private static final String ROOT = "io/lockstep/";
  private static final Set<String> OF_ALL_OBJECTS =
      Set.of("toString()Ljava/lang/String;", "hashCode()I", "equals(Ljava/lang/Object;)Z");

  /** The name of a class in a fact: a supertype, or part of a descriptor. */
  private static final Pattern MENTION = Pattern.compile("(?: is |L)([a-z]+/[^;]+)");

  private final Map<String, ClassNode> classes = new HashMap<>();

  PublicClasses(Collection<Path> files) throws IOException {
    for (Path file : files) {
      ClassNode type = new ClassNode();
      new ClassReader(Files.readAllBytes(file)).accept(type, ClassReader.SKIP_CODE);
      classes.put(type.name, type);
    }
  }

  /** Prints the facts of a built tree. The further arguments are the classes that it offers. */
  public static void main(String[] arguments) throws IOException {
    Set<String> offered = Set.copyOf(List.of(arguments).subList(1, arguments.length));
    of(Path.of(arguments[0])).factsAbout(offered).forEach(System.out::println);
  }

  static PublicClasses of(Path tree) throws IOException {
    return new PublicClasses(inModules(tree, "target/classes", ".class"));
  }

  static List<Path> inModules(Path tree, String directory, String suffix) throws IOException {
    List<Path> found = new ArrayList<>();
    try (Stream<Path> modules = Files.list(tree)) {
      for (Path top : modules.map(each -> each.resolve(directory)).filter(Files::exists).toList()) {
        try (Stream<Path> files = Files.walk(top)) {
          files.filter(file -> file.toString().endsWith(suffix)).forEach(found::add);
        }
      }
    }
    return found;
  }

  static String classOf(String fact) {
    return fact.substring(0, fact.indexOf(' '));
  }

  static String packageOf(String fact) {
    return fact.substring(0, classOf(fact).lastIndexOf('/'));
  }

  /** The facts that no longer hold, and the methods that a subclass now has to add. */
  static Set<String> broken(Set<String> before, Set<String> now) {
    Set<String> broken = new TreeSet<>();
    for (String fact : before) {
      if (!now.contains(fact)
          && !fact.contains(" abstract ")
          && !now.contains(fact.replace(" protected ", " public "))) {
        broken.add(fact);
      }
    }
    for (String fact : now) {
      if (fact.contains(" abstract ")
          && !before.contains(fact)
          && before.contains(classOf(fact) + " extendable")) {
        broken.add(fact);
      }
    }
    return broken;
  }

  Set<String> facts() {
    Set<String> all = new TreeSet<>();
    for (ClassNode type : classes.values()) {
      if (isVisible(type)) {
        factsOf(type).forEach(fact -> all.add((type.name + " " + fact).replace(ROOT, "")));
      }
    }
    return all;
  }

  /**
   * Leaves out all other classes except messages, and the members that mention them. A record keeps
   * those members, too: otherwise a new component would remove its constructor unnoticed.
   */
  List<String> factsAbout(Set<String> offered) {
    Predicate<String> isInternal =
        name ->
            classes.containsKey(ROOT + name)
                && !offered.contains(name)
                && !name.startsWith("wire/message/");
    // An abstract method that was left out would later count as a new duty of subclasses.
    return facts().stream()
        .filter(fact -> !isInternal.test(classOf(fact)))
        .filter(fact ->
            fact.contains(" abstract ")
                || isMemberOfARecord(fact)
                || MENTION.matcher(fact).results().map(used -> used.group(1)).noneMatch(isInternal))
        .toList();
  }

  private boolean isMemberOfARecord(String fact) {
    return fact.contains(" public ")
        && classes.get(ROOT + classOf(fact)).superName.equals("java/lang/Record");
  }

  private boolean isVisible(ClassNode type) {
    int nested = type.name.lastIndexOf('$');
    ClassNode outer = nested < 0 ? null : classes.get(type.name.substring(0, nested));
    return isVisible(type.access) && (outer == null || isVisible(outer));
  }

  private static boolean isVisible(int access) {
    return has(access, ACC_PUBLIC | ACC_PROTECTED) && !has(access, ACC_SYNTHETIC);
  }

  private List<String> factsOf(ClassNode type) {
    List<String> facts = new ArrayList<>();
    facts.add(has(type.access, ACC_INTERFACE) ? "interface" : "class");
    if (type.name.startsWith(ROOT + "wire/message/")) {
      type.fields.stream()
          .filter(field -> isVisible(field.access) && field.value != null)
          .forEach(field -> facts.add(field.name + "=" + field.value));
      return facts;
    }
    if (isExtendable(type)) {
      facts.add("extendable");
    }
    addMembers(type, type, new HashSet<>(OF_ALL_OBJECTS), facts);
    return facts;
  }

  /** Only jnr-ffi implements a {@code LibC}. */
  private static boolean isExtendable(ClassNode type) {
    return !has(type.access, ACC_FINAL | ACC_ENUM)
        && !type.name.endsWith("LibC")
        && type.permittedSubclasses == null
        && (has(type.access, ACC_INTERFACE)
            || type.methods.stream()
                .anyMatch(each -> isConstructor(each) && isVisible(each.access)));
  }

  private void addMembers(ClassNode heir, ClassNode type, Set<String> seen, List<String> facts) {
    for (FieldNode field : type.fields) {
      if (isVisible(field.access)) {
        facts.add(modifiers(field.access) + field.name + ":" + field.desc);
      }
    }
    for (MethodNode method : type.methods) {
      String signature = method.name + method.desc;
      boolean inherited =
          !isConstructor(method)
              && !(has(type.access, ACC_INTERFACE) && has(method.access, ACC_STATIC));
      if (isCallable(method) && (type.equals(heir) || inherited) && seen.add(signature)) {
        facts.add(modifiers(method.access) + signature);
        if (has(method.access, ACC_ABSTRACT) && has(heir.access, ACC_ABSTRACT)) {
          facts.add("abstract " + signature);
        }
        if (inherited && !has(method.access, ACC_FINAL | ACC_STATIC) && isExtendable(heir)) {
          facts.add("overridable " + signature);
        }
      }
    }
    for (String name :
        Stream.concat(Stream.of(type.superName), type.interfaces.stream()).toList()) {
      ClassNode parent = classes.get(name);
      if (parent == null ? !name.equals("java/lang/Object") : isVisible(parent)) {
        facts.add("is " + name);
      }
      if (parent != null) {
        addMembers(heir, parent, seen, facts);
      }
    }
  }

  /** No other program can make or use an object of a class that is not public. */
  private boolean isCallable(MethodNode method) {
    return isVisible(method.access)
        && Stream.concat(
                Stream.of(Type.getReturnType(method.desc)),
                Stream.of(Type.getArgumentTypes(method.desc)))
            .map(used -> classes.get(used.getInternalName()))
            .allMatch(used -> used == null || isVisible(used));
  }

  private static boolean isConstructor(MethodNode method) {
    return method.name.equals("<init>");
  }

  private static String modifiers(int access) {
    return (has(access, ACC_PUBLIC) ? "public " : "protected ")
        + (has(access, ACC_STATIC) ? "static " : "");
  }

  private static boolean has(int access, int any) {
    return (access & any) != 0;
  }
}
