using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Migrations;
using Milena.Operations.Mirrors.Services;
using Milena.Protocol;
using Milena.Wire;

namespace Milena.Operations.Mirrors;

/// <summary>
/// Creates the topics that a mirror chooses, and gives them the partitions and settings of their sources. It deletes
/// nothing.
/// </summary>
internal sealed class TopicCopier : IMirrorCopier
{
    public const string Topics = RoundKinds.Topics;

    private const int TopicsPerRequest = 50;

    public string Kind => Topics;

    public TimeSpan Interval => TimeSpan.FromSeconds(2);

    /// <summary>Whether the source's topic was deleted, or deleted and created again.</summary>
    public static bool IsGone(MirrorTopic topic, Results<string, TopicDescription> source)
    {
        if (!source.Values.TryGetValue(topic.Name, out var sourceTopic))
        {
            return source.Errors[topic.Name].Code == ErrorCode.UnknownTopicOrPartition;
        }

        var hasOtherId = topic.SourceTopicId != Guid.Empty && sourceTopic.Id != topic.SourceTopicId;
        return hasOtherId || sourceTopic.Partitions.Count < topic.PartitionCount;
    }

    public async Task<IReadOnlyList<MirrorNote>> CopyAsync(MirrorContext context, CancellationToken cancellation)
    {
        var listed = (await context.Source.Admin.ListTopicsAsync(cancellation: cancellation))
            .Select(topic => topic.Name)
            .Where(context.Settings.TakesTopic).ToHashSet();
        var unmirrored = listed.Except(context.Topics.Select(topic => topic.Name))
            .Order(StringComparer.Ordinal)
            .ToList();
        var deletedHere = unmirrored.FindAll(context.Stored.Deleted.Contains);
        List<MirrorNote> notes =
        [
            .. deletedHere.Select(
                name => new MirrorNote(
                    name, $"It was deleted here. To mirror it again: milena mirror resume {context.Name} {name}")),
            .. context.Settings.PatternsWithout(
                listed.Union(context.Topics.Select(topic => topic.Name)).ToHashSet()).Select(
                pattern => new MirrorNote(
                    pattern,
                    "It matches no topic, or only those that are excluded, internal, or hidden from the mirror.")),
        ];
        await AddTopicsAsync(context, [.. unmirrored.Except(deletedHere)], notes, cancellation);
        context.RejectedTopics = notes.Where(note => note.IsWarning).Select(note => note.Subject).ToHashSet();
        await MissingLogIds.CopyAsync(context, cancellation);
        await UpdateTopicsAsync(
            context,
            [.. context.Topics.Where(topic => topic.State < MirrorState.Switched && !topic.IsPaused)],
            notes,
            cancellation);
        return notes;
    }

    public Task FinishAsync(MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation) =>
        UpdateTopicsAsync(context, topics, [], cancellation);

