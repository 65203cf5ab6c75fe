import io.lockstep.tools.cli.Main;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Scanner;

/**
 * Runs one lockstep command for each line of its input, so that hundreds of them need only one JVM.
 * Tabs separate the words. It writes the command's output and errors to the two files that its
 * arguments name, and then prints the exit code. Confined to the main thread.
 */
public final class Commands {
  private Commands() {}

  public static void main(String[] files) throws IOException {
    Scanner lines = new Scanner(System.in, StandardCharsets.UTF_8);
    while (lines.hasNextLine()) {
      String[] words = lines.nextLine().split("\t", -1);
      int code;
      try (PrintWriter out = open(files[0]);
          PrintWriter err = open(files[1])) {
        code = Main.commandLine(Map.of(), words).setOut(out).setErr(err).execute(words);
      }
      System.out.println(code);
    }
  }

  private static PrintWriter open(String file) throws IOException {
    return new PrintWriter(Files.newBufferedWriter(Path.of(file)));
  }
}
