using System.Security.Cryptography;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Remembers where a restore with new offsets began in each topic, until it is complete.</summary>
/// <remarks>The marks are the offsets of a group, because Kafka can store those too.</remarks>
/// <param name="topics">The selected topics. They name the group, so that the same command finds it again.</param>
internal sealed class AppendMarks(AdminClient admin, IEnumerable<BackupTopic> topics, List<string> notes)
{
    private const string FilledNote = "filled";

    private readonly string _group = CreateGroupId(topics);
    private bool _hasMarks;

    /// <summary>Marks the ends of the partitions that an interrupted restore has not marked.</summary>
    /// <returns>The plans with the marks of the interrupted restore, without the topics that it finished.</returns>
    public async Task<List<TopicRestorePlan>> SetMarksAsync(
        List<TopicRestorePlan> plans, CancellationToken cancellation)
    {
        var ends = plans.Where(plan => plan.IsAppended).SelectMany(ListEnds).ToDictionary();
        if (ends.Count == 0)
        {
            return plans;
        }

        try
        {
            var found = await admin.ListGroupOffsetsAsync([_group], cancellation: cancellation).ConfigureAwait(false);
            found.ThrowUnless(ErrorCode.GroupIdNotFound);
            var stored = found.Values.Values.SelectMany(offsets => offsets).ToDictionary();
            var finished = plans.FindAll(plan => IsFinished(plan, stored));
            notes.AddRange(finished.Select(plan => $"The topic '{plan.Name}' is restored already."));
            plans = [.. plans.Except(finished)];

            var marks = stored.ToDictionary(mark => mark.Key, mark => mark.Value.Offset);
            plans = plans.ConvertAll(plan => plan.IsAppended ? plan with { AppendStarts = marks } : plan);

            var missing = ends.ExceptBy(marks.Keys, end => end.Key).ToDictionary();
            var results = await admin.AlterGroupOffsetsAsync(_group, missing, cancellation).ConfigureAwait(false);
            _hasMarks = marks.Count > 0 || results.Errors.Count < missing.Count;
            results.ThrowIfFailed();
        }
        catch (ClientException e) when (IsDenied(e))
        {
            notes.Add($"If an earlier restore was interrupted, its records may be in the topics twice: {e.Message}");
        }

        return plans;
    }

    /// <summary>Marks the created topics that have no fork, before they lose their temporary settings.</summary>
    public async Task MarkFilledAsync(List<TopicRestorePlan> plans, CancellationToken cancellation)
    {
        var marks = plans.Where(plan => plan is { Definition: not null, KeepsOffsets: false })
            .ToDictionary(plan => new TopicPartition(plan.Name, 0), _ => new CommittedOffset(0, FilledNote));
        if (marks.Count == 0)
        {
            return;
        }

        // Only a later run with --append needs the marks, and it reports missing permissions itself.
        var results = await admin.AlterGroupOffsetsAsync(_group, marks, cancellation).ConfigureAwait(false);
        _hasMarks |= results.Errors.Count < marks.Count;
        notes.AddRange(results.Errors.Values.Where(error => !IsDenied(error)).Select(error => error.Message));
    }

    public async Task RemoveMarksAsync(CancellationToken cancellation)
    {
        if (!_hasMarks)
        {
            return;
        }

        var results = await admin.DeleteGroupsAsync([_group], cancellation).ConfigureAwait(false);
        notes.AddRange(
            results.Errors.Values.Select(error => $"The group '{_group}' is no longer needed. {error.Message}"));
    }

    private static bool IsDenied(ClientException error) =>
        error.Code is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed;

    private static bool IsFinished(TopicRestorePlan plan, Dictionary<TopicPartition, CommittedOffset> marks) =>
        plan is { IsAppended: true, Existing.HasRecords: true }
        && marks.TryGetValue(new TopicPartition(plan.Name, 0), out var mark)
        && mark.Metadata == FilledNote;

    private static IEnumerable<(TopicPartition, CommittedOffset)> ListEnds(TopicRestorePlan plan) =>
        plan.Existing!.Ends.Select(
            (end, number) => (new TopicPartition(plan.Name, number), new CommittedOffset(end, "")));

    private static string CreateGroupId(IEnumerable<BackupTopic> topics)
    {
        const int HashBytes = 8;
        var selection = string.Join(',', topics.Select(topic => $"{topic.Name}:{topic.Id}"));
        var hash = SHA256.HashData(Encoding.UTF8.GetBytes(selection));
        return $"milena-restore-{Convert.ToHexStringLower(hash, 0, HashBytes)}";
    }
}
