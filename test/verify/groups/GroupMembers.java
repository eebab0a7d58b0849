import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Kafka's own consumer behind the commands of driven-members.ts. */
public class GroupMembers extends Thread implements ConsumerRebalanceListener {
  final String name;
  final String subscription;
  final Map<String, Object> settings = new HashMap<>();
  volatile boolean isLeaving;

  GroupMembers(String bootstrap, String[] words) {
    name = words[1];
    subscription = words[4];
    settings.putAll(Map.of("bootstrap.servers", bootstrap, "client.id", name, "group.id", words[2]));
    settings.putAll(Map.of("group.protocol", words[3], "auto.offset.reset", "earliest"));
    if (words.length > 5) settings.put("group.instance.id", words[5]);
  }

  public static void main(String[] arguments) {
    var members = new HashMap<String, GroupMembers>();
    for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
      var words = lines.nextLine().split(" ");
      if (words[0].equals("leave")) members.get(words[1]).isLeaving = true;
      else members.computeIfAbsent(words[1], name -> new GroupMembers(arguments[0], words)).start();
    }
    System.exit(0);
  }

  public void run() {
    try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
      if (subscription.startsWith("^")) consumer.subscribe(new SubscriptionPattern(subscription), this);
      else consumer.subscribe(List.of(subscription), this);
      while (!isLeaving) for (var record : consumer.poll(Duration.ofMillis(100))) say("record " + record.value());
    } catch (Exception error) {
      say("error " + error + ", caused by " + error.getCause());
    }
    say("left");
  }

  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    say("assigned", partitions);
  }

  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    say("revoked", partitions);
  }

  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    say("lost", partitions);
  }

  void say(String event, Collection<TopicPartition> partitions) {
    say(event + partitions.stream().map(each -> " " + each).collect(Collectors.joining()));
  }

  void say(String text) {
    System.out.println(name + " " + text);
  }
}
