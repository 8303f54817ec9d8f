using System.Security.Cryptography;
using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Backup;

/// <summary>Remembers where a restore with new offsets began in existing topics, until it is complete.</summary>
/// <remarks>The marks are the offsets of a group, because Kafka can store those too.</remarks>
/// <param name="topics">The selected topics. They name the group, so that the same command finds it again.</param>
internal sealed class AppendMarks(AdminClient admin, IEnumerable<BackupTopic> topics, List<string> notes)
{
    private readonly string _group = CreateGroupId(topics);
    private bool _hasMarks;

    /// <summary>Marks the ends of the partitions that an interrupted restore has not marked.</summary>
    /// <returns>The plans with the marks of the interrupted restore.</returns>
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
            var marks = found.Values.Values.SelectMany(offsets => offsets)
                .ToDictionary(mark => mark.Key, mark => mark.Value.Offset);
            plans = plans.ConvertAll(plan => plan.IsAppended ? plan with { AppendStarts = marks } : plan);

            var missing = ends.ExceptBy(marks.Keys, end => end.Key).ToDictionary();
            var results = await admin.AlterGroupOffsetsAsync(_group, missing, cancellation).ConfigureAwait(false);
            _hasMarks = marks.Count > 0 || results.Errors.Count < missing.Count;
            results.ThrowIfFailed();
        }
        catch (ClientException e)
            when (e.Code is ErrorCode.GroupAuthorizationFailed or ErrorCode.TopicAuthorizationFailed)
        {
            notes.Add($"If an earlier restore was interrupted, its records may be in the topics twice: {e.Message}");
        }

        return plans;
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
