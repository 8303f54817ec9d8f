using System.Text;
using Milena.Model;
using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Generates a reproducible sequence of valid and invalid requests. Each seed has its own three topics and two groups.
/// </summary>
/// <remarks>
/// Metadata changes are sent as validate-only. A broker applies a real change shortly after the response, and Kafka and
/// Milena need not agree on that timing.
/// </remarks>
public sealed class GeneratedRequests(int seed)
{
    private const long Now = 1_700_000_000_000;

    private readonly Random _random = new(seed);
    private readonly string[] _topics = [$"plain-{seed}", $"stamped-{seed}", $"compacted-{seed}"];
    private readonly string[] _groups = [$"group-a-{seed}", $"group-b-{seed}"];

    /// <summary>Creates the topics and groups on the session's broker.</summary>
    public void Prepare(Session session)
    {
        session.EnsureTopic(_topics[0], 2, ("max.message.bytes", "4000"));
        session.EnsureTopic(_topics[1], 2, ("message.timestamp.type", "LogAppendTime"));
        session.EnsureTopic(_topics[2], 2, ("cleanup.policy", "compact"));
        Scenarios.AwaitGroupCoordinators(session);
        // Create the groups up front, because a rejected commit creates a group in Kafka's memory but not in Milena.
        Array.ForEach(_groups, group => Scenarios.CommitOffset(session, group, _topics[0]));
    }

    /// <returns>The API, its version, and a factory that builds the request with one broker's topic ids.</returns>
    public (ApiKey Key, short Version, Func<Session, IRequestMessage> Request) Next()
    {
        Func<short, Func<Session, IRequestMessage>> make;
        ApiKey key;
        (key, make) = _random.Next(14) switch
        {
            0 or 1 or 2 => (ApiKey.Produce, (Func<short, Func<Session, IRequestMessage>>)Produce),
            3 or 4 => (ApiKey.Fetch, Fetch),
            5 => (ApiKey.ListOffsets, ListOffsets),
            6 => (ApiKey.OffsetForLeaderEpoch, OffsetForLeaderEpoch),
            7 => (ApiKey.DeleteRecords, DeleteRecords),
            8 => (ApiKey.OffsetCommit, OffsetCommit),
            9 => (ApiKey.OffsetFetch, OffsetFetch),
            10 => (ApiKey.OffsetDelete, OffsetDelete),
            11 => (ApiKey.CreateTopics, CreateTopics),
            12 => (ApiKey.IncrementalAlterConfigs, IncrementalAlterConfigs),
            _ => (ApiKey.Metadata, Metadata),
        };
        var api = ApiCatalog.Find((short)key)!;
        var version = (short)_random.Next(api.MinVersion, api.MaxVersion + 1);
        return (key, version, make(version));
    }

    private T PickOne<T>(params ReadOnlySpan<T> choices) => choices[_random.Next(choices.Length)];

    private string PickTopic() => _random.Next(12) == 0 ? "no-such-topic" : PickOne<string>(_topics);

    private int PickPartition() => PickOne(0, 0, 0, 1, 1, 2, -1);

    private long PickOffset() => PickOne(0L, 0, 1, 2, 5, 9, 30, -1, long.MaxValue);

    private int PickEpoch() => PickOne(-1, -1, 0, 0, 1, 7);

    /// <summary>Returns the topic's id on the session's broker, or an unused id for the nonexistent topic.</summary>
    private static Guid GetTopicId(Session session, string topic) =>
        topic == "no-such-topic" ? new Guid(1, 2, 3, [4, 5, 6, 7, 8, 9, 10, 11]) : session.EnsureTopic(topic);

    private Func<Session, IRequestMessage> Produce(short version)
    {
        var topic = PickTopic();
        var partition = PickPartition();
        var acks = PickOne<short>(-1, -1, 1);
        var records = GenerateRecordBatch();
        var nameInRequest = version >= 13 ? "" : topic;
        return session => new ProduceRequest
        {
            Acks = acks,
            TimeoutMs = 60_000,
            TopicData =
            [
                new()
                {
                    Name = nameInRequest,
                    TopicId = version >= 13 ? GetTopicId(session, topic) : Guid.Empty,
                    // Brokers write offsets and timestamps into a batch, so each broker gets its own copy.
                    PartitionData = [new() { Index = partition, Records = new Records(records.ToArray()) }],
                },
            ],
        };
    }

