package io.lockstep.simulation.work;

import io.lockstep.simulation.check.History;
import io.lockstep.simulation.check.SnapshotImage;
import io.lockstep.simulation.run.Part;
import io.lockstep.simulation.run.Run;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * The workload in which all applications write, append to, rename and lock the same few files.
 * Confined to the thread of the simulation and its fibers.
 */
public final class SharedFiles implements Part {
  private final History history;
  private final ApplicationPool pool;
  private final NameWork.Board names = new NameWork.Board();
  private final LockWork.Board locks = new LockWork.Board();
  private long lastOwner;

  public SharedFiles(Run run, ApplicationPool pool) {
    this.history = run.history();
    this.pool = pool;
  }

  @Override
  public void prepare() {
    pool.setUp(app -> {
      new NameWork(app, names).prepare();
      new LockWork(app, locks, ++lastOwner).prepare();
      IntStream.range(0, CellWork.files()).mapToObj(CellWork::name).forEach(app::secureName);
      app.secureName(LogWork.NAME);
    });
    pool.addCrowd(this::work);
  }

  private void work(Application app) {
    // Cells twice: there most can go wrong.
    CellWork cells = new CellWork(app);
    List<Application.Work> works =
        new ArrayList<>(
            List.of(
                cells,
                cells,
                new LogWork(app),
                new NameWork(app, names),
                new LockWork(app, locks, ++lastOwner)));
    // Applications differ: not all do everything.
    while (works.size() > 2 && app.chance.nextInt(3) == 0) {
      works.remove(app.chance.nextInt(works.size()));
    }
    app.run(works.toArray(Application.Work[]::new));
  }

  @Override
  public void inspect() {
    pool.readAll(app -> {
      new CellWork(app).readAll();
      new LogWork(app).readAll();
      new NameWork(app, names).readAll();
    });
  }

  @Override
  public List<SnapshotImage.Expectation> atCut() {
    return List.of(
        image -> CellWork.judge(image, history),
        image -> LogWork.judge(image, history),
        image -> LockWork.judge(image, history.names()),
        image -> names.judge(image, history.names()));
  }
}
