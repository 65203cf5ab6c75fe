package io.lockstep.core.patch;

import static io.lockstep.core.patch.Declarations.nameOf;

import com.sun.source.tree.AssignmentTree;
import com.sun.source.tree.BinaryTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.EnhancedForLoopTree;
import com.sun.source.tree.IdentifierTree;
import com.sun.source.tree.ImportTree;
import com.sun.source.tree.LiteralTree;
import com.sun.source.tree.MemberReferenceTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.tree.MethodInvocationTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.NewClassTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.TreePath;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import javax.lang.model.element.Modifier;

/**
 * Makes every patch that the sources of tests describe, without running a test.
 *
 * <p>It evaluates each call of {@link Patch#of} and {@link Patch#and}. If that needs a variable
 * with several values, such as a parameter, it starts again with each of them. Whatever it cannot
 * evaluate is a problem, so no patch escapes. Confined to its test.
 */
final class PatchFinder {
  private final TestSources sources;
  private final Declarations declarations;
  private final List<String> problems = new ArrayList<>();
  private int applied;

  /** The evaluation needs a value for this variable. */
  private static final class Unbound extends RuntimeException {
    final TreePath variable;

    Unbound(TreePath variable) {
      super(null, null, false, false);
      this.variable = variable;
    }
  }

  /** One value for each of some variables: a string, or the path of an expression. Immutable. */
  private record Choice(Map<Tree, Object> values) {
    Choice with(List<? extends Tree> variables, List<?> chosen) {
      Map<Tree, Object> more = new HashMap<>(values);
      for (int i = 0; i < Math.min(variables.size(), chosen.size()); i++) {
        more.put(variables.get(i), chosen.get(i));
      }
      return new Choice(more);
    }
  }

  PatchFinder(Map<Path, String> texts) {
    sources = new TestSources(texts);
    declarations = new Declarations(sources);
    sources
        .nodesOfFilesWith("Patch")
        .filter(node -> makesPatch(node.getLeaf()))
        .forEach(use -> check(use, new Choice(Map.of())));
  }

  List<String> problems() {
    return problems.stream().distinct().toList();
  }

  /** Returns how many replacements have applied. */
  int applied() {
    return applied;
  }

  private static boolean makesPatch(Tree node) {
    return switch (node) {
      case MethodInvocationTree call when call.getMethodSelect() instanceof MemberSelectTree it ->
          (nameOf(it).equals("of") && nameOf(it.getExpression()).equals("Patch"))
              || (nameOf(it).equals("and") && call.getArguments().size() == 2);
      case MemberReferenceTree it -> it.toString().matches("Patch::(of|and)");
      case ImportTree it -> it.getQualifiedIdentifier().toString().endsWith(".Patch.of");
      default -> false;
    };
  }

  private void check(TreePath use, Choice choice) {
    try {
      try {
        evaluate(use, choice);
        applied++;
      } catch (Unbound unbound) {
        List<Choice> choices = choices(unbound.variable, choice);
        Tree variable = unbound.variable.getLeaf();
        if (choices.isEmpty()
            || !choices.stream().allMatch(it -> it.values.containsKey(variable))) {
          throw new IllegalStateException("cannot find the values of " + variable, unbound);
        }
        choices.forEach(each -> check(use, each));
      }
    } catch (IllegalStateException e) {
      Path file = Path.of(use.getCompilationUnit().getSourceFile().toUri());
      problems.add(file.getFileName() + ": " + e.getMessage());
    }
  }

  /** Returns a patch, or a string. A class is its name. */
  private Object evaluate(TreePath at, Choice choice) {
    return switch (at.getLeaf()) {
      case LiteralTree literal -> String.valueOf(literal.getValue());
      case BinaryTree sum when sum.getKind() == Tree.Kind.PLUS ->
          text(at, sum.getLeftOperand(), choice) + text(at, sum.getRightOperand(), choice);
      case IdentifierTree name -> valueOf(declarations.find(at, nameOf(name)), choice);
      case MemberSelectTree select when nameOf(select).equals("class") ->
          Declarations.className(at, select.getExpression().toString());
      case MemberSelectTree select -> valueOf(declarations.field(at, select), choice);
      case MethodInvocationTree call when call.getMethodSelect() instanceof MemberSelectTree it ->
          resultOf(at, it, call.getArguments(), choice);
      default -> throw cannotEvaluate(at);
    };
  }

  private Object resultOf(
      TreePath call, MemberSelectTree method, List<? extends Tree> arguments, Choice choice) {
    List<String> texts = arguments.stream().map(each -> text(call, each, choice)).toList();
    if (makesPatch(call.getLeaf()) && texts.size() == 3) {
      return Patch.of(texts.get(0), texts.get(1), texts.get(2));
    } else if (makesPatch(call.getLeaf())
        && evaluate(new TreePath(call, method.getExpression()), choice) instanceof Patch patch) {
      return patch.and(texts.get(0), texts.get(1));
    } else if (method.toString().endsWith(".class.getName")) {
      return text(call, method.getExpression(), choice);
    } else if (method.toString().equals("getClass().getPackageName")) {
      return call.getCompilationUnit().getPackageName().toString();
    }
    throw cannotEvaluate(call);
  }

