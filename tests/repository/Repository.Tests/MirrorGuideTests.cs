using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Compatibility.Tests.Differential;
using Milena.Support;

namespace Milena.Repository.Tests;

/// <summary>
/// Carries out the guides to migration, failback and failover between Apache Kafka and a node, with Kafka's own tools.
/// </summary>
[Trait("Set", "Full")]
public sealed class MirrorGuideTests
{
    internal const string InSync = @"(?s)health\W+in sync.*preorders\s+following\s+in sync\s+0\s.*refunds";

    private static readonly Page Failback = Page.Guide("operate/failback");
    private static readonly Page Failover = Page.Guide("operate/failover");
    private static readonly Page[] Guides = [Page.Guide("operate/migrate"), Failback, Failover];

    /// <summary>The scripts of a Kafka distribution, and the classes that they start.</summary>
    private static readonly Dictionary<string, string> Tools = new()
    {
        ["topics"] = "TopicCommand",
        ["get-offsets"] = "GetOffsetShell",
        ["transactions"] = "TransactionsCommand",
        ["console-producer"] = "ConsoleProducer",
        ["console-consumer"] = "consumer.ConsoleConsumer",
        ["consumer-groups"] = "consumer.group.ConsumerGroupCommand",
    };

    [SkippableFact]
    public void The_migration_failback_and_failover_guides_work_in_sequence()
    {
        Skip.IfNot(TestProfile.IsNightly, "It starts Kafka, and its tools twenty times.");
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        using var kafka = new KafkaProcess(
            "group.initial.rebalance.delay.ms=0",
            "offsets.topic.num.partitions=1",
            "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1");
        using var target = new ReaderOfGuide(services: ["registry", "connect"]);
        var blocksNotRun = Guides.SelectMany(guide => guide.Blocks).ToHashSet();
        Run(target, """
            kafka-topics.sh --bootstrap-server kafka:9092 --create --topic preorders --partitions 1
            seq 150 | kafka-console-producer.sh --bootstrap-server kafka:9092 --topic preorders
            milena topic create refunds --server kafka:9092
            kafka-console-consumer.sh --bootstrap-server kafka:9092 --topic preorders --group billing --from-beginning --max-messages 40
            """);

        // Migration: mirror Kafka, compare both clusters, move the consumers, and cut over.
        Assert.Contains("It takes preorders, refunds.", RunGuideBlock(target, "start old"), StringComparison.Ordinal);
        target.RunUntil(TakeBlock(target, "milena mirror status old\n"), InSync);
        var list = Page.Guide("operate/mirrors").GetSingleBlock("bash", "mirror list");
        target.RunUntil(UseOwnClusters(target, list), "in sync");
        var responses = RunGuideBlock(target, "for cluster in").Split("== ", StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2, responses.Length);
        Assert.All(
            responses,
            response => Assert.Matches(@"(?s)preorders:0:150\n.*billing\s+preorders\s+0\s+40\s+150\s", response));
        Assert.Single(responses.Select(response => Regex.Match(response, "[0-9a-f]{64}").Value).Distinct());

        var moved = RunGuideBlock(target, "--state");
        Assert.Contains("Empty", moved, StringComparison.Ordinal);
        Assert.EndsWith(Lines(41, 10), moved, StringComparison.Ordinal);
        RunGuideBlock(target, "describe-producers");
        RunGuideBlock(target, "switch old preorders");
        Assert.EndsWith("preorders:0:151\n", RunGuideBlock(target, "the first order"), StringComparison.Ordinal);

        // Failback to Kafka.
        RunGuideBlock(target, "back old preorders\n");
        target.RunUntil(TakeBlock(target, "status old | grep"), "The source is in sync");
        RunGuideBlock(target, "--finish");
        Assert.Matches(
            @"(?s)preorders:0:151\n.*billing\s+preorders\s+0\s+50\s+151\s",
            RunGuideBlock(target, "as at the target"));

        Assert.Contains("Stopped the mirror 'old'.", RunGuideBlock(target, "stop old"), StringComparison.Ordinal);

        // Failover: a second site mirrors Kafka, and takes over after Kafka stops.
        using var secondSite = new ReaderOfGuide(services: ["registry", "connect"]);
        RunGuideBlock(secondSite, "start first");
        secondSite.RunUntil(TakeBlock(secondSite, "status first\n"), InSync);
        secondSite.RunUntil(TakeBlock(secondSite, "drill first"), @"billing\s+preorders\s+0\s+50\s+50\s");
        kafka.Stop();
        Wait.Until(
            () => Run(secondSite, "milena doctor || true").Contains("The mirror first", StringComparison.Ordinal),
            () => "an alert");
        Assert.Matches(@"preorders\s+0\s+151\s", RunGuideBlock(secondSite, "mirror failover first"));
        secondSite.RunUntil(TakeBlock(secondSite, "status first | sed"), @"(?s)preorders\s+switched.*refunds");
        Assert.Matches(@"preorders\s+0\s+50\s+151\s", RunGuideBlock(secondSite, "group describe billing"));
        Assert.Equal(Lines(51, 100) + "the first order here\nat the second site\n", Run(secondSite, """
            echo 'at the second site' | kafka-console-producer.sh --bootstrap-server milena:9092 --topic preorders
            kafka-console-consumer.sh --bootstrap-server milena:9092 --topic preorders --group billing --max-messages 102
            """));
        // Kafka cannot set records aside. FailoverGuideTests runs that block.
        Assert.Equal([Failback.GetSingleBlock("bash", "--set-aside")], blocksNotRun);

        string RunGuideBlock(ReaderOfGuide reader, string mark) => reader.Run(TakeBlock(reader, mark));

        string Run(ReaderOfGuide reader, string commands) =>
            reader.Run(UseOwnClusters(reader, new CodeBlock("bash", commands)));

        CodeBlock TakeBlock(ReaderOfGuide reader, string mark)
        {
            var block = Assert.Single(
                Guides.SelectMany(guide => guide.Blocks), block => block.Text.Contains(mark, StringComparison.Ordinal));
            blocksNotRun.Remove(block);
            // The failover guide shows the output for a source that runs Milena, which FailoverGuideTests compares.
            return UseOwnClusters(reader, Failover.Blocks.Contains(block) ? block with { Output = null } : block);
        }

        CodeBlock UseOwnClusters(ReaderOfGuide reader, CodeBlock block) =>
            (block with { Text = ToolFunctions + block.Text })
                .WithEverywhere("kafka:9092", $"127.0.0.1:{kafka.Port}")
                .WithEverywhere("milena:9092", reader.Node.Address);
    }

    private static string ToolFunctions => string.Concat(
        Tools.Select(tool => $"kafka-{tool.Key}.sh() {{ {Java} org.apache.kafka.tools.{tool.Value} \"$@\"; }}\n"));

    private static string Java =>
        $"java {string.Join(' ', QuickJava.ClientOptions)} -Xmx256M -cp '{KafkaProcess.Libraries}/*'";

    private static string Lines(int first, int count) =>
        string.Concat(
            Enumerable.Range(first, count).Select(number => $"{number.ToString(CultureInfo.InvariantCulture)}\n"));
}
