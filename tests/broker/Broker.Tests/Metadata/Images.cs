using Milena.Metadata.Image;
using Milena.Metadata.Log;
using Milena.Metadata.Snapshots;
using Milena.Protocol;
using Milena.Security.Authentication;

namespace Milena.Broker.Tests.Metadata;

/// <summary>Helpers that build, compare and randomly generate metadata images.</summary>
internal static class Images
{
    public static readonly Guid Orders = new("11111111-0000-0000-0000-000000000001");
    public static readonly Guid Payments = new("22222222-0000-0000-0000-000000000002");

    public static MetadataImage Apply(this MetadataImage image, params IMessage[] records)
    {
        var delta = new MetadataDelta(image);
        foreach (var record in records)
        {
            delta.Replay(record);
        }

        return delta.Apply(image.Offset + records.Length, epoch: 1);
    }

    public static MetadataImage Of(params IMessage[] records) => MetadataImage.Empty.Apply(records);

    /// <summary>An image with these brokers on their racks, none of them fenced.</summary>
    public static MetadataImage WithBrokers(params (int Id, string? Rack)[] brokers) =>
        Of([.. brokers.Select(broker => Broker(broker.Id, broker.Rack))]);

    public static RegisterBrokerRecord Broker(int id, string? rack = null, bool fenced = false, long epoch = 0) => new()
    {
        BrokerId = id,
        BrokerEpoch = epoch,
        IncarnationId = new Guid(id, 0, 0, new byte[8]),
        Rack = rack,
        Fenced = fenced,
        EndPoints = [new() { Name = "PLAINTEXT", Host = $"node{id}", Port = 9092 }],
        Features = [new() { Name = "metadata.version", MinSupportedVersion = 7, MaxSupportedVersion = 30 }],
        LogDirs = [new Guid(id, 1, 0, new byte[8])],
    };

    public static FeatureLevelRecord Level(short level) => new() { Name = "milena.version", FeatureLevel = level };

    public static TopicRecord Topic(string name, Guid id) => new() { Name = name, TopicId = id };

    public static PartitionRecord Partition(Guid topicId, int index, params int[] replicas) => new()
    {
        TopicId = topicId,
        PartitionId = index,
        Replicas = [.. replicas],
        Isr = [.. replicas],
        Leader = replicas[0],
        LeaderEpoch = 0,
        PartitionEpoch = 0,
        Directories = [.. replicas.Select(_ => Guid.Empty)],
    };

    public static ConfigRecord Config(ConfigResource resource, string name, string? value) =>
        new() { ResourceType = (sbyte)resource.Type, ResourceName = resource.Name, Name = name, Value = value };

    /// <summary>An image's whole content as text, equal for equal images.</summary>
    public static string Describe(this MetadataImage image) =>
        string.Join(
            '\n',
            ImageRecords.Of(image)
                .Select(record => $"{record.GetType().Name} {Convert.ToHexString(MetadataRecords.Encode(record))}"));

    public static MetadataImage Random(Random random)
    {
        var image = MetadataImage.Empty;
        for (var step = 0; step < 60; step++)
        {
            image = image.Apply([.. RandomChange(image, random)]);
        }

        return image;
    }

    /// <summary>Generates the records of one random change that is valid for the image.</summary>
    public static IEnumerable<IMessage> RandomChange(MetadataImage image, Random random)
    {
        var topics = image.TopicsById.Values.OrderBy(topic => topic.Id).ToList();
        var brokers = image.Brokers.Values.ToList();
        return random.Next(12) switch
        {
            0 when topics.Count > 0 => [new RemoveTopicRecord { TopicId = topics[random.Next(topics.Count)].Id }],
            1 when topics.Count > 0 => [RandomPartitionChange(topics[random.Next(topics.Count)], random)],
            2 when brokers.Count > 0 => [RandomBrokerChange(brokers[random.Next(brokers.Count)], random)],
            3 when brokers.Count > 3 => [Unregister(brokers[random.Next(brokers.Count)])],
            4 => [RandomBroker(random)],
            5 => [RandomConfig(topics, random)],
            6 => [new ProducerIdsRecord { BrokerId = 1, NextProducerId = image.NextProducerId + 1000 }],
            7 => [new FeatureLevelRecord { Name = $"feature{random.Next(3)}", FeatureLevel = (short)random.Next(4) }],
            8 => [RandomRule(image, random)],
            9 => [RandomCredential(image, random)],
            10 => [RandomQuota(random)],
            _ => RandomTopic(random),
        };
    }

    private static UnregisterBrokerRecord Unregister(BrokerRegistration broker) =>
        new() { BrokerId = broker.Id, BrokerEpoch = broker.Epoch };

