package io.lockstep.core.patch;

import com.sun.source.tree.BlockTree;
import com.sun.source.tree.CaseTree;
import com.sun.source.tree.ClassTree;
import com.sun.source.tree.EnhancedForLoopTree;
import com.sun.source.tree.IdentifierTree;
import com.sun.source.tree.LambdaExpressionTree;
import com.sun.source.tree.MemberSelectTree;
import com.sun.source.tree.MethodTree;
import com.sun.source.tree.Tree;
import com.sun.source.tree.VariableTree;
import com.sun.source.util.TreePath;
import java.util.List;

/**
 * Finds what a name stands for, in its file or a superclass, without compiling. Confined to its
 * test.
 */
final class Declarations {
  private final TestSources sources;

  Declarations(TestSources sources) {
    this.sources = sources;
  }

  /** Returns the variable or class with this name that is visible at the place. */
  TreePath find(TreePath place, String name) {
    for (TreePath scope = place; scope != null; scope = scope.getParentPath()) {
      for (Tree declared : declaredIn(scope.getLeaf())) {
        if (nameOf(declared).equals(name) && !(declared instanceof MethodTree)) {
          return new TreePath(scope, declared);
        }
      }
    }
    return find(superclassAround(place, name), name);
  }

  private TreePath superclassAround(TreePath place, String wanted) {
    for (Tree scope : place) {
      if (scope instanceof ClassTree type && type.getExtendsClause() != null) {
        String name = nameOf(type.getExtendsClause());
        return sources
            .nodesOfFilesWith("class " + name + " ")
            .filter(it -> it.getLeaf() instanceof ClassTree && nameOf(it.getLeaf()).equals(name))
            .findFirst()
            .orElseThrow(() -> new IllegalStateException("no test declares " + name));
      }
    }
    throw new IllegalStateException("neither this file nor a superclass declares " + wanted);
  }

  /** Returns the field that {@code Type.name} or {@code variable.name} stands for. */
  TreePath field(TreePath place, MemberSelectTree select) {
    TreePath owner = find(place, select.getExpression().toString());
    if (owner.getLeaf() instanceof VariableTree variable) {
      owner = find(owner, String.valueOf(variable.getType()));
    }
    return find(owner, nameOf(select));
  }

  /** Returns the full name of a top-level class. */
  static String className(TreePath place, String name) {
    var file = place.getCompilationUnit();
    return file.getImports().stream()
        .map(each -> each.getQualifiedIdentifier().toString())
        .filter(imported -> imported.endsWith("." + name))
        .findAny()
        .orElse(name.contains(".") ? name : file.getPackageName() + "." + name);
  }

  /** Returns the simple name that the node declares or uses, or an empty one. */
  static String nameOf(Tree node) {
    return switch (node) {
      case VariableTree variable -> variable.getName().toString();
      case MethodTree method -> method.getName().toString();
      case ClassTree type -> type.getSimpleName().toString();
      case IdentifierTree identifier -> identifier.getName().toString();
      case MemberSelectTree select -> select.getIdentifier().toString();
      default -> "";
    };
  }

  private static List<? extends Tree> declaredIn(Tree scope) {
    return switch (scope) {
      case BlockTree block -> block.getStatements();
      case CaseTree branch when branch.getStatements() != null -> branch.getStatements();
      case ClassTree type -> type.getMembers();
      case MethodTree method -> method.getParameters();
      case LambdaExpressionTree lambda -> lambda.getParameters();
      case EnhancedForLoopTree loop -> List.of(loop.getVariable());
      default -> List.of();
    };
  }
}
