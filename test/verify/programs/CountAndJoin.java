import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.JoinWindows;

/** Kafka Streams: counts the words of APP-lines, and joins APP-orders with APP-payments. Arguments: KEY=VALUE. */
public class CountAndJoin {
  public static void main(String[] arguments) {
    var properties = new Properties();
    properties.put("default.key.serde", Serdes.StringSerde.class);
    properties.put("default.value.serde", Serdes.StringSerde.class);
    for (var argument : arguments) {
      var pair = argument.split("=", 2);
      properties.put(pair[0], pair[1]);
    }
    var app = properties.getProperty("application.id");

    var builder = new StreamsBuilder();
    builder.<String, String>stream(app + "-lines")
        .flatMapValues(line -> List.of(line.split(" ")))
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues(count -> count.toString())
        .to(app + "-counts");
    builder.<String, String>stream(app + "-orders")
        .join(
            builder.<String, String>stream(app + "-payments"),
            (order, payment) -> order + "+" + payment,
            JoinWindows.ofTimeDifferenceAndGrace(Duration.ofMinutes(1), Duration.ofHours(1)))
        .to(app + "-paid");

    var streams = new KafkaStreams(builder.build(), properties);
    streams.setStateListener((state, before) -> {
      if (state == KafkaStreams.State.ERROR) Runtime.getRuntime().halt(1);
      if (state != KafkaStreams.State.RUNNING) return;
      var threads = streams.metadataForLocalThreads();
      if (threads.stream().anyMatch(thread -> !thread.activeTasks().isEmpty())) System.out.println("has tasks");
    });
    streams.start();
  }
}
