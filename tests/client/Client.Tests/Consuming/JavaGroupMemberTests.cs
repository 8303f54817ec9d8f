using System.Diagnostics;
using Milena.Compatibility.Tests.Differential;
using Milena.Support;

namespace Milena.Client.Tests.Consuming;

[Trait("Set", "Full")]
[Collection(NodeFixture.Collection)]
public sealed class JavaGroupMemberTests(NodeFixture node) : ConsumerTest(node)
{
    [SkippableTheory]
    [InlineData("range")]
    [InlineData("sticky")]
    [InlineData("cooperative-sticky")]
    public async Task A_Java_consumer_in_the_same_group_gets_half_the_partitions_until_it_leaves(string assignor)
    {
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        var topic = $"java-{assignor}";
        CreateTopic(topic, 4);
        var offered = new[] { Assignor.Range, Assignor.Sticky, Assignor.CooperativeSticky }.Single(
            candidate => candidate.Name == assignor);
        var options = new ConsumerOptions { HeartbeatInterval = TimeSpan.FromMilliseconds(100), Assignors = [offered] };
        await using var consumer = Client.CreateConsumer<string, int>([topic], $"mixed-{assignor}", options);
        await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 4, "all partitions");
        using var java = StartJava(topic, assignor);
        try
        {
            await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 2, "the Java consumer");
            for (var partition = 0; partition < 4; partition++)
            {
                await Client.Producer.SendAsync(
                    topic, null, "1234"u8.ToArray(), partition: partition, cancellation: Deadline);
            }

            await ReadAsync(consumer, 2);
            Assert.Equal(
                ["1234", "1234"],
                [
                    await java.StandardOutput.ReadLineAsync(Deadline) ?? "",
                    await java.StandardOutput.ReadLineAsync(Deadline) ?? "",
                ]);
            // On SIGTERM the Java consumer leaves the group. SIGKILL would mean waiting for its session timeout.
            using var ending = Process.Start("kill", ["-TERM", $"{java.Id}"]);
            await ReadUntilAsync(consumer, () => consumer.Assignment.Count == 4, "the partitions of the Java consumer");
        }
        finally
        {
            java.Kill();
        }
    }

    private Process StartJava(string topic, string assignor)
    {
        var name = assignor switch
        {
            "range" => "RangeAssignor",
            "sticky" => "StickyAssignor",
            _ => "CooperativeStickyAssignor",
        };
        string[] arguments =
        [
            .. QuickJava.ClientOptions, "-Xmx256M", "-cp", $"{KafkaProcess.Libraries}/*",
            "org.apache.kafka.tools.consumer.ConsoleConsumer",
            "--bootstrap-server", Address, "--topic", topic, "--group", $"mixed-{assignor}",
            "--command-property", $"partition.assignment.strategy=org.apache.kafka.clients.consumer.{name}",
            "--command-property", "heartbeat.interval.ms=200",
        ];
        var process = Process.Start(
            new ProcessStartInfo("java", arguments) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        // Drain and discard the log on standard error.
        process.ErrorDataReceived += (_, _) => { };
        process.BeginErrorReadLine();
        return process;
    }
}
