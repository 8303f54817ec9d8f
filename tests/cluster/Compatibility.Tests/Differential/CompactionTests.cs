using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Model;
using Milena.Protocol;
using Milena.Storage;
using Milena.Support;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>Sends the same batches to Kafka and Milena, and compares the partitions after compaction.</summary>
[Trait("Set", "Full")]
public sealed class CompactionTests : IDiskErrorSink
{
    private const string Topic = "state";
    private const long Now = 1_700_000_000_000;
    private const int Keys = 1000;
    private static readonly string[] Cleaner = ["log.cleaner.backoff.ms=200"];

    // Compaction is enabled only after all writes. Otherwise timing would decide which records each pass sees.
    private static readonly (string, string)[] Settings =
        [
            ("segment.bytes", "1048576"),
            ("index.interval.bytes", "1000"),
            ("retention.ms", "-1"),
            ("cleanup.policy", "delete"),
            ("min.cleanable.dirty.ratio", "0.01")
        ];

    void IDiskErrorSink.DiskFailed(string logDirectory, Exception error) => Assert.Fail($"{logDirectory}: {error}");

    [SkippableFact]
    public void Milena_keeps_the_same_records_as_Kafka_and_can_compact_a_Kafka_log_further()
    {
        Skip.IfNot(TestProfile.IsNightly, "it waits half a minute for cleaners; PROFILE=nightly has it");
        Skip.If(KafkaProcess.Libraries is null, "KAFKA_LIBS names no folder of Kafka's jars");
        using var kafka = new KafkaProcess(Cleaner);
        using var milena = new NodeProcess().Start([.. Cleaner.SelectMany(setting => new[] { "--set", setting })]);
        var written = Write(kafka.Port);
        Assert.Equal(written, Write(milena.Port));
        WaitUntilCompacted(kafka.Data);
        WaitUntilCompacted(milena.Data);
        kafka.Stop();
        Assert.Equal(0, milena.Stop());

        var kafkaFolder = Path.Combine(kafka.Data, $"{Topic}-0");
        var milenaFolder = Path.Combine(milena.Data, $"{Topic}-0");
        var dump = KafkaProcess.RunTool(
            "org.apache.kafka.tools.DumpLogSegments",
            "--deep-iteration",
            "--files",
            string.Join(
                ',', Directory.GetFiles(milenaFolder, "*.log").Concat(Directory.GetFiles(milenaFolder, "*index"))));
        Assert.DoesNotContain("Mismatches", dump, StringComparison.Ordinal);
        Assert.DoesNotContain("isvalid: false", dump, StringComparison.Ordinal);

        var kept = ReadRecords(kafkaFolder);
        Assert.InRange(kept.Count, 100, written / 2);
        Assert.Equal(kept, ReadRecords(milenaFolder));

        OverwriteKeysAndCompact(kafka.Data);
    }

    /// <summary>
    /// Overwrites every key in Kafka's log directory and compacts it with Milena's cleaner. No old record may remain.
    /// </summary>
    private void OverwriteKeysAndCompact(string data)
    {
        var environment = new LogEnvironment(PhysicalDisk.Instance, TimeProvider.System, new Random(1), this);
        Assert.True(
            LogDirectory.TryOpen(data, KafkaProcess.ClusterId, 1, environment, out var directory, out var problem),
            problem);
        using (directory)
        {
            directory!.LoadLogs(
                _ => new LogSettings { CleanupPolicy = CleanupPolicies.Compact, MinCleanableDirtyRatio = 0 },
                threads: 1);
            var log = directory.Logs[new TopicPartition(Topic, 0)];
            Assert.InRange(log.Compaction.CleanedOffset, 1, log.LogEndOffset);
            log.Roll();
            var from = log.LogEndOffset;
            using (var builder = new RecordBatchBuilder())
            {
                for (var key = 0; key < Keys; key++)
                {
                    builder.Add(Now, Encoding.ASCII.GetBytes($"key {key}"), [1]);
                }

                log.Append(builder.Build(), log.LeaderEpochs.Latest!.Value);
            }

            log.Roll();
            log.OnHighWatermark(log.LogEndOffset);
            using var cleaner = new LogCleaner(
                () => [directory], () => new CleanerSettings(), TimeProvider.System, NullLogger.Instance);
            while (cleaner.CleanNext())
            {
            }

            Assert.Equal(
                Enumerable.Range(0, Keys).Select(key => from + key),
                ReadRecords(log).Select(record => long.Parse(record.Split(' ')[0], CultureInfo.InvariantCulture)));
        }
    }

