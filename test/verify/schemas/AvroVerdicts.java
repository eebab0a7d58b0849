import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;

/** Reads lines with a reader's and a writer's schema, separated by a tab. Prints the verdict and the reader's text. */
public class AvroVerdicts {
  public static void main(String[] args) throws Exception {
    var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = lines.readLine()) != null; ) {
      String[] texts = line.split("\t");
      Schema reader = new Schema.Parser().setValidateDefaults(false).parse(texts[0]);
      Schema writer = new Schema.Parser().setValidateDefaults(false).parse(texts[1]);
      String verdict;
      try {
        verdict = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType().name();
      } catch (RuntimeException ambiguousAlias) {
        verdict = "INCOMPATIBLE";
      }
      System.out.println(verdict + "\t" + reader);
    }
  }
}
