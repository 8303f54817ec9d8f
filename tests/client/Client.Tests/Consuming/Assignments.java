import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.stream.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.consumer.ConsumerPartitionAssignor.*;
import org.apache.kafka.common.*;

/**
 * Writes what the assignors of the Java client answer to random groups, one JSON object a line, as assignments.jsonl holds it:
 * java -cp "$KAFKA_LIBS/*" Assignments.java 1 240 > assignments.jsonl
 * (arguments: seed, number of cases). Each line has its assignor, its topics, its members, and the partitions of each.
 */
public class Assignments {
    private static final String[] RACKS = {"a", "b", "c"};

    public static void main(String[] arguments) {
        Random random = new Random(Long.parseLong(arguments[0]));
        int cases = Integer.parseInt(arguments[1]);
        PrintStream out = System.out;
        while (cases > 0) {
            cases -= group(random, out, cases);
        }
    }

    /** One group over some rounds: members come, go, change their topics, or come back with what an older generation gave them. */
    private static int group(Random random, PrintStream out, int most) {
        String name = new String[] {"range", "roundrobin", "sticky", "cooperative-sticky"}[random.nextInt(4)];
        boolean hasRacks = name.equals("range") && random.nextBoolean();
        boolean isEqual = random.nextInt(3) > 0;
        Map<String, Integer> topics = new TreeMap<>();
        for (int i = 0; i <= random.nextInt(4); i++) topics.put("t" + i, random.nextInt(7));
        Map<String, Member> members = new LinkedHashMap<>();
        int rounds = Math.min(most, 1 + random.nextInt(4));
        int next = 0;
        for (int round = 1; round <= rounds; round++) {
            for (int joining = round == 1 ? 1 + random.nextInt(5) : random.nextInt(3); joining > 0; joining--) {
                Member member = new Member();
                member.id = "consumer-" + next++ + "-" + Integer.toHexString(random.nextInt(4096));
                member.instance = random.nextInt(5) == 0 ? "static-" + next : null;
                member.rack = hasRacks && random.nextInt(5) > 0 ? RACKS[random.nextInt(3)] : null;
                member.topics = some(topics.keySet(), isEqual ? null : random);
                members.put(member.id, member);
            }
            if (members.size() > 1 && random.nextInt(3) == 0) members.remove(members.keySet().iterator().next());
            if (!isEqual) members.values().iterator().next().topics = some(topics.keySet(), random);
            if (random.nextInt(3) == 0) topics.merge("t0", 1, Integer::sum);
            List<Node> brokers = IntStream.range(0, 3).mapToObj(id -> new Node(id, "h", 1, hasRacks ? RACKS[id] : null)).toList();
            List<PartitionInfo> partitions = new ArrayList<>();
            for (Map.Entry<String, Integer> topic : topics.entrySet()) {
                for (int i = 0; i < topic.getValue(); i++) {
                    Node[] nodes = random.ints(1 + random.nextInt(2), 0, 3).distinct().mapToObj(brokers::get).toArray(Node[]::new);
                    partitions.add(new PartitionInfo(topic.getKey(), i, nodes[0], nodes, nodes));
                }
            }
            Cluster cluster = new Cluster("c", brokers, partitions, Set.of(), Set.of());
            ConsumerPartitionAssignor leader = assignor(name);
            Map<String, Subscription> subscriptions = new HashMap<>();
            StringJoiner told = new StringJoiner(",");
            for (Member member : members.values()) {
                ConsumerPartitionAssignor own = assignor(name);
                // Members that gave up everything before they joined tell it by the bytes of the sticky assignor alone.
                List<TopicPartition> owned = name.equals("cooperative-sticky") && member.assigned != null ? member.assigned : List.of();
                if (member.assigned != null) own.onAssignment(new Assignment(member.assigned), new ConsumerGroupMetadata("g", member.generation, member.id, Optional.empty()));
                ByteBuffer data = own.subscriptionUserData(new TreeSet<>(member.topics));
                Subscription subscription = new Subscription(member.topics, data, owned, member.generation, Optional.ofNullable(member.rack));
                subscription.setGroupInstanceId(Optional.ofNullable(member.instance));
                subscriptions.put(member.id, subscription);
                told.add("{\"id\":\"" + member.id + "\",\"instance\":" + text(member.instance) + ",\"rack\":" + text(member.rack) + ",\"topics\":" + texts(member.topics)
                    + ",\"assigned\":" + (member.assigned == null ? "null" : texts(member.assigned)) + ",\"generation\":" + member.generation
                    + ",\"data\":" + (data == null ? "null" : text(HexFormat.of().formatHex(data.array()))) + "}");
            }
            Map<String, Assignment> shares = leader.assign(cluster, new GroupSubscription(subscriptions)).groupAssignment();
            String counts = topics.entrySet().stream().map(topic -> text(topic.getKey()) + ":" + topic.getValue()).collect(Collectors.joining(",", "{", "}"));
            String racks = !hasRacks ? "null" : partitions.stream()
                .map(partition -> text(partition.topic() + "-" + partition.partition()) + ":" + texts(Arrays.stream(partition.replicas()).map(Node::rack).toList()))
                .collect(Collectors.joining(",", "{", "}"));
            String result = new TreeMap<>(shares).entrySet().stream().map(share -> text(share.getKey()) + ":" + texts(sorted(share.getValue().partitions()))).collect(Collectors.joining(",", "{", "}"));
            String line = "{\"assignor\":" + text(name) + ",\"topics\":" + counts + ",\"racks\":" + racks + ",\"members\":[" + told + "],\"shares\":" + result + "}";
            // The Java client may give a member a partition back that it had, though it does not read the topic any more. That is no example to follow.
            boolean isSound = members.values().stream().allMatch(member -> shares.get(member.id).partitions().stream().allMatch(partition -> member.topics.contains(partition.topic())));
            if (isSound) out.println(line.replaceAll(",\"\\w+\":null", ""));
            for (Member member : members.values()) {
                if (random.nextInt(8) > 0) {
                    member.assigned = shares.get(member.id).partitions();
                    member.generation = round;
                }
            }
        }
        return rounds;
    }

    private static List<String> some(Set<String> topics, Random random) {
        List<String> some = topics.stream().filter(topic -> random == null || random.nextInt(3) > 0).collect(Collectors.toList());
        return some.isEmpty() ? new ArrayList<>(topics) : some;
    }

    private static ConsumerPartitionAssignor assignor(String name) {
        return switch (name) {
            case "range" -> new RangeAssignor();
            case "roundrobin" -> new RoundRobinAssignor();
            case "sticky" -> new StickyAssignor();
            default -> new CooperativeStickyAssignor();
        };
    }

    private static List<TopicPartition> sorted(List<TopicPartition> partitions) {
        return partitions.stream().sorted(Comparator.comparing(TopicPartition::topic).thenComparing(TopicPartition::partition)).toList();
    }

    private static String text(String text) {
        return text == null ? "null" : "\"" + text + "\"";
    }

    private static String texts(Collection<?> items) {
        return items.stream().map(item -> text(item.toString())).collect(Collectors.joining(",", "[", "]"));
    }

    private static class Member {
        String id;
        String instance;
        String rack;
        List<String> topics;
        List<TopicPartition> assigned;
        int generation = -1;
    }
}
