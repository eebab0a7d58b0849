import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/**
 * Flink: copies TOPIC exactly once into TOPIC-INCREMENTING and TOPIC-POOLING, one sink for each way in which Flink
 * names transactions and finds those that a crash left open. Arguments: BOOTSTRAP TOPIC KEY=VALUE...
 */
public class FlinkCopy {
  public static void main(String[] arguments) throws Exception {
    var bootstrap = arguments[0];
    var topic = arguments[1];
    var configuration = new Configuration();
    for (var at = 2; at < arguments.length; at++) {
      var pair = arguments[at].split("=", 2);
      configuration.setString(pair[0], pair[1]);
    }
    var environment = StreamExecutionEnvironment.getExecutionEnvironment(configuration);
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(bootstrap)
        .setTopics(topic)
        .setGroupId(topic)
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    var values = environment.fromSource(source, WatermarkStrategy.noWatermarks(), topic).uid(topic);
    for (var naming : TransactionNamingStrategy.values()) {
      var copy = topic + "-" + naming.name();
      var records = KafkaRecordSerializationSchema.<String>builder()
          .setTopic(copy)
          .setValueSerializationSchema(new SimpleStringSchema())
          .build();
      var sink = KafkaSink.<String>builder()
          .setBootstrapServers(bootstrap)
          .setRecordSerializer(records)
          .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
          .setTransactionalIdPrefix(copy)
          .setTransactionNamingStrategy(naming)
          // Flink's default of an hour is above the default of transaction.max.timeout.ms, here as in Kafka.
          .setProperty("transaction.timeout.ms", "900000")
          .build();
      values.sinkTo(sink).uid(copy);
    }
    environment.execute();
  }
}