    private static int Write(int port)
    {
        using var session = new Session("127.0.0.1", port);
        session.EnsureTopic(Topic, 1, Settings);
        var random = new Random(5);
        var records = 0;
        for (var batch = 0; batch < 800; batch++)
        {
            using var builder = new RecordBatchBuilder
            {
                Codec = (CompressionCodec)(batch % 5),
                ProducerId = 1000,
                ProducerEpoch = 0,
                BaseSequence = records
            };
            for (var i = random.Next(1, 40); i > 0; i--, records++)
            {
                var value = new byte[random.Next(600)];
                random.NextBytes(value);
                builder.Add(
                    Now + (batch * 1000) + i,
                    Encoding.ASCII.GetBytes($"key {random.Next(Keys)}"),
                    random.Next(9) == 0 ? null : value);
            }

            var response = session.Prepare<ProduceResponse>(ApiKey.Produce, 12, new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = 60_000,
                TopicData =
                [
                    new()
                    {
                        Name = Topic,
                        PartitionData = [new() { Index = 0, Records = new Records(builder.Build()) }],
                    },
                ],
            });
            Assert.Equal(ErrorCode.None, response.Responses[0].PartitionResponses[0].ErrorCode);
        }

        var altered = session.Prepare<IncrementalAlterConfigsResponse>(
            ApiKey.IncrementalAlterConfigs, 1, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = 2,
                        ResourceName = Topic,
                        Configs = [new() { Name = "cleanup.policy", ConfigOperation = 0, Value = "compact" }]
                    }
                ],
            });
        Assert.Equal(ErrorCode.None, altered.Responses[0].ErrorCode);
        return records;
    }

    private static void WaitUntilCompacted(string data) => Wait.Until(() =>
    {
        var checkpoint = Path.Combine(data, OffsetCheckpoint.CleanedOffsets);
        var active = Directory.GetFiles(Path.Combine(data, $"{Topic}-0"), "*.log")
            .Max(file => long.Parse(Path.GetFileNameWithoutExtension(file), CultureInfo.InvariantCulture));
        return File.Exists(checkpoint)
            && File.ReadLines(checkpoint).Contains(string.Create(CultureInfo.InvariantCulture, $"{Topic} 0 {active}"));
    }, () => $"the partition in {data} is compacted");

    private Log Open(string folder) => Log.Open(
        folder,
        new LogSettings { CleanupPolicy = CleanupPolicies.Compact },
        new LogEnvironment(PhysicalDisk.Instance, TimeProvider.System, new Random(1), this),
        new LogRecovery(CleanShutdown: true));

    private List<string> ReadRecords(string folder)
    {
        using var log = Open(folder);
        Assert.True(log.Recovery.IsClean, log.Recovery.ToString());
        return ReadRecords(log);
    }

    private static List<string> ReadRecords(Log log)
    {
        var records = new List<string>();
        LogReplay.Run(
            log,
            log.LogStartOffset,
            log.LogEndOffset,
            (in RecordBatchHeader header, in RecordView record) => records.Add(
                $"{header.BaseOffset + record.OffsetDelta} {header.BaseTimestamp + record.TimestampDelta} {Convert.ToHexString(record.Key)} {(record.HasValue ? Convert.ToHexString(record.Value) : "-")}"));
        return records;
    }
}