    private byte[] GenerateRecordBatch()
    {
        if (_random.Next(5) == 0)
        {
            return Wrong.All[_random.Next(Wrong.All.Length)].Make();
        }

        // Omit zstd: support for it depends on the API version, and a fixed scenario covers that.
        var codec = PickOne(
            CompressionCodec.None,
            CompressionCodec.None,
            CompressionCodec.Gzip,
            CompressionCodec.Lz4,
            CompressionCodec.Snappy);
        var idempotent = _random.Next(3) == 0;
        long producerId = RecordBatchHeader.None;
        var producerEpoch = (short)RecordBatchHeader.None;
        int baseSequence = RecordBatchHeader.None;
        if (idempotent)
        {
            producerId = PickOne(70L, 71);
            producerEpoch = PickOne<short>(0, 0, 1);
            baseSequence = PickOne(0, 0, 1, 2, 3, 5);
        }

        using var builder = new RecordBatchBuilder
        {
            Codec = codec,
            ProducerId = producerId,
            ProducerEpoch = producerEpoch,
            BaseSequence = baseSequence,
        };
        var keyed = _random.Next(4) != 0;
        for (var count = PickOne(1, 2, 3, 10); count > 0; count--)
        {
            var key = keyed ? Encoding.ASCII.GetBytes($"key {_random.Next(5)}") : null;
            builder.Add(Now + _random.Next(1000), key, _random.Next(6) == 0 ? null : new byte[PickOne(0, 1, 30, 900)]);
        }

        return builder.Build();
    }

