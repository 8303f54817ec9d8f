using Milena.Metadata.Controller;
using Milena.Metadata.Controller.Balancing;
using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Migrations;
using Milena.Metadata.Snapshots;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Broker.Tests.Metadata.Image;

/// <summary>
/// Sends random records of Milena's own through the log and through snapshots, at the levels 5 and 6.
/// </summary>
public sealed class OwnRecordTests
{
    public static TheoryData<int> Seeds => [1, 2, 3];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Log_and_snapshot_give_the_same_image_at_both_levels(int seed)
    {
        var random = new Random(seed);
        var typed = Images.Of(Images.Level(6));
        var old = Images.Of(Images.Level(5));
        var oldLog = new List<IMessage>();
        for (var step = 0; step < 120; step++)
        {
            var records = CreateChange(typed, random);
            typed = typed.Apply(Transmit(records));
            var appended = Transmit(StateAsSettings.ForAppend(old, records));
            old = old.Apply(appended);
            oldLog.AddRange(appended);

            var description = typed.Describe();
            if (records[0] is MirrorRecord or MirroredTopicRecord or MirrorEpochsRecord or TruncationRecord)
            {
                Assert.Contains(Convert.ToHexString(MetadataRecords.Encode(records[0])), description);
            }

            Assert.Equal(description, Restore(typed).Describe());
            Assert.Equal(description, old.Apply(Images.Level(6)).Describe());
            Assert.Equal(description, Restore(old).Apply(Images.Level(6)).Describe());
        }

        Assert.All(oldLog, record => Assert.True(record is ConfigRecord or TopicRecord or RemoveTopicRecord));
        Assert.Equal(typed.Describe(), Images.Of([.. oldLog, Images.Level(6)]).Describe());
    }

    [Fact]
    public void Deleted_topics_and_recovery_forks_survive_a_snapshot()
    {
        var image = Restore(Images.Of(
            Images.Level(6),
            new DeletedTopicRecord { Name = "orders", NextLeaderEpoch = 4, MetadataOffset = 9 },
            new RecoveryForkRecord { ForkId = TopicForks.MinId, OffsetsLeaderEpoch = 7 }));

        Assert.Equal(new DeletedTopic(4, 9), image.DeletedTopics["orders"]);
        Assert.Equal(7, image.OffsetsEpochsByFork[TopicForks.MinId]);
    }

    [Theory]
    [InlineData(ConfigResourceType.Broker, "given-ids", "AQIDBAUGBwgJCgsMDQ4PEA", "1001")]
    [InlineData(ConfigResourceType.Broker, "voters", "count", "3")]
    [InlineData(ConfigResourceType.Broker, "voters", "released", "4:AQIDBAUGBwgJCgsMDQ4PEA,2:AQIDBAUGBwgJCgsMDQ4PEQ")]
    [InlineData(ConfigResourceType.BrokerLogger, "awaited-survivors", "2", "true")]
    [InlineData(ConfigResourceType.BrokerLogger, "balancer-moves", "0102030405060708090a0b0c0d0e0f10-7", "1,2,4;4;")]
    [InlineData(ConfigResourceType.BrokerLogger, "balancer-moves", "0102030405060708090a0b0c0d0e0f10-7", "held")]
    [InlineData(ConfigResourceType.BrokerLogger, "balancer-unplaced", "3", "12")]
    public void The_bookkeeping_of_a_release_is_typed_and_written_back_only_below_level_6(
        ConfigResourceType type, string resource, string name, string value)
    {
        var setting = new ConfigRecord { ResourceType = (sbyte)type, ResourceName = resource, Name = name, Value = value };

        var image = Images.Of(Images.Level(5), setting);

        Assert.Empty(image.Configs);
        var written = Assert.Single(ImageRecords.Of(image).OfType<ConfigRecord>(), record => record.Value is not null);
        Assert.Equal(MetadataRecords.Encode(setting), MetadataRecords.Encode(written));
        Assert.Empty(ImageRecords.Of(image.Apply(Images.Level(6))).OfType<ConfigRecord>());
    }

    private static MetadataImage Restore(MetadataImage image) => Images.Of(Transmit(ImageRecords.Of(image)));

    private static IMessage[] Transmit(IEnumerable<IMessage> records) =>
    [
        .. records.Select(record =>
        {
            Assert.True(MetadataRecords.TryDecode(MetadataRecords.Encode(record), out var decoded));
            return decoded;
        }),
    ];

    private static IMessage[] CreateChange(MetadataImage image, Random random)
    {
        var mirror = $"mirror{random.Next(2)}";
        var number = random.Next(1, 4);
        var id = CreateId(number);
        if (!image.Mirrors.ByName.ContainsKey(mirror))
        {
            return [CreateMirror(mirror, random)];
        }

        if (image.FindTopic(id) is null)
        {
            return [CreateTopic(id, mirror, random), Images.Topic($"topic{number}", id)];
        }

        return random.Next(15) switch
        {
            0 => [new RemoveMirrorRecord { Name = mirror }],
            1 => [new RemoveTopicRecord { TopicId = id }],
            2 => [CreateMirror(mirror, random)],
            3 => [new MirrorEpochsRecord { TopicId = id, FirstEpochs = [random.Next(), random.Next()] }],
            4 => [MirrorRecords.CreateTruncationRecord(id, random.Next(3), new(new(random.Next(), 1, 2), number))],
            5 or 6 => [CreateHistory(id, random)],
            7 or 8 => [CreateCopy(mirror, random)],
            9 or 10 or 11 => [CreateBookkeeping(id, number, random)],
            _ => [CreateTopic(id, mirror, random)],
        };
    }

