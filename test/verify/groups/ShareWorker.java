import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** See share-groups.verify.ts. Arguments: BOOTSTRAP NAME */
public class ShareWorker {
    public static void main(String[] args) throws InterruptedException {
        Map<String, Object> configs = Map.of(
            "bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit",
            "share.acquire.mode", "record_limit", "max.poll.records", 20);
        var consumer = new KafkaShareConsumer<>(configs, new StringDeserializer(), new StringDeserializer());
        var renewals = new HashMap<String, Integer>();
        consumer.subscribe(List.of(args[1]));
        while (true) {
            for (var record : consumer.poll(Duration.ofMillis(200))) {
                var type = AcknowledgeType.valueOf(record.value().split("-")[0].toUpperCase());
                if (type == AcknowledgeType.RENEW && renewals.merge(record.value(), 1, Integer::sum) > 16) {
                    type = AcknowledgeType.ACCEPT;
                }
                if (type == AcknowledgeType.RENEW) Thread.sleep(500);
                else System.out.println(record.value() + " " + record.deliveryCount().get());
                consumer.acknowledge(record, type);
            }
        }
    }
}