    private static async Task AddTopicsAsync(
        MirrorContext context, List<string> names, List<MirrorNote> notes, CancellationToken cancellation)
    {
        if (names.Count == 0)
        {
            return;
        }

        var conflictingNames = (await context.Own.Admin.ListTopicsAsync(cancellation: cancellation))
            .Select(topic => topic.Name)
            .Intersect(names)
            .ToList();
        notes.AddRange(conflictingNames.Select(name => CreateNotMirroredNote(
            name,
            "This cluster has another topic of that name. Delete it here, or leave it out with --exclude-topics.")));
        var described =
            await context.Source.Admin.DescribeTopicsAsync(names.Except(conflictingNames), cancellation: cancellation);
        notes.AddRange(described.Errors.Where(error => error.Value.Code != ErrorCode.UnknownTopicOrPartition)
            .Select(error => CreateNotMirroredNote(error.Key, error.Value.Message)));

        // Without the source's settings, this cluster's defaults could delete records that the source keeps.
        var settings = await context.Source.Admin.DescribeConfigsAsync(
            described.Succeeded.Select(ConfigResource.Topic), cancellation: cancellation);
        notes.AddRange(settings.Errors.Where(error => error.Value.Code != ErrorCode.UnknownTopicOrPartition)
            .Select(error => CreateNotMirroredNote(error.Key.Name, error.Value.Message)));
        var histories = await context.Source.Admin.DescribeLogHistoriesAsync(
            settings.Succeeded.Select(resource => resource.Name), cancellation);
        notes.AddRange(histories.Errors.Where(error => error.Value.Code != ErrorCode.UnknownTopicOrPartition)
            .Select(error => CreateNotMirroredNote(error.Key, error.Value.Message)));
        var wanted =
            from config in settings.Values
            let topic = described[config.Key.Name]
            where topic.Partitions.Count > 0 && histories.Values.GetValueOrDefault(topic.Name)?.TopicId == topic.Id
            let values = TopicSettings.SelectCopied(config.Value).Concat(histories[topic.Name].ToSettings())
            select new AlterMirrorRequest.AlteredTopic
            {
                Name = topic.Name,
                TopicId = topic.Id,
                Epoch = GetMaxLeaderEpoch(topic),
                Partitions = topic.Partitions.Count,
                Replicas = topic.Partitions.Min(partition => partition.Replicas.Count),
                Values =
                [
                    .. values.Select(set => new AlterMirrorRequest.NamedValue { Name = set.Key, Value = set.Value }),
                ],
            };
        foreach (var chunk in wanted.Chunk(TopicsPerRequest))
        {
            if (await TryAlterMirrorAsync(context, MirrorAction.AddTopics, chunk, cancellation) is null)
            {
                continue;
            }

            // One topic that is refused must not keep the others out.
            foreach (var topic in chunk)
            {
                if (await TryAlterMirrorAsync(context, MirrorAction.AddTopics, [topic], cancellation) is { } reason)
                {
                    notes.Add(CreateNotMirroredNote(topic.Name, reason));
                }
            }
        }
    }

    private static async Task UpdateTopicsAsync(
        MirrorContext context,
        IReadOnlyList<MirrorTopic> topics,
        List<MirrorNote> notes,
        CancellationToken cancellation)
    {
        // Read the settings before the topic ids, so that the id check rules out the settings of a recreated topic.
        var settings = await context.Source.Admin.DescribeConfigsAsync(
            topics.Select(topic => ConfigResource.Topic(topic.Name)), cancellation: cancellation);
        var described = await context.Source.Admin.DescribeTopicsAsync(
            topics.Select(topic => topic.Name), cancellation: cancellation);
        var localConfigs = await context.Own.Admin.DescribeConfigsAsync(settings.Succeeded, cancellation: cancellation);
        notes.AddRange(
            await ForkCopy.CopyFromSourceAsync(
                context, [.. topics.Where(topic => !IsGone(topic, described))], cancellation));
        notes.AddRange(
            await HiddenSettingCopy.CopyFromSourceAsync(
                context, topics.Where(topic => !IsGone(topic, described)), cancellation));
        foreach (var topic in topics)
        {
            var resource = ConfigResource.Topic(topic.Name);
            if (IsGone(topic, described))
            {
                await ReportDeletedSourceTopicAsync(
                    context, topic, isRecreated: described.Values.ContainsKey(topic.Name), notes, cancellation);
            }
            else if ((described.Errors.GetValueOrDefault(topic.Name) ?? settings.Errors.GetValueOrDefault(resource))
                is { } error)
            {
                notes.Add(
                    new MirrorNote(
                        topic.Name,
                        $"The source does not describe its partitions or settings. {error.Message}",
                        IsWarning: true));
            }
            else if (localConfigs.Values.TryGetValue(resource, out var localSettings))
            {
                await StoreLeaderEpochAsync(context, topic, GetMaxLeaderEpoch(described[topic.Name]), cancellation);
                await AddPartitionsAsync(context, topic, described[topic.Name].Partitions.Count, notes, cancellation);
                notes.AddRange(
                    TopicSettings.DescribeUncopied(settings[resource], localSettings)
                        .Select(text => new MirrorNote(topic.Name, text)));
                await AlterSettingsAsync(
                    context,
                    resource,
                    TopicSettings.ComputeChanges(settings[resource], localSettings),
                    notes,
                    cancellation);
            }
        }
    }