    private static IMessage CreateBookkeeping(Guid id, int number, Random random) => random.Next(8) switch
    {
        0 => new NodeIdRecord { DirectoryId = id, NodeId = random.Next() },
        1 => new VoterLedger(number, [new(number, id)]).ToRecord(),
        2 => new VoterLedger(Count: null, Released: []).ToRecord(),
        3 => new AwaitedSurvivorRecord { BrokerId = number, IsAwaited = random.Next(2) == 0 },
        4 => new UnplacedReplicasRecord { BrokerId = number, ReplicaCount = random.Next(3) },
        5 => BalancerRecords.WriteMove((id, 0), new([1, number], [number], [])),
        6 => BalancerRecords.WriteMove((id, 0), move: null),
        _ => BalancerRecords.ForgetMove((id, 0)),
    };

    private static MirrorRecord CreateMirror(string name, Random random) => new()
    {
        Name = name,
        SourceClusterId = "source",
        IsPaused = random.Next(2) == 0,
        Owner = PickText(random),
        OwnerProblem = PickText(random),
        Settings = [new() { Name = $"setting{random.Next(2)}", Value = $"{random.Next()}" }],
        DeletedTopics = [.. Enumerable.Range(0, random.Next(3)).Select(number => $"deleted{number}")],
        Connectors = [new() { Name = $"connector:{random.Next(2)}", State = (sbyte)random.Next(3) }],
    };

    private static MirrorCopyRecord CreateCopy(string mirror, Random random)
    {
        CopiedValue?[] values =
        [
            null,
            new("aa", PendingDigest: null, (CopyRetention)random.Next(3)),
            new("", "bb", (CopyRetention)random.Next(2)),
            new("aa", "", (CopyRetention)random.Next(2)),
        ];
        return MirrorRecords.CreateCopyRecord(mirror, new((CopyKind)random.Next(5), "0f"), values[random.Next(4)]);
    }

    private static LogHistoryRecord CreateHistory(Guid id, Random random)
    {
        var forks = TopicForks.None.Add(DateTimeOffset.UnixEpoch, [random.Next(), 0]);
        return HistoryRecords.Create(id, CreateId(random.Next(3)), random.Next(3) == 0 ? TopicForks.None : forks);
    }

    private static MirroredTopicRecord CreateTopic(Guid id, string mirror, Random random)
    {
        // More partitions than one setting has offsets for.
        var offsets = Enumerable.Range(0, random.Next(4) == 0 ? 1001 : 2).Select(_ => random.NextInt64()).ToList();
        return new()
        {
            TopicId = id,
            Name = "topic",
            Mirror = mirror,
            SourceTopicId = CreateId(random.Next(2)),
            State = (sbyte)random.Next(6),
            Epoch = random.Next(),
            SinceMs = random.Next(),
            IsForced = random.Next(2) == 0,
            IsPaused = random.Next(2) == 0,
            Note = PickText(random),
            SwitchOffsets = offsets,
            Progress = (random.Next(3) == 0 ? new() : CreateProgress(offsets, random)).Encode(),
        };
    }

    private static MirrorTopicProgress CreateProgress(List<long> offsets, Random random) => new()
    {
        SourceLeaderEpoch = random.Next(-1, 2),
        FirstPartitionCount = random.Next(-1, 2),
        RewindPoint = new() { SwitchedAtMs = random.Next(-1, 2), Inputs = [new() { Topic = "in", Offset = offsets[0] }] },
        SkippingGroup = PickText(random),
        PausedQueries = ["A", "B"],
        CutoverId = CreateId(random.Next(1, 3)),
        CutoverTimeoutMs = random.Next(2),
        SwitchedAtMs = random.Next(-1, 2),
        ForcedCutoverId = CreateId(random.Next(3)),
        ForcedEnds = offsets.ConvertAll(offset => new MirrorTopicProgress.PartitionEnd { EndOffset = offset }),
        DeliveryChecks = [new() { ScheduleTopicId = CreateId(9), SinceMs = random.Next(-1, 2), UncheckedCount = 1 }],
        FailoverId = CreateId(random.Next(3)),
        CompletedFailoverId = CreateId(random.Next(3)),
        FailoverReport = random.Next(2) == 0 ? [] : [new() { Subject = "query", Text = "ä", IsWarning = true }],
        Supersession = (sbyte)random.Next(3),
        FailbackSwitchedAtMs = random.Next(-1, 2),
        FailbackCheckpoints = offsets,
        SetAsideEpoch = random.Next(-1, 2),
        PendingForks = [new() { Id = TopicForks.MinId, StartOffsets = [offsets[0]] }],
    };

    private static string? PickText(Random random) => random.Next(2) == 0 ? null : $"värde {random.Next()}";

    private static Guid CreateId(int number) => new(number, 0, 0, new byte[8]);
}
