import java.time.Duration;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints the partition and value of each record. Arguments: BOOTSTRAP TOPIC RACK */
public class RackConsumer {
  public static void main(String[] arguments) {
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", arguments[0],
        "client.rack", arguments[2],
        "isolation.level", "read_committed",
        "auto.offset.reset", "earliest");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    var partitions = consumer.partitionsFor(arguments[1]).stream();
    consumer.assign(partitions.map(each -> new TopicPartition(each.topic(), each.partition())).toList());
    while (true) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) {
        System.out.println(record.partition() + " " + record.value());
      }
    }
  }
}
