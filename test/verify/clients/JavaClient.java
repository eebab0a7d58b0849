import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Kafka's own client behind the commands of driven-client.ts. */
public class JavaClient {
  static final Duration POLL = Duration.ofMillis(200);
  static final Map<String, KafkaProducer<String, String>> producers = new HashMap<>();
  static String bootstrap;

  public static void main(String[] arguments) {
    bootstrap = arguments[0];
    for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
      try {
        System.out.println("ok " + execute(lines.nextLine().split(" ")));
      } catch (Exception error) {
        System.out.println("error " + error + ", caused by " + error.getCause());
      }
    }
  }

  static String execute(String[] words) throws Exception {
    var producer = producers.get(words[1]);
    switch (words[0]) {
      case "open" -> {
        if (producer != null) producer.close(Duration.ZERO);
        producers.put(words[1], open(words[2], words[3]));
      }
      case "begin" -> producer.beginTransaction();
      case "send" -> producer.send(new ProducerRecord<>(words[2], Integer.valueOf(words[3]), null, words[4])).get();
      case "commit", "abort" -> end(producer, words[0]);
      case "copy" -> copy(words[1], words[2], words[3], words[4]);
      case "read" -> {
        return read(new TopicPartition(words[1], Integer.parseInt(words[2])));
      }
      default -> throw new IllegalArgumentException(words[0]);
    }
    return "";
  }

  static KafkaProducer<String, String> open(String id, String timeoutMs) {
    Map<String, Object> settings =
        Map.of("bootstrap.servers", bootstrap, "transactional.id", id, "transaction.timeout.ms", timeoutMs);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    return producer;
  }

  static void end(KafkaProducer<String, String> producer, String decision) {
    if (decision.equals("commit")) producer.commitTransaction();
    else producer.abortTransaction();
  }

  static KafkaConsumer<String, String> consumer(String group) {
    Map<String, Object> settings = Map.of(
        "bootstrap.servers", bootstrap,
        "group.id", group,
        "group.protocol", System.getenv().getOrDefault("GROUP_PROTOCOL", "classic"),
        "isolation.level", "read_committed",
        "auto.offset.reset", "earliest",
        "enable.auto.commit", false);
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static void copy(String id, String from, String to, String decision) throws Exception {
    try (var producer = open(id, "60000"); var consumer = consumer(id)) {
      consumer.subscribe(List.of(from));
      var records = consumer.poll(POLL);
      while (records.isEmpty()) records = consumer.poll(POLL);
      var record = records.iterator().next();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(to, 0, null, record.value())).get();
      var next = Map.of(new TopicPartition(from, record.partition()), new OffsetAndMetadata(record.offset() + 1));
      producer.sendOffsetsToTransaction(next, consumer.groupMetadata());
      end(producer, decision);
    }
  }

  static String read(TopicPartition partition) {
    try (var consumer = consumer("reader")) {
      consumer.assign(List.of(partition));
      var values = new ArrayList<String>();
      while (true) {
        for (var record : consumer.poll(POLL)) {
          if (record.value().equals("end")) return String.join(" ", values);
          values.add(record.value());
        }
      }
    }
  }
}