    private static BrokerRegistrationChangeRecord RandomBrokerChange(BrokerRegistration broker, Random random) => new()
    {
        BrokerId = broker.Id,
        BrokerEpoch = broker.Epoch,
        Fenced = (sbyte)random.Next(-1, 2),
        InControlledShutdown = (sbyte)random.Next(-1, 2),
        CordonedLogDirs = random.Next(3) == 0 ? [NewId(random)] : null,
    };

    private static RegisterBrokerRecord RandomBroker(Random random)
    {
        var id = random.Next(8);
        var rack = random.Next(3) == 0 ? null : $"rack{random.Next(3)}";
        return Broker(id, rack, fenced: random.Next(2) == 0, epoch: random.Next(1000));
    }

    private static ConfigRecord RandomConfig(List<TopicImage> topics, Random random)
    {
        var resource = RandomResource(topics, random);
        var name = $"key{random.Next(4)}";
        var value = random.Next(4) == 0 ? null : $"värde{random.Next()}";
        return Config(resource, name, value);
    }

    private static ClientQuotaRecord RandomQuota(Random random)
    {
        var user = random.Next(3) == 0 ? null : $"user{random.Next(3)}";
        List<ClientQuotaRecord.EntityData> entity = [new() { EntityType = "user", EntityName = user }];
        if (random.Next(2) != 0)
        {
            entity.Add(new() { EntityType = "client-id", EntityName = "app" });
        }

        return new ClientQuotaRecord
        {
            Entity = entity,
            Key = "producer_byte_rate",
            Value = random.Next(1, 5),
            Remove = random.Next(3) == 0,
        };
    }

    private static IMessage RandomRule(MetadataImage image, Random random)
    {
        if (image.Access.Rules.Count > 3)
        {
            return new RemoveAccessControlEntryRecord { Id = image.Access.Rules.Keys.Order().First() };
        }

        return new AccessControlEntryRecord
        {
            Id = NewId(random),
            ResourceType = 2,
            ResourceName = $"topic-{random.Next(3)}",
            PatternType = (sbyte)random.Next(3, 5),
            Principal = "User:alice",
            Host = "*",
            Operation = (sbyte)random.Next(2, 9),
            PermissionType = (sbyte)random.Next(2, 4),
        };
    }

    private static IMessage RandomCredential(MetadataImage image, Random random)
    {
        var user = $"user{random.Next(3)}";
        var mechanism = (sbyte)random.Next(1, 3);
        var exists = image.Access.Users.GetValueOrDefault(user)?[(ScramHash)mechanism] is not null;
        if (exists && random.Next(2) == 0)
        {
            return new RemoveUserScramCredentialRecord { Name = user, Mechanism = mechanism };
        }

        return new UserScramCredentialRecord
        {
            Name = user,
            Mechanism = mechanism,
            Salt = NewId(random).ToByteArray(),
            StoredKey = new byte[32],
            ServerKey = new byte[32],
            Iterations = 4096
        };
    }

    private static ConfigResource RandomResource(List<TopicImage> topics, Random random) => random.Next(3) switch
    {
        0 => ConfigResource.AllBrokers,
        1 => ConfigResource.Broker(random.Next(3)),
        _ => topics.Count > 0
            ? ConfigResource.Topic(topics[random.Next(topics.Count)].Name)
            : ConfigResource.AllBrokers,
    };

    private static IEnumerable<IMessage> RandomTopic(Random random)
    {
        var id = NewId(random);
        yield return Topic($"topic-{random.Next()}", id);
        for (var index = 0; index < random.Next(1, 6); index++)
        {
            var partition = Partition(id, index, [.. Enumerable.Range(random.Next(5), random.Next(1, 4))]);
            if (random.Next(2) == 0)
            {
                partition.Directories = [.. partition.Replicas.Select(_ => NewId(random))];
            }

            yield return partition;
        }
    }

    private static PartitionChangeRecord RandomPartitionChange(TopicImage topic, Random random)
    {
        var index = random.Next(topic.Partitions.Length);
        var replicas = topic.Partitions[index].Replicas;
        var isr = replicas.Take(random.Next(replicas.Length + 1)).ToList();
        var leader = isr.Count == 0 ? PartitionRegistration.NoLeader : isr[0];
        return new PartitionChangeRecord
        {
            TopicId = topic.Id,
            PartitionId = index,
            Isr = random.Next(2) == 0 ? null : isr,
            Leader = leader,
            LeaderRecoveryState = (sbyte)random.Next(-1, 2),
            AddingReplicas = IncludeAtRandom([7, 8]),
            RemovingReplicas = IncludeAtRandom([replicas[0]]),
            EligibleLeaderReplicas = IncludeAtRandom([.. replicas.Except(isr)]),
            LastKnownElr = IncludeAtRandom([replicas[^1]]),
        };

        List<int>? IncludeAtRandom(List<int> brokers) => random.Next(3) == 0 ? brokers : null;
    }

    private static Guid NewId(Random random)
    {
        var bytes = new byte[16];
        random.NextBytes(bytes);
        return new Guid(bytes);
    }
}
