/*
 * Prints assignments.jsonl: what the assignors of Apache Kafka 4.4.0 compute for random groups that change step by step.
 *
 *     java -cp "$CLASSPATH" Generate.java > assignments.jsonl
 *
 * Kafka leaves the order of members, topics and partitions to its hash maps. Here all three are ascending.
 */
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.*;
import org.apache.kafka.coordinator.group.assignor.*;

public class Generate {
    record Member(Optional<String> instanceId, Set<Uuid> subscribedTopicIds, Map<Uuid, Set<Integer>> partitions)
            implements MemberSubscription, MemberAssignment {
        public Optional<String> rackId() { return Optional.empty(); }
    }

    record Group(TreeMap<String, Member> members, int[] counts) implements GroupSpec, SubscribedTopicDescriber {
        public Collection<String> memberIds() { return members.keySet(); }
        public MemberSubscription memberSubscription(String id) { return members.get(id); }
        public MemberAssignment memberAssignment(String id) { return members.get(id); }
        public boolean isPartitionAssignable(Uuid topic, int partition) { return true; }
        public boolean isPartitionAssigned(Uuid topic, int partition) { return ownerOf(topic, partition) >= 0; }
        public int numPartitions(Uuid topic) { return counts[numberOf(topic)]; }
        public Set<String> racksForPartition(Uuid topic, int partition) { return Set.of(); }

        public SubscriptionType subscriptionType() {
            var count = members.values().stream().map(Member::subscribedTopicIds).distinct().count();
            return count == 1 ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
        }

        /** The position of the member that has the partition and subscribes to its topic, or -1. */
        int ownerOf(Uuid topic, int partition) {
            var all = new ArrayList<>(members.values());
            return IntStream.range(0, all.size())
                .filter(at -> all.get(at).subscribedTopicIds.contains(topic))
                .filter(at -> all.get(at).partitions.getOrDefault(topic, Set.of()).contains(partition))
                .findFirst().orElse(-1);
        }

        List<Uuid> topics() {
            return members.values().stream().flatMap(each -> each.subscribedTopicIds.stream()).distinct().sorted().toList();
        }

        List<List<Integer>> owners() {
            return topics().stream()
                .map(topic -> IntStream.range(0, numPartitions(topic)).mapToObj(at -> ownerOf(topic, at)).toList())
                .toList();
        }
    }

    static final Random RANDOM = new Random(848);

    public static void main(String[] arguments) {
        int groups = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 40;
        for (int number = 0; number < groups; number++) {
            var counts = RANDOM.ints(1 + RANDOM.nextInt(5), 1, RANDOM.nextBoolean() ? 8 : 30).toArray();
            var group = new Group(new TreeMap<>(), counts);
            for (int step = 0; step < 8; step++) {
                change(group, number % 3 > 0);
                assign(group, RANDOM.nextInt(5) == 0 ? new RangeAssignor() : new UniformAssignor());
            }
        }
    }

    static void change(Group group, boolean isMixed) {
        group.members.keySet().removeIf(id -> RANDOM.nextInt(5) == 0);
        if (RANDOM.nextInt(4) == 0) group.counts[RANDOM.nextInt(group.counts.length)] += RANDOM.nextInt(6);
        for (int left = 1 + RANDOM.nextInt(3); left > 0; left--) {
            var id = "member-" + (char) ('a' + RANDOM.nextInt(12));
            var topics = new TreeSet<Uuid>();
            for (int topic = 0; topic < group.counts.length; topic++) {
                if (!isMixed || RANDOM.nextBoolean()) topics.add(new Uuid(0, topic));
            }
            var instanceId = Optional.of(RANDOM.nextInt(10) + id).filter(each -> RANDOM.nextInt(3) == 0);
            var old = group.members.get(id);
            group.members.put(id, new Member(instanceId, topics, old == null ? Collections.emptyMap() : old.partitions));
        }
    }

    static void assign(Group group, ConsumerGroupPartitionAssignor assignor) {
        var topics = group.topics();
        var members = group.members.values().stream()
            .map(each -> "[%s,%s]".formatted(
                each.instanceId.map(id -> '"' + id + '"').orElse("null"),
                each.subscribedTopicIds.stream().map(topics::indexOf).toList()))
            .toList();
        var before = group.owners();
        var assigned = assignor.assign(group, group).members();
        group.members.replaceAll((id, member) -> {
            var sorted = new TreeMap<Uuid, Set<Integer>>();
            if (assigned.containsKey(id)) assigned.get(id).partitions().forEach((topic, all) -> sorted.put(topic, new TreeSet<>(all)));
            return new Member(member.instanceId, member.subscribedTopicIds, Collections.unmodifiableMap(sorted));
        });
        var line = "{\"assignor\":\"%s\",\"members\":%s,\"before\":%s,\"after\":%s}";
        if (!topics.isEmpty()) System.out.println(line.formatted(assignor.name(), members, before, group.owners()).replace(" ", ""));
    }

    static int numberOf(Uuid topic) {
        return (int) topic.getLeastSignificantBits();
    }
}
