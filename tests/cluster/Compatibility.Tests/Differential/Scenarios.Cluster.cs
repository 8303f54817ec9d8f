using Milena.Protocol;

namespace Milena.Compatibility.Tests.Differential;

/// <summary>
/// Scenarios for the metadata quorum and feature levels. Every request that would make a lasting change is either
/// invalid or validate-only.
/// </summary>
public static partial class Scenarios
{
    private const string MetadataTopic = "__cluster_metadata";
    private const sbyte Upgrade = 1;
    private const sbyte SafeDowngrade = 2;
    private const sbyte UnsafeDowngrade = 3;

    private static readonly Guid UnknownDirectoryId = new("11111111-2222-3333-4444-555555555555");

    private static IEnumerable<Func<Session, IRequestMessage>> DescribeQuorum(short version)
    {
        DescribeQuorumRequest Describe(params (string Topic, int[] Partitions)[] topics) => new()
        {
            Topics = [.. topics.Select(topic => new DescribeQuorumRequest.TopicData
            {
                TopicName = topic.Topic,
                Partitions =
                [
                    .. topic.Partitions.Select(
                        index => new DescribeQuorumRequest.PartitionData { PartitionIndex = index }),
                ],
            })],
        };
        yield return _ => Describe((MetadataTopic, [0]));
        yield return _ => Describe((MetadataTopic, [1]));
        yield return _ => Describe((MetadataTopic, [0, 1]));
        yield return _ => Describe((MetadataTopic, []));
        yield return _ => Describe(("other", [0]));
        yield return _ => Describe((MetadataTopic, [0]), ("other", [0]));
        yield return _ => Describe();
    }

    private static IEnumerable<Func<Session, IRequestMessage>> AddRaftVoter(short version)
    {
        AddRaftVoterRequest Add(int id, Guid directory, params (string Name, string Host, ushort Port)[] listeners) =>
            new()
            {
                ClusterId = null,
                TimeoutMs = 5000,
                VoterId = id,
                VoterDirectoryId = directory,
                Listeners = [.. listeners.Select(listener =>
                    new AddRaftVoterRequest.Listener
                    {
                        Name = listener.Name,
                        Host = listener.Host,
                        Port = listener.Port,
                    })],
            };
        (string, string, ushort) controllerListener = ("CONTROLLER", "127.0.0.1", 1);
        yield return _ => Add(1, UnknownDirectoryId, controllerListener);
        yield return _ => Add(1, Guid.Empty, controllerListener);
        yield return _ => Add(-1, UnknownDirectoryId, controllerListener);
        yield return _ => Add(7, UnknownDirectoryId);
        yield return _ => Add(7, UnknownDirectoryId, ("OTHER", "127.0.0.1", 1));
        yield return _ => Add(7, UnknownDirectoryId, controllerListener);
        yield return _ => Add(7, UnknownDirectoryId, controllerListener, ("OTHER", "127.0.0.1", 2));
        yield return _ =>
        {
            var wrongClusterRequest = Add(-1, UnknownDirectoryId, controllerListener);
            wrongClusterRequest.ClusterId = "another";
            return wrongClusterRequest;
        };
    }

    private static IEnumerable<Func<Session, IRequestMessage>> RemoveRaftVoter(short version)
    {
        yield return _ =>
            new RemoveRaftVoterRequest { ClusterId = null, VoterId = 1, VoterDirectoryId = UnknownDirectoryId };
        yield return _ =>
            new RemoveRaftVoterRequest { ClusterId = null, VoterId = 7, VoterDirectoryId = UnknownDirectoryId };
        yield return _ => new RemoveRaftVoterRequest { ClusterId = null, VoterId = 1, VoterDirectoryId = Guid.Empty };
        yield return _ =>
            new RemoveRaftVoterRequest { ClusterId = null, VoterId = -1, VoterDirectoryId = UnknownDirectoryId };
        yield return _ =>
            new RemoveRaftVoterRequest { ClusterId = "another", VoterId = 1, VoterDirectoryId = UnknownDirectoryId };
        yield return session => new RemoveRaftVoterRequest
        {
            ClusterId = null,
            VoterId = 1,
            VoterDirectoryId = GetSoleVoterDirectoryId(session),
        };
    }

    private static Guid GetSoleVoterDirectoryId(Session session) => session.Prepare<DescribeQuorumResponse>(
        ApiKey.DescribeQuorum,
        2,
        new DescribeQuorumRequest { Topics = [new() { TopicName = MetadataTopic, Partitions = [new()] }] })
        .Topics[0].Partitions[0].CurrentVoters.Single().ReplicaDirectoryId;

    private static IEnumerable<Func<Session, IRequestMessage>> UpdateFeatures(short version)
    {
        UpdateFeaturesRequest Update(params (string Feature, short Level, sbyte Type)[] updates) => new()
        {
            TimeoutMs = 60_000,
            FeatureUpdates = [.. updates.Select(update => new UpdateFeaturesRequest.FeatureUpdateKey
            {
                Feature = update.Feature,
                MaxVersionLevel = update.Level,
                UpgradeType = version == 0 ? Upgrade : update.Type,
                AllowDowngrade = version == 0 && update.Type != Upgrade,
            })],
        };
        var cases = new (string Feature, short Level, sbyte Type)[]
        {
            ("metadata.version", 30, Upgrade),
            ("metadata.version", 30, SafeDowngrade),
            ("metadata.version", 29, Upgrade),
            ("metadata.version", 29, SafeDowngrade),
            ("metadata.version", 29, UnsafeDowngrade),
            ("metadata.version", 31, Upgrade),
            ("metadata.version", 6, SafeDowngrade),
            ("metadata.version", 0, SafeDowngrade),
            ("metadata.version", -1, Upgrade),
            ("metadata.version", 30, 0),
            ("metadata.version", 30, 4),
            ("kraft.version", 1, Upgrade),
            ("kraft.version", 2, Upgrade),
            ("kraft.version", 0, SafeDowngrade),
            ("no.such.version", 1, Upgrade),
            ("no.such.version", 0, Upgrade),
            ("no.such.version", 0, SafeDowngrade),
            ("", 1, Upgrade),
        };
        foreach (var entry in cases)
        {
            yield return _ => Update(entry);
            if (version > 0)
            {
                yield return _ =>
                {
                    var check = Update(entry);
                    check.ValidateOnly = true;
                    return check;
                };
            }
        }

        yield return _ => Update(("metadata.version", 30, Upgrade), ("no.such.version", 1, Upgrade));
        yield return _ => Update(("metadata.version", 30, Upgrade), ("kraft.version", 1, Upgrade));
        yield return _ => Update(("metadata.version", 31, Upgrade), ("metadata.version", 30, Upgrade));
        yield return _ => Update();
    }

    /// <summary>Does not list topics, because other scenarios create topics at the same time.</summary>
    private static IEnumerable<Func<Session, IRequestMessage>> ListConfigResources(short version)
    {
        if (version == 0)
        {
            yield return _ => new ListConfigResourcesRequest();
            yield break;
        }

        // 4 is broker, 8 broker logger, 16 client metrics and 32 group. The other types are invalid.
        foreach (var types in new sbyte[][] { [4], [8], [16], [32], [4, 8, 32], [4, 4], [1], [0], [-3], [64], [4, 99] })
        {
            yield return _ => new ListConfigResourcesRequest { ResourceTypes = [.. types] };
        }
    }
}
