package io.lockstep.console;

import io.lockstep.console.http.Response;
import io.lockstep.console.http.Site;
import io.lockstep.console.view.DiskDetail;
import io.lockstep.console.view.Figures;
import io.lockstep.console.view.LoadHistory;
import io.lockstep.console.view.MachineView;
import io.lockstep.console.view.RepairView;
import io.lockstep.console.view.Safety;
import io.lockstep.console.view.VolumeDetail;
import io.lockstep.core.Outcome;
import io.lockstep.tools.UserError;
import io.lockstep.tools.cli.options.ClusterLink;
import io.lockstep.tools.cli.output.Finding;
import io.lockstep.tools.cli.output.Words;
import io.lockstep.tools.cli.views.MirrorViews;
import io.lockstep.tools.cluster.AdminConnection;
import io.lockstep.wire.message.VolumeRow;
import io.netty.handler.codec.http.HttpResponseStatus;
import io.netty.util.concurrent.DefaultThreadFactory;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Predicate;

/**
 * Answers the page. Changes run one at a time on a thread of their own, and are logged. Confined to
 * the thread of the port.
 */
final class ConsoleApi implements Site.Api {
  /**
   * What each page gets.
   *
   * @param options those that name the cluster in a command
   * @param page null if there are no figures, or there is nothing of that name
   */
  record Frame(
      boolean allowsChanges,
      String options,
      boolean failed,
      List<Finding> findings,
      long nowMs,
      long ageMs,
      Safety safety,
      Object page) {}

  record OverviewPage(
      List<MachineView> machines,
      RepairView repairs,
      List<Finding> precautions,
      Map<Integer, Long> room,
      Map<String, Map<Integer, Long>> classRoom) {}

  record MachinePage(MachineView machine, List<DiskDetail> disks) {}

  record VolumesPage(List<VolumeDetail.Summary> volumes, List<LoadHistory.Point> load) {}

  record VolumePage(
      VolumeDetail volume,
      int minReplicas,
      String diskClass,
      List<MirrorViews.MirrorView> mirrors,
      List<Watcher.SnapshotLine> snapshots,
      List<LoadHistory.Point> load) {}

  private final Watcher watcher;
  private final String options;
  private final ClusterLink changer;
  private final AtomicBoolean changing = new AtomicBoolean();
  private final Executor changes =
      Executors.newSingleThreadExecutor(new DefaultThreadFactory("change", true));

  /**
   * @param changer null = changes are refused
   */
  ConsoleApi(Watcher watcher, String options, ClusterLink changer) {
    this.watcher = watcher;
    this.options = options;
    this.changer = changer;
  }

  @Override
  public Response read(String page, Map<String, String> query) {
    Watcher.Latest latest = watcher.latest();
    boolean known = latest.figures() != null;
    return Response.json(
        new Frame(
            changer != null,
            options,
            latest.failed(),
            latest.findings(),
            System.currentTimeMillis(),
            known ? TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - latest.atNs()) : 0,
            known ? latest.figures().safety() : null,
            known ? page(latest, page, query.getOrDefault("name", "")) : null));
  }

  private Object page(Watcher.Latest latest, String page, String name) {
    Figures figures = latest.figures();
    return switch (page) {
      case "overview" ->
          new OverviewPage(
              figures.machines(),
              figures.repairs(),
              latest.outlook().precautions(),
              latest.outlook().room(),
              latest.outlook().classRoom());
      case "machine" ->
          figures.machines().stream()
              .filter(machine -> machine.name().equals(name))
              .map(machine -> new MachinePage(machine, DiskDetail.of(machine, latest.status())))
              .findAny()
              .orElse(null);
      case "disk" -> disk(latest, name);
      case "volumes" ->
          new VolumesPage(
              figures.volumes().values().stream().map(VolumeDetail::summary).toList(),
              latest.load().all());
      case "volume" ->
          figures.volumes().containsKey(name)
              ? new VolumePage(
                  figures.volumes().get(name),
                  row(latest, name).getMinReplicas(),
                  row(latest, name).getOptions().getDiskClass(),
                  latest.status().getMirrorsList().stream()
                      .filter(row -> row.getVolume().equals(name))
                      .map(MirrorViews::view)
                      .toList(),
                  watcher.snapshots(name),
                  latest.load().of(name))
              : null;
      case "space", "survey" -> watcher.space(name, page.equals("survey"));
      case "files" -> watcher.files();
      case "events" -> watcher.events();
      case "locks" -> figures.locks();
      default -> null;
    };
  }

  private static DiskDetail disk(Watcher.Latest latest, String name) {
    Predicate<MachineView.DiskView> isIt = disk -> disk.daemon().name().equals(name);
    return latest.figures().machines().stream()
        .filter(machine -> machine.disks().stream().anyMatch(isIt))
        .flatMap(machine -> DiskDetail.of(machine, latest.status()).stream())
        .filter(detail -> isIt.test(detail.disk()))
        .findAny()
        .orElse(null);
  }

  /** A volume that is being deleted may share its name with a newer one. */
  private static VolumeRow row(Watcher.Latest latest, String name) {
    return latest.status().getVolumesList().stream()
        .filter(row -> row.getName().equals(name))
        .max(Comparator.comparingLong(VolumeRow::getVolume))
        .orElseThrow();
  }

  @Override
  public CompletableFuture<Response> change(String action, Map<String, String> form, String from) {
    if (changer == null) {
      return CompletableFuture.completedFuture(
          Response.error(
              HttpResponseStatus.FORBIDDEN,
              "this console only reads; start it with --allow-changes"));
    }
    if (changing.getAndSet(true)) {
      return CompletableFuture.completedFuture(
          Response.error(
              HttpResponseStatus.CONFLICT,
              "another change is under way; try again when it has ended"));
    }
    return CompletableFuture.supplyAsync(() -> run(action, form, from), changes);
  }

  private Response run(String action, Map<String, String> form, String from) {
    log(from + " asks for " + action + " " + form);
    try {
      AdminConnection connection = changer.connection();
      connection.actFrom("(console, from " + from + ")");
      new Action(connection, form).run(action);
      log(action + " is done");
      return Response.json("done");
    } catch (UserError | Outcome | IOException e) {
      log(action + " has failed: " + e.getMessage());
      return Response.error(
          HttpResponseStatus.UNPROCESSABLE_ENTITY, String.valueOf(e.getMessage()));
    } finally {
      changing.set(false);
      watcher.wake();
    }
  }

  private static void log(String line) {
    System.err.println(Words.time(System.currentTimeMillis()) + " " + Words.oneLine(line));
  }
}