  private String text(TreePath parent, Tree expression, Choice choice) {
    return evaluate(new TreePath(parent, expression), choice).toString();
  }

  private Object valueOf(TreePath declaration, Choice choice) {
    if (!(declaration.getLeaf() instanceof VariableTree variable)) {
      throw cannotEvaluate(declaration);
    }
    Object chosen = choice.values.get(variable);
    if (chosen != null) {
      return chosen instanceof TreePath expression ? evaluate(expression, choice) : chosen;
    }
    List<TreePath> values = assignedTo(declaration);
    return switch (values.size()) {
      case 0 -> throw new Unbound(declaration);
      case 1 -> evaluate(values.getFirst(), choice);
      default -> throw new IllegalStateException(nameOf(variable) + " is assigned more than once");
    };
  }

  private static List<TreePath> assignedTo(TreePath declaration) {
    var variable = (VariableTree) declaration.getLeaf();
    List<TreePath> values = new ArrayList<>();
    if (variable.getInitializer() != null) {
      values.add(new TreePath(declaration, variable.getInitializer()));
      if (variable.getModifiers().getFlags().contains(Modifier.FINAL)) {
        return values;
      }
    }
    boolean isField = declaration.getParentPath().getLeaf() instanceof ClassTree;
    for (TreePath node : TestSources.nodesOf(declaration.getParentPath())) {
      if (node.getLeaf() instanceof AssignmentTree it
          && it.getVariable().toString().equals((isField ? "this." : "") + nameOf(variable))
          && node.getParentPath().getLeaf().getKind() != Tree.Kind.ANNOTATION) {
        values.add(new TreePath(node, it.getExpression()));
      }
    }
    return values;
  }

  /** Chooses each value of the variable, together with the values of those declared beside it. */
  private List<Choice> choices(TreePath variable, Choice choice) {
    TreePath owner = variable.getParentPath();
    return switch (owner.getLeaf()) {
      case EnhancedForLoopTree loop
          when loop.getExpression() instanceof MethodInvocationTree list
              && list.getMethodSelect().toString().equals("List.of") ->
          list.getArguments().stream()
              .map(it -> choice.with(List.of(loop.getVariable()), paths(owner, List.of(it))))
              .toList();
      case MethodTree method -> {
        List<? extends Tree> parameters = method.getParameters();
        boolean constructs = method.getReturnType() == null;
        yield Stream.<List<?>>concat(
                ArgumentRows.of(method, value -> text(owner, value, choice)).stream(),
                callsOf(constructs ? owner.getParentPath() : owner, parameters.size()))
            .map(row -> choice.with(parameters, row))
            .toList();
      }
      case ClassTree type when type.getKind() == Tree.Kind.RECORD -> {
        List<? extends Tree> components =
            type.getMembers().stream()
                .filter(member ->
                    member instanceof VariableTree it
                        && !it.getModifiers().getFlags().contains(Modifier.STATIC))
                .toList();
        yield callsOf(owner, components.size()).map(row -> choice.with(components, row)).toList();
      }
      default -> List.of();
    };
  }

  /**
   * Returns the arguments of each call of a method, or of a constructor of a class. A nested class
   * is constructed in its own file, or by a name that begins with that of the outer class.
   */
  private Stream<List<TreePath>> callsOf(TreePath callee, int count) {
    String name = nameOf(callee.getLeaf());
    Stream<TreePath> nodes =
        TestSources.nodesOf(new TreePath(callee.getCompilationUnit())).stream();
    if (!(callee.getLeaf() instanceof MethodTree method)) {
      String outer = nameOf(callee.getParentPath().getLeaf());
      String wanted = outer.isEmpty() ? "new " + name : outer + "." + name;
      nodes = Stream.concat(nodes, elsewhere(callee, wanted));
    } else if (!method.getModifiers().getFlags().contains(Modifier.PRIVATE)) {
      nodes = Stream.concat(nodes, elsewhere(callee, name));
    }
    return nodes
        .map(node ->
            switch (node.getLeaf()) {
              case MethodInvocationTree it when nameOf(it.getMethodSelect()).equals(name) ->
                  paths(node, it.getArguments());
              case NewClassTree it when nameOf(it.getIdentifier()).equals(name) ->
                  paths(node, it.getArguments());
              case MemberReferenceTree it when it.getName().contentEquals(name) ->
                  throw cannotEvaluate(node);
              default -> List.<TreePath>of();
            })
        .filter(arguments -> arguments.size() == count);
  }

  private Stream<TreePath> elsewhere(TreePath place, String text) {
    return sources
        .nodesOfFilesWith(text)
        .filter(node -> !node.getCompilationUnit().equals(place.getCompilationUnit()));
  }

  private static List<TreePath> paths(TreePath parent, List<? extends Tree> children) {
    return children.stream().map(child -> new TreePath(parent, child)).toList();
  }

  private static IllegalStateException cannotEvaluate(TreePath node) {
    return new IllegalStateException("cannot evaluate " + node.getLeaf());
  }
}
