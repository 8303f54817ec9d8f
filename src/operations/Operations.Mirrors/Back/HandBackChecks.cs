using Milena.Client;
using Milena.Model;
using Milena.Operations.Mirrors.Groups;

namespace Milena.Operations.Mirrors.Back;

/// <summary>Finds what applications would miss at a source that has all records of a topic.</summary>
internal sealed class HandBackChecks(MirrorTopic topic, FailbackPass pass)
{
    private const string WithoutForksSetting = "back.without.forks";
    private const string SinkGroupPrefix = "connect-";

    /// <returns>An error if a sink has seen shifted offsets that the source cannot give it; otherwise null.</returns>
    public async Task<string?> FindSinkErrorAsync(CancellationToken cancellation)
    {
        if (!topic.IsForced || pass.Context.Settings.Find(WithoutForksSetting) == "true")
        {
            return null;
        }

        var sourceForks = await pass.Source.ReadForksAsync(topic.Name, cancellation);
        var localForks = await pass.Local.ReadForksAsync(topic.Name, cancellation);
        var missing = localForks.All.ExceptBy(sourceForks.All.Select(fork => fork.Id), fork => fork.Id).LastOrDefault();
        if (missing is null)
        {
            return null;
        }

        var sinks = await FindSinksBeyondAsync(missing, cancellation);
        if (sinks.Count == 0)
        {
            return null;
        }

        return $"The source does not take {TopicForks.Setting}, so these sinks may fail there or have their updates "
            + $"ignored: {string.Join(", ", sinks)}. Give them new tables or indexes there, and confirm with: "
            + $"milena mirror change {pass.Context.Name} --set {WithoutForksSetting}=true";
    }

    /// <summary>
    /// Tells the operator what does not go back, because it could delete records at the source or lock its users out.
    /// </summary>
    public async Task<string?> DescribeDifferencesAsync(CancellationToken cancellation)
    {
        const string AccessNote = "Users, ACLs and quotas that were changed here have not gone back. "
            + "Repeat them at the source, as with 'milena user set', 'milena acl allow' or 'milena quota set'.";
        string?[] notes =
        [
            DescribeUndeletedRecords(),
            pass.Context.Settings.CopiesAccess ? AccessNote : null,
            await DescribeStayingQueriesAsync(cancellation),
            await DescribeChangedSettingsAsync(cancellation),
        ];
        var text = string.Join(' ', notes.OfType<string>());
        return text.Length == 0 ? null : text;
    }

    private async Task<string?> DescribeStayingQueriesAsync(CancellationToken cancellation)
    {
        if (pass.Context.Settings.SqlServiceId is not null || !await HasQueryRunHereAsync(cancellation))
        {
            return null;
        }

        return $"The state of the queries that read {topic.Name} here has not gone back, because the mirror lacks "
            + "--sql. If the source has them too, RESUME id REBUILD; there computes it from the records that remain.";
    }

    /// <remarks>Offsets that the mirror has copied do not count: their query has only run at the source.</remarks>
    private async Task<bool> HasQueryRunHereAsync(CancellationToken cancellation)
    {
        var listed = await pass.Local.Admin.ListGroupsAsync(cancellation: cancellation);
        var ids = listed.Select(group => group.Id)
            .Where(id => id.StartsWith(GroupOutputs.SqlPrefix, StringComparison.Ordinal));
        var transfer = new OffsetTransfer(pass.Context, [topic]);
        var groups = new List<LocalGroup>();
        foreach (var chunk in ids.Chunk(OffsetTransfer.MaxGroupsPerRequest))
        {
            groups.AddRange(await transfer.ReadLocalGroupsAsync(chunk, areShare: false, cancellation));
        }

        if (transfer.Errors.Values.FirstOrDefault() is { } error)
        {
            throw error;
        }

        return groups.SelectMany(group => group.Offsets)
            .Any(offset => offset.Key.Topic == topic.Name && !offset.Value.IsCopied);
    }

    private async Task<string?> DescribeChangedSettingsAsync(CancellationToken cancellation)
    {
        var resource = ConfigResource.Topic(topic.Name);
        var source = (await pass.Source.Admin.DescribeConfigsAsync([resource], cancellation: cancellation))[resource];
        var local = (await pass.Local.Admin.DescribeConfigsAsync([resource], cancellation: cancellation))[resource];
        var settings = TopicSettings.ComputeChanges(source, local)
            .ConvertAll(change => $"{change.Name}={local.GetValueOrDefault(change.Name)?.Value}");
        var sourceHidden = await ReadHiddenSettingsAsync(pass.Source, cancellation);
        settings.AddRange((await ReadHiddenSettingsAsync(pass.Local, cancellation)).Except(sourceHidden));
        if (settings.Count == 0)
        {
            return null;
        }

        return "Settings that were changed here have not gone back. To keep them, run at the source: "
            + $"milena config set topic {topic.Name} {string.Join(' ', settings)}";
    }

    /// <returns>Each setting that has a value, as a quoted argument for a shell.</returns>
    private async Task<IEnumerable<string>> ReadHiddenSettingsAsync(ClusterSide cluster, CancellationToken cancellation)
    {
        var resource = ConfigResource.Topic(topic.Name);
        var names = StatefulFeatures.HiddenTopicSettings;
        var described = await cluster.Admin.DescribeConfigsAsync([resource], names, cancellation: cancellation);
        return described[resource].Values
            .Where(setting => names.Contains(setting.Name) && !string.IsNullOrEmpty(setting.Value))
            .Select(setting => $"{setting.Name}='{setting.Value!.Replace("'", @"'\''", StringComparison.Ordinal)}'");
    }

    private string? DescribeUndeletedRecords()
    {
        var starts = Enumerable.Range(0, topic.PartitionCount)
            .Select(index => new TopicPartition(topic.Name, index))
            .Where(partition => pass.Source.GetStartOffset(partition) < pass.Local.GetStartOffset(partition))
            .Select(partition => $"{partition} before offset {pass.Local.GetStartOffset(partition)}")
            .ToList();
        return starts.Count == 0
            ? null
            : $"The source still has records that were deleted here: {string.Join(", ", starts)}.";
    }

    private async Task<List<string>> FindSinksBeyondAsync(TopicFork fork, CancellationToken cancellation)
    {
        var groups = await pass.Local.Admin.ListGroupsAsync(cancellation: cancellation);
        var ids = groups.Select(group => group.Id)
            .Where(id => id.StartsWith(SinkGroupPrefix, StringComparison.Ordinal));
        var offsets = await pass.Local.Admin.ListGroupOffsetsAsync(ids, cancellation: cancellation);
        offsets.ThrowIfFailed();
        var readers = offsets.Values.Where(group => group.Value.Any(IsBeyondFork));
        return [.. readers.Select(group => group.Key[SinkGroupPrefix.Length..])];

        bool IsBeyondFork(KeyValuePair<TopicPartition, CommittedOffset> position) =>
            position.Key.Topic == topic.Name && position.Value.Offset > fork.GetStartOffset(position.Key.Partition);
    }
}
