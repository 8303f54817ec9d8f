using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors.Groups;

/// <summary>A group in this cluster.</summary>
/// <param name="Offsets">
/// For a consumer group, the offsets in <paramref name="Stored"/>. For a share group, its start offsets combined with
/// the mirror's tracking data from <paramref name="Stored"/>.
/// </param>
internal sealed record LocalGroup(
    string Id, bool IsShare, MirroredGroup Stored, IReadOnlyDictionary<TopicPartition, MirroredOffset> Offsets)
{
    /// <summary>Whether the local group is a share group and the source's group is not, or vice versa.</summary>
    public bool IsOfOtherKind => Stored.Type.Length > 0 && IsShare != (Stored.Type == OffsetTransfer.ShareType);

    /// <summary>A share group's first start offsets that the mirror has recorded, but could not set yet.</summary>
    public IEnumerable<KeyValuePair<TopicPartition, MirroredOffset>> PendingFirstCopies =>
        Stored.Offsets.Where(copy => copy.Value.IsCopied && !Offsets.ContainsKey(copy.Key));

    /// <param name="errors">Gets the errors of the groups that cannot be read. They are left out.</param>
    public static async Task<List<LocalGroup>> ReadAsync(
        AdminClient own,
        IEnumerable<string> groups,
        bool areShare,
        Dictionary<string, ClientException> errors,
        CancellationToken cancellation)
    {
        var stored = CollectErrorsAndGetValues(
            await own.CopyGroupOffsetsAsync(groups, areShare, null, cancellation), errors);
        if (!areShare)
        {
            return
            [
                .. stored.Select(group => new LocalGroup(group.Key, IsShare: false, group.Value, group.Value.Offsets)),
            ];
        }

        var existing = stored.Where(group => group.Value.Type == OffsetTransfer.ShareType).Select(group => group.Key);
        var starts = CollectErrorsAndGetValues(await own.ListShareOffsetsAsync(existing, cancellation), errors);
        return
        [
            .. stored.Where(group => !errors.ContainsKey(group.Key))
                .Select(group => CreateShareGroup(group.Key, group.Value)),
        ];

        LocalGroup CreateShareGroup(string id, MirroredGroup group)
        {
            var groupStarts = starts.GetValueOrDefault(id) ?? new Dictionary<TopicPartition, CommittedOffset>();
            var offsets = groupStarts.ToDictionary(
                start => start.Key, start => ToMirroredOffset(start.Value.Offset, group, start.Key));
            return new LocalGroup(id, IsShare: true, group, offsets);
        }

        static MirroredOffset ToMirroredOffset(long start, MirroredGroup group, TopicPartition partition)
        {
            if (!group.Offsets.TryGetValue(partition, out var note))
            {
                return new(start, "", SourceOffset: -1, IsCopied: false);
            }

            return new(start, "", note.SourceOffset, IsCopied: note.IsCopied && note.Offset == start, note.IsRead);
        }
    }

    /// <summary>The values of a call about groups. Its errors go to <paramref name="errors"/>.</summary>
    public static IReadOnlyDictionary<string, T> CollectErrorsAndGetValues<T>(
        Results<string, T> results, Dictionary<string, ClientException> errors)
    {
        // A group that is not found has no offsets.
        foreach (var (group, error) in results.Errors.Where(failed => failed.Value.Code != ErrorCode.GroupIdNotFound))
        {
            errors[group] = error;
        }

        return results.Values;
    }
}
