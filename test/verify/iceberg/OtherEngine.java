import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.iceberg.DataFile;
import org.apache.iceberg.DataFiles;
import org.apache.iceberg.FileScanTask;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.Namespace;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.io.CloseableIterable;
import org.apache.iceberg.rest.RESTCatalog;

/**
 * Changes a table through Iceberg's Java library, as query engines do, and prints its file and row counts. Arguments:
 * URI NAMESPACE TABLE OPERATION…
 */
public class OtherEngine {
  public static void main(String[] args) throws Exception {
    try (RESTCatalog catalog = new RESTCatalog()) {
      catalog.initialize("engine", Map.of("uri", args[0], "io-impl", LocalFileIO.class.getName()));
      Table table = catalog.loadTable(TableIdentifier.of(Namespace.of(args[1]), args[2]));
      for (int i = 3; i < args.length; i++) {
        run(table, args[i]);
        table.refresh();
      }
      long rows = 0;
      List<DataFile> files = filesOf(table);
      for (DataFile file : files) {
        rows += file.recordCount();
      }
      System.out.println(files.size() + " files, " + rows + " rows, " + table.history().size() + " in the history");
    }
  }

  private static void run(Table table, String operation) throws Exception {
    switch (operation) {
      case "expire-snapshots" ->
          table.expireSnapshots().expireOlderThan(System.currentTimeMillis()).retainLast(1).cleanExpiredFiles(true).commit();
      case "rewrite-manifests" -> table.rewriteManifests().clusterBy(file -> "all").commit();
      case "rewrite-data-files" -> rewriteFiles(table);
      case "rollback" -> table.manageSnapshots().rollbackTo(table.currentSnapshot().parentId()).commit();
      case "drop-tag" -> table.manageSnapshots().removeTag("flotilla").commit();
      case "rename-column" -> table.updateSchema().renameColumn("value", "payload").commit();
      case "add-column" -> table.updateSchema().addColumn("note", org.apache.iceberg.types.Types.StringType.get()).commit();
      case "change-partitions" -> table.updateSpec().removeField("timestamp_day").addField("partition").commit();
      case "scan" -> {}
      default -> throw new IllegalArgumentException(operation);
    }
  }

  /** Each file is replaced by a copy of itself. */
  private static void rewriteFiles(Table table) throws Exception {
    Set<DataFile> old = new HashSet<>(filesOf(table));
    Set<DataFile> copies = new HashSet<>();
    for (DataFile file : old) {
      String path = file.location().replace(".parquet", "-copy.parquet");
      java.nio.file.Files.copy(pathOf(file.location()), pathOf(path));
      copies.add(DataFiles.builder(table.specs().get(file.specId())).copy(file).withPath(path).build());
    }
    table.newRewrite().validateFromSnapshot(table.currentSnapshot().snapshotId()).rewriteFiles(old, copies).commit();
  }

  private static java.nio.file.Path pathOf(String location) {
    return java.nio.file.Path.of(location.replaceFirst("^file:/*(?=/)", ""));
  }

  private static List<DataFile> filesOf(Table table) throws Exception {
    List<DataFile> files = new ArrayList<>();
    try (CloseableIterable<FileScanTask> tasks = table.newScan().planFiles()) {
      for (FileScanTask task : tasks) {
        files.add(task.file());
      }
    }
    return files;
  }
}