    /// <returns>0 for a source that has no leader epochs.</returns>
    private static int GetMaxLeaderEpoch(TopicDescription topic) =>
        topic.Partitions.Select(partition => partition.LeaderEpoch).Append(0).Max();

    /// <summary>Records the source's leader epoch, so that the controller raises the local epochs above it.</summary>
    private static async Task StoreLeaderEpochAsync(
        MirrorContext context, MirrorTopic topic, int sourceEpoch, CancellationToken cancellation)
    {
        var storedEpoch = topic.Progress.SourceLeaderEpoch;
        if (storedEpoch < 0 || sourceEpoch - storedEpoch > MirrorTopicProgress.LeaderEpochGap / 2)
        {
            await context.UpdateProgressAsync(
                [topic], progress => progress.SourceLeaderEpoch = sourceEpoch, cancellation);
        }
    }

    private static async Task ReportDeletedSourceTopicAsync(
        MirrorContext context,
        MirrorTopic topic,
        bool isRecreated,
        List<MirrorNote> notes,
        CancellationToken cancellation)
    {
        var text = $"The source's topic was deleted{(isRecreated ? " and created again" : "")}. Its records stay here. To keep them and write here: "
            + $"milena mirror switch {context.Name} {topic.Name} --now. To follow a new topic of that name, delete this one and resume it.";
        notes.Add(new MirrorNote(topic.Name, text, IsWarning: true));

        // Halt mirroring if the source has no topic ids, because leaders could not detect a recreated topic.
        if (topic.SourceTopicId == Guid.Empty)
        {
            await context.ChangeAsync(
                MirrorAction.Halt, new() { Topics = [MirrorContext.ToAlteredTopic(topic, text)] }, cancellation);
        }
    }

    private static async Task AddPartitionsAsync(
        MirrorContext context,
        MirrorTopic topic,
        int partitions,
        List<MirrorNote> notes,
        CancellationToken cancellation)
    {
        if (partitions <= topic.PartitionCount)
        {
            return;
        }

        if (topic.Progress.FirstPartitionCount < 0)
        {
            await context.UpdateProgressAsync(
                [topic], progress => progress.FirstPartitionCount = topic.PartitionCount, cancellation);
        }

        var alteredTopic = MirrorContext.ToAlteredTopic(topic);
        alteredTopic.Partitions = partitions;
        if (await TryAlterMirrorAsync(context, MirrorAction.AddPartitions, [alteredTopic], cancellation) is { } reason)
        {
            notes.Add(
                new MirrorNote(
                    topic.Name,
                    $"It has {partitions} partitions at the source, and cannot get them. {reason}",
                    IsWarning: true));
        }
    }

    private static async Task AlterSettingsAsync(
        MirrorContext context,
        ConfigResource topic,
        List<ConfigChange> changes,
        List<MirrorNote> notes,
        CancellationToken cancellation)
    {
        if (changes.Count == 0)
        {
            return;
        }

        try
        {
            await context.Own.Admin.AlterConfigsAsync(topic, changes, cancellation);
        }
        catch (ClientException e) when (e.Code == ErrorCode.InvalidConfig && changes.Count == 1)
        {
            notes.Add(new MirrorNote(topic.Name, $"The setting {changes[0].Name} is not copied. {e.Message}"));
        }
        catch (ClientException e) when (e.Code == ErrorCode.InvalidConfig)
        {
            foreach (var change in changes)
            {
                await AlterSettingsAsync(context, topic, [change], notes, cancellation);
            }
        }
    }

    /// <returns>Why the controller refuses; null if it does not.</returns>
    private static async Task<string?> TryAlterMirrorAsync(
        MirrorContext context,
        MirrorAction action,
        AlterMirrorRequest.AlteredTopic[] topics,
        CancellationToken cancellation)
    {
        try
        {
            await context.ChangeAsync(action, new() { Topics = [.. topics] }, cancellation);
            return null;
        }
        catch (ClientException e) when (!e.IsRetriable && e.Code != ErrorCode.InvalidUpdateVersion)
        {
            return e.Message;
        }
    }

    private static MirrorNote CreateNotMirroredNote(string topic, string reason) =>
        new(topic, $"It is not mirrored. {reason}", IsWarning: true);
}
