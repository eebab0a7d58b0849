import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A producer or a consumer on the Java client. application.ts describes the protocol. */
public class WithJava {
  public static void main(String[] args) {
    if (args[0].equals("produce")) produce(args[1], args[2]);
    else consume(args[1], args[2]);
  }

  static void produce(String brokers, String topic) {
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers);
    var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      String value = input.nextLine();
      try {
        producer.send(new ProducerRecord<>(topic, value, value)).get();
        System.out.println("sent");
      } catch (Exception error) {
        System.out.println("failed " + error);
      }
    }
  }

  static void consume(String brokers, String topic) {
    Map<String, Object> settings = Map.of("bootstrap.servers", brokers, "group.id", topic, "auto.offset.reset", "earliest");
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) {
      for (var record : consumer.poll(Duration.ofSeconds(1))) System.out.println("received " + record.value());
    }
  }
}
