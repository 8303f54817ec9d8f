import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.Semaphore;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.consumer.internals.events.ApplicationEventHandler;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.utils.SystemTime;

/**
 * One member of a plan: PlanMember Plain|Share SERVERS TOPIC GROUP NOW_MS. It prints "job ID" for each record, and waits
 * for the line "done" or "failed". The other lines of its input are "stop", and the time in milliseconds.
 */
public final class PlanMember {
    private static final Duration POLL_TIMEOUT = Duration.ofMillis(10);
    private static final BlockingQueue<Boolean> results = new LinkedBlockingQueue<>();
    private static final Semaphore ticks = new Semaphore(0);
    private static volatile boolean isStopping;

    public static void main(String[] arguments) throws Exception {
        SystemTime.nowMs = Long.parseLong(arguments[4]);
        startDaemon(PlanMember::readInput);
        var settings = new HashMap<String, Object>(Map.of("bootstrap.servers", arguments[1], "group.id", arguments[3]));
        if (arguments[0].equals("Plain")) {
            consumePartitions(settings, arguments[2]);
        } else {
            consumeQueue(settings, arguments[2]);
        }
    }

    private static void consumePartitions(Map<String, Object> settings, String topic) throws Exception {
        settings.put("auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var coordinator = readField(readField(consumer, "delegate"), "coordinator");
            wakeAtEachTick(() -> {
                synchronized (coordinator) {
                    coordinator.notifyAll();
                }
            });
            consumer.subscribe(List.of(topic));
            while (!isStopping) {
                for (var record : consumer.poll(POLL_TIMEOUT)) {
                    // Retried in place, because closing the consumer would commit the rest of the batch unhandled.
                    boolean isDone;
                    do {
                        isDone = handleJob(record.value());
                    } while (!isDone);
                }
            }
        }
    }

    private static void consumeQueue(Map<String, Object> settings, String topic) throws Exception {
        // The implicit mode cannot release a failed record.
        settings.put("share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            var events = (ApplicationEventHandler) readField(readField(consumer, "delegate"), "applicationEventHandler");
            wakeAtEachTick(events::wakeupNetworkThread);
            consumer.subscribe(List.of(topic));
            while (!isStopping) {
                for (var record : consumer.poll(POLL_TIMEOUT)) {
                    var isDone = handleJob(record.value());
                    consumer.acknowledge(record, isDone ? AcknowledgeType.ACCEPT : AcknowledgeType.RELEASE);
                }
            }
        }
    }

    private static boolean handleJob(String value) throws InterruptedException {
        System.out.println("job " + value.strip());
        return results.take();
    }

    private static void readInput() {
        var input = new Scanner(System.in);
        while (input.hasNextLine()) {
            var line = input.nextLine();
            switch (line) {
                case "done", "failed" -> results.add(line.equals("done"));
                case "stop" -> isStopping = true;
                default -> {
                    SystemTime.nowMs = Long.parseLong(line);
                    ticks.release();
                }
            }
        }

        // The test's process is gone.
        Runtime.getRuntime().halt(1);
    }

    /** The thread that sends heartbeats sleeps in real time, and would miss its session. */
    private static void wakeAtEachTick(Runnable wake) {
        startDaemon(() -> {
            while (true) {
                ticks.acquireUninterruptibly();
                wake.run();
            }
        });
    }

    private static void startDaemon(Runnable work) {
        var thread = new Thread(work);
        thread.setDaemon(true);
        thread.start();
    }

    private static Object readField(Object owner, String name) throws ReflectiveOperationException {
        var field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }
}
