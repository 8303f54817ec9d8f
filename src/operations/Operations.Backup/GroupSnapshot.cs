using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>The offsets of all consumer groups and share groups.</summary>
internal sealed class GroupSnapshot
{
    /// <summary>The type of share groups, whose offsets are read with a different request.</summary>
    private const string ShareGroupType = "share";

    private readonly ILookup<TopicPartition, GroupPlace> _places;

    /// <summary>The groups of earlier runs that this user cannot read now. They keep their saved offsets.</summary>
    private readonly HashSet<string> _hidden;

    private GroupSnapshot(ILookup<TopicPartition, GroupPlace> places, HashSet<string> hidden, List<string> warnings)
    {
        _places = places;
        _hidden = hidden;
        Warnings = warnings;
    }

    public IReadOnlyList<string> Warnings { get; }

    /// <param name="savedTopics">What earlier runs have copied.</param>
    public static async Task<GroupSnapshot> ReadAsync(
        AdminClient admin, IEnumerable<BackupTopic> savedTopics, CancellationToken cancellation)
    {
        var warnings = new List<string>();
        var groupsByIsShare = (await admin.ListGroupsAsync(cancellation: cancellation).ConfigureAwait(false))
            .ToLookup(group => group.Type == ShareGroupType, group => group.Id);
        // Groups that this user may not see are not listed, just like deleted groups. Ask for their offsets to
        // distinguish the two.
        var unlisted = savedTopics.SelectMany(topic => topic.Partitions)
            .SelectMany(partition => partition.Places)
            .Select(place => place.Id)
            .Except(groupsByIsShare.SelectMany(ids => ids));
        var unlistedOffsets =
            await admin.ListGroupOffsetsAsync(unlisted, cancellation: cancellation).ConfigureAwait(false);
        var hidden = unlistedOffsets.Errors.Where(error => error.Value.Code != ErrorCode.GroupIdNotFound)
            .Select(error => error.Key)
            .ToHashSet();
        if (hidden.Count > 0)
        {
            warnings.Add(
                "The offsets of these groups in the backup are those of an earlier run, since the cluster does not "
                    + $"tell them now: {string.Join(", ", hidden.Order(StringComparer.Ordinal))}.");
        }

        var offsets = await admin.ListGroupOffsetsAsync(groupsByIsShare[false], cancellation: cancellation)
            .ConfigureAwait(false);
        offsets.ThrowUnless(ErrorCode.GroupIdNotFound);
        var shares = await admin.ListShareOffsetsAsync(groupsByIsShare[true], cancellation).ConfigureAwait(false);
        // The first Kafka versions with share groups cannot list their offsets.
        warnings.AddRange(
            shares.Errors.Where(error => error.Value.Code != ErrorCode.GroupIdNotFound)
                .Select(
                    error =>
                        $"The offsets of the share group '{error.Key}' are not in the backup: {error.Value.Message}"));
        var places = ListPlaces(offsets, isShare: false).Concat(ListPlaces(shares, isShare: true));
        return new GroupSnapshot(places.ToLookup(found => found.Partition, found => found.Place), hidden, warnings);
    }

    /// <summary>Returns the partition's copy with these offsets in place of its saved ones.</summary>
    public BackupPartition UpdateOffsets(TopicPartition partition, BackupPartition copy)
    {
        // Consumers of uncommitted records may be ahead of what is copied, so offsets are capped at the end.
        var byIsShare = _places[partition]
            .Concat(copy.Places.Where(place => _hidden.Contains(place.Id)))
            .Select(place => place with { Offset = Math.Min(place.Offset, copy.End) })
            .ToLookup(place => place.IsShare);
        return copy with
        {
            Groups = byIsShare[false]
                .ToDictionary(place => place.Id, place => new BackupOffset(place.Offset, place.Note)),
            ShareGroups = byIsShare[true].ToDictionary(place => place.Id, place => place.Offset),
        };
    }

    private static IEnumerable<(TopicPartition Partition, GroupPlace Place)> ListPlaces(
        Results<string, IReadOnlyDictionary<TopicPartition, CommittedOffset>> groups, bool isShare) =>
        from offsets in groups.Values
        from offset in offsets.Value
        select (offset.Key, new GroupPlace(offsets.Key, isShare, offset.Value.Offset, offset.Value.Metadata));
}
