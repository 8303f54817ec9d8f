using Milena.Client;
using Milena.Wire;

namespace Milena.Operations.Mirrors.Back;

/// <summary>
/// Sends the records of cut-over topics to the source, and hands the topics back. It only reads until failback is
/// requested.
/// </summary>
internal sealed class FailbackCopier(IReadOnlyList<IFailbackPrerequisite> prerequisites) : IMirrorCopier
{
    public const string Back = RoundKinds.Back;

    private Dictionary<(Guid Id, DateTimeOffset SwitchedAt), TopicReturn> _topics = [];
    private ByteRate? _rate;

    /// <summary>True if the last copy pass succeeded, and left work that the next can continue at once.</summary>
    private bool _isBusy;

    public string Kind => Back;

    public TimeSpan Interval => _isBusy ? TimeSpan.Zero : TimeSpan.FromSeconds(0.5);

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        _rate ??= new ByteRate(context.Settings.MaxBytesPerSecond, context.Time);
        var topics = context.Topics.Where(topic => topic.State >= MirrorState.Switched && !topic.IsPaused).ToList();
        _topics = topics.Select(GetCutoverKey)
            .ToDictionary(key => key, key => _topics.GetValueOrDefault(key) ?? new TopicReturn(_rate, context.Time));
        _isBusy = false;
        var dueTopics = topics.FindAll(topic => _topics[GetCutoverKey(topic)].IsDue(topic));
        if (dueTopics.Count > 0)
        {
            var completedTopics = await RunPassAsync(context, dueTopics, cancellation);
            context.BlockedTopics = topics.Where(topic => _topics[GetCutoverKey(topic)].Note is { IsWarning: true })
                .Select(topic => topic.Name)
                .ToHashSet();
            if (completedTopics.Count > 0)
            {
                await HandBackTopicsAsync(context, completedTopics, cancellation);
            }
        }

        _isBusy = _topics.Values.Any(topic => topic.IsBusy);
        return [.. _topics.Values.Select(topic => topic.Note).OfType<MirrorNote>()];
    }

    /// <summary>Does nothing, because failback has no work to finish before a cutover.</summary>
    public Task FinishAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        Task.CompletedTask;

    /// <returns>The topics that are ready to be handed back.</returns>
    private async Task<List<MirrorTopic>> RunPassAsync(
        MirrorContext context, List<MirrorTopic> topics, CancellationToken cancellation)
    {
        // Read the final end offsets first, so that the snapshot taken by BeginAsync reaches at least as far.
        var ends = await ReadFinalEndOffsetsAsync(context, topics, cancellation);
        var pass = await FailbackPass.BeginAsync(context, topics.ConvertAll(topic => topic.Name), cancellation);
        if (topics.Exists(topic => topic.State != MirrorState.Switched))
        {
            // The pass sends no record beyond its snapshot, so all that they refer to exists by now.
            foreach (var prerequisite in prerequisites)
            {
                await prerequisite.CopyToSourceAsync(context, cancellation);
            }
        }

        var results = await Task.WhenAll(topics.Shuffle().Select(async topic =>
        {
            var isComplete = await _topics[GetCutoverKey(topic)].RunAsync(
                topic, pass, ends.GetValueOrDefault(topic.Id), cancellation);
            return isComplete ? topic : null;
        }));
        return results.OfType<MirrorTopic>().ToList();
    }

    private async Task HandBackTopicsAsync(
        MirrorContext context, List<MirrorTopic> topics, CancellationToken cancellation)
    {
        try
        {
            foreach (var prerequisite in prerequisites)
            {
                await prerequisite.HandBackAsync(context, topics, cancellation);
            }
        }
        catch (MirrorRejectedException e)
        {
            await context.MoveAsync(topics, MirrorState.Returning, $"It takes writes again. {e.Message}", cancellation);
            return;
        }

        // The source rejects offsets for a group as long as the group has active members there. Report such groups
        // instead of waiting for them.
        var rejected = await Groups.OffsetReturn.RunAsync(context, topics, positions: null, cancellation);
        string? note = null;
        if (rejected is [var first, ..])
        {
            note = $"Groups whose offsets did not flow back: {rejected.Count}, such as {first.Subject}.";
        }

        var alteredTopics = topics.Select(
            topic => MirrorContext.ToAlteredTopic(topic, JoinNotes(note, _topics[GetCutoverKey(topic)].HandBackNote)));
        await context.MoveAsync(alteredTopics, MirrorState.Following, cancellation);
        foreach (var topic in topics)
        {
            _topics.Remove(GetCutoverKey(topic));
        }
    }

    private static string? JoinNotes(string? first, string? second) =>
        first is null ? second : $"{first} {second}".TrimEnd();

    private static (Guid, DateTimeOffset) GetCutoverKey(MirrorTopic topic) => (topic.Id, topic.SwitchedAt);

    /// <summary>
    /// Reads the end offsets of the topics being handed back. A topic is included only when its offsets are final: all
    /// leaders have blocked writes, and no transaction is open.
    /// </summary>
    private static async Task<Dictionary<Guid, List<long>>> ReadFinalEndOffsetsAsync(
        MirrorContext context, List<MirrorTopic> topics, CancellationToken cancellation)
    {
        var epochs = topics.Where(topic => topic.State == MirrorState.HandingBack)
            .Select(topic => (topic.Id, topic.Epoch))
            .ToHashSet();
        if (epochs.Count == 0)
        {
            return [];
        }

        var mirrors = await context.Own.Admin.DescribeMirrorsAsync(context.Name, cancellation);
        return mirrors.SelectMany(mirror => mirror.Topics)
            .Where(topic => epochs.Contains((topic.Id, topic.Epoch)) && HasFinalEnds(topic))
            .ToDictionary(topic => topic.Id, GetEndOffsets);
    }

    private static bool HasFinalEnds(MirrorTopic topic) =>
        topic.Partitions.Count(partition => partition is { IsSealed: true, HasOpenTransaction: false })
        == topic.PartitionCount;

    private static List<long> GetEndOffsets(MirrorTopic topic) =>
        topic.Partitions.OrderBy(partition => partition.Partition).Select(partition => partition.EndOffset).ToList();
}
