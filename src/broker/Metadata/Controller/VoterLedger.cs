using System.Collections.Immutable;
using System.Globalization;
using Milena.Metadata.Image;
using Milena.Metadata.Quorum;
using Milena.Model;
using Milena.Protocol;
using Milena.Settings;

namespace Milena.Metadata.Controller;

/// <summary>What the quorum's next leader must know to finish a replacement of voters.</summary>
/// <remarks>
/// Stored as config records, under a resource name that no client can address.
/// </remarks>
/// <param name="Count">The number of voters to return to; null while no voter is being replaced.</param>
/// <param name="Released">
/// The replicas whose vote the cluster itself takes or has taken, the oldest first. Unlike those that an administrator
/// has removed, they may vote again.
/// </param>
public sealed record VoterLedger(int? Count, ImmutableArray<ReplicaKey> Released)
{
    private const string CountName = "count";
    private const string ReleasedName = "released";

    /// <summary>Most released replicas never return, so the oldest entries are dropped.</summary>
    private const int MaxReleased = 64;

    private static readonly ConfigResource Resource = new(ConfigResourceType.Broker, "voters");

    public static VoterLedger Of(MetadataImage image)
    {
        var stored = image.ConfigOf(Resource);
        var released = stored.GetValueOrDefault(ReleasedName)?.Split(',') ?? [];
        return new VoterLedger(ParseCount(stored.GetValueOrDefault(CountName)), [.. released.Select(ParseKey)]);
    }

    /// <summary>The number of voters that an administrator has set; null if none is set.</summary>
    public static int? FindChosenCount(MetadataImage image) =>
        ParseCount(image.ConfigOf(ConfigResource.AllBrokers).GetValueOrDefault(OwnBrokerSettings.Voters));

    /// <summary>The number of voters that is set, or that the quorum had before a replacement; else null.</summary>
    public static int? FindWantedCount(MetadataImage image) => FindChosenCount(image) ?? Of(image).Count;

    public VoterLedger Release(IEnumerable<ReplicaKey> voters) =>
        this with { Released = [.. Released.Union(voters).TakeLast(MaxReleased)] };

    /// <summary>The records that store this ledger; none if the image has it already.</summary>
    public IReadOnlyList<IMessage> CreateRecords(MetadataImage image)
    {
        var values = new Dictionary<string, string?>
        {
            [CountName] = Count?.ToString(CultureInfo.InvariantCulture),
            [ReleasedName] = Released.IsEmpty ? null : string.Join(',', Released),
        };
        var stored = image.ConfigOf(Resource);
        return
        [
            .. values.Where(entry => entry.Value != stored.GetValueOrDefault(entry.Key))
                .Select(entry => new ConfigRecord
                {
                    ResourceType = (sbyte)Resource.Type,
                    ResourceName = Resource.Name,
                    Name = entry.Key,
                    Value = entry.Value,
                }),
        ];
    }

    private static int? ParseCount(string? text) => text is null ? null : int.Parse(text, CultureInfo.InvariantCulture);

    private static ReplicaKey ParseKey(string text)
    {
        if (text.Split(':') is not [var id, var directory] || !Uuid.TryParse(directory, out var directoryId))
        {
            throw new InvalidDataException($"The metadata names '{text}' as a former voter.");
        }

        return new ReplicaKey(int.Parse(id, CultureInfo.InvariantCulture), directoryId);
    }
}