    private Func<Session, IRequestMessage> Fetch(short version)
    {
        var topic = PickTopic();
        var partition = PickPartition();
        var offset = PickOffset();
        var epoch = PickEpoch();
        var bytes = PickOne(1 << 20, 1 << 20, 100, 0);
        var partitionBytes = PickOne(1 << 20, 1 << 20, 100, 0);
        var isolation = PickOne<sbyte>(0, 1);
        var nameInRequest = version >= 13 ? "" : topic;
        var currentLeaderEpoch = version >= 9 ? epoch : -1;
        return session => new FetchRequest
        {
            MaxWaitMs = 5,
            MinBytes = 1,
            MaxBytes = bytes,
            IsolationLevel = isolation,
            SessionId = 0,
            SessionEpoch = -1,
            Topics =
            [
                new()
                {
                    Topic = nameInRequest,
                    TopicId = version >= 13 ? GetTopicId(session, topic) : Guid.Empty,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = offset,
                            PartitionMaxBytes = partitionBytes,
                            CurrentLeaderEpoch = currentLeaderEpoch
                        }
                    ],
                },
            ],
        };
    }

    private Func<Session, IRequestMessage> ListOffsets(short version)
    {
        var isolationLevel = version >= 2 ? PickOne<sbyte>(0, 1) : (sbyte)0;
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = isolationLevel,
            Topics =
            [
                new()
                {
                    // Omit the LogAppendTime topic, whose timestamps differ between the brokers. Omit the max-timestamp
                    // query too, because Kafka reports that timestamp even if its record was deleted.
                    Name = PickOne(_topics[0], _topics[2], "no-such-topic"),
                    Partitions =
                    [
                        new()
                        {
                            PartitionIndex = PickPartition(),
                            Timestamp = PickOne(-1L, -2, 0, Now, Now + 500, Now + 5000),
                            CurrentLeaderEpoch = version >= 4 ? PickEpoch() : -1
                        }
                    ],
                },
            ],
        };
        return _ => request;
    }

    private Func<Session, IRequestMessage> OffsetForLeaderEpoch(short version)
    {
        var request = new OffsetForLeaderEpochRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Topic = PickTopic(),
                    Partitions =
                    [
                        new()
                        {
                            Partition = PickPartition(),
                            CurrentLeaderEpoch = PickEpoch(),
                            LeaderEpoch = PickEpoch(),
                        },
                    ],
                }
            ],
        };
        return _ => request;
    }

    private Func<Session, IRequestMessage> DeleteRecords(short version)
    {
        var request = new DeleteRecordsRequest
        {
            TimeoutMs = 60_000,
            Topics =
            [
                new()
                {
                    Name = PickTopic(),
                    Partitions =
                    [
                        new() { PartitionIndex = PickOne(0, 1, 2), Offset = PickOne(0L, 1, 2, 3, -1, -2, 1000) },
                    ],
                },
            ],
        };
        return _ => request;
    }

    private Func<Session, IRequestMessage> OffsetCommit(short version)
    {
        var group = PickGroup();
        var topic = PickTopic();
        var partition = PickPartition();
        var offset = PickOne(0L, 3, 17, -1);
        var generation = PickOne(-1, -1, -1, 5);
        var member = PickOne("", "", "", "stranger");
        var tooLarge = new string('m', 5000);
        var metadata = PickOne("", "note", null, tooLarge);
        if (metadata == tooLarge)
        {
            // Kafka creates a missing group even for this rejected commit, which changes its later responses.
            group = $"{group}-rejected";
            generation = -1;
        }

        var nameInRequest = version >= 10 ? "" : topic;
        return session => new OffsetCommitRequest
        {
            GroupId = group,
            GenerationIdOrMemberEpoch = generation,
            MemberId = member,
            Topics =
            [
                new()
                {
                    Name = nameInRequest,
                    TopicId = version >= 10 ? GetTopicId(session, topic) : Guid.Empty,
                    Partitions =
                    [
                        new() { PartitionIndex = partition, CommittedOffset = offset, CommittedMetadata = metadata },
                    ],
                },
            ],
        };
    }

    private Func<Session, IRequestMessage> OffsetFetch(short version)
    {
        var group = PickGroup();
        var topic = PickTopic();
        var partition = PickPartition();
        var fetchesAllTopics = version >= 2 && _random.Next(3) == 0;
        return session =>
        {
            if (version < 8)
            {
                return new OffsetFetchRequest
                {
                    GroupId = group,
                    Topics = fetchesAllTopics ? null : [new() { Name = topic, PartitionIndexes = [partition] }],
                };
            }

            var request = new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = null }] };
            if (!fetchesAllTopics)
            {
                var name = version >= 10 ? "" : topic;
                var topicId = version >= 10 ? GetTopicId(session, topic) : Guid.Empty;
                request.Groups[0].Topics = [new() { Name = name, TopicId = topicId, PartitionIndexes = [partition] }];
            }

            return request;
        };
    }

    private Func<Session, IRequestMessage> OffsetDelete(short version)
    {
        var request = new OffsetDeleteRequest
        {
            GroupId = PickGroup(),
            Topics = [new() { Name = PickTopic(), Partitions = [new() { PartitionIndex = PickOne(0, 1) }] }]
        };
        return _ => request;
    }

    private Func<Session, IRequestMessage> CreateTopics(short version)
    {
        var request = new CreateTopicsRequest
        {
            TimeoutMs = 60_000,
            ValidateOnly = true,
            Topics =
            [
                new()
                {
                    Name = PickOne(
                        "fresh", _topics[0], "", "a/b", "a.b", "a_b", new string('n', 249), new string('n', 250)),
                    NumPartitions = PickOne(-1, 1, 1, 3, 0, -5),
                    ReplicationFactor = PickOne<short>(-1, 1, 1, 0, 2),
                    Configs =
                    [
                        new()
                        {
                            Name = PickOne(
                                "retention.ms", "cleanup.policy", "segment.bytes", "compression.type", "nonsense"),
                            Value = PickOne("1", "-1", "delete", "gzip", "2000000", "")
                        }
                    ],
                },
            ],
        };
        return _ => request;
    }

    private Func<Session, IRequestMessage> IncrementalAlterConfigs(short version)
    {
        var request = new IncrementalAlterConfigsRequest
        {
            ValidateOnly = true,
            Resources =
            [
                new()
                {
                    ResourceType = PickOne<sbyte>(2, 2, 2, 9),
                    ResourceName = PickTopic(),
                    Configs =
                    [
                        new()
                        {
                            Name = PickOne(
                                "retention.ms",
                                "cleanup.policy",
                                "max.message.bytes",
                                "min.compaction.lag.ms",
                                "nonsense"),
                            ConfigOperation = PickOne<sbyte>(0, 0, 1, 2, 3),
                            Value = PickOne("1", "-1", "compact", "delete", "compact,delete", "", "soon", null),
                        },
                    ],
                },
            ],
        };
        return _ => request;
    }

    private Func<Session, IRequestMessage> Metadata(short version)
    {
        var request = new MetadataRequest
        {
            Topics = [new() { Name = PickOne(PickTopic(), "", "a/b", "__consumer_offsets") }],
            AllowAutoTopicCreation = version < 4
        };
        return _ => request;
    }

    private string PickGroup() => _random.Next(10) == 0 ? "" : PickOne<string>(_groups);
}
