using Milena.Client;
using Milena.Model;

namespace Milena.Operations.Mirrors;

/// <summary>A snapshot of the source's end offsets for a set of mirrored topics.</summary>
/// <param name="Open">A partition with an open transaction; null if there is none.</param>
internal sealed record SourceEnds(IReadOnlyDictionary<TopicPartition, long> Offsets, TopicPartition? Open)
{
    /// <exception cref="MirrorRejectedException">The source no longer has one of the topics.</exception>
    /// <exception cref="ClientException">The source does not respond.</exception>
    public static async Task<SourceEnds> ReadAsync(
        MirrorContext context, IReadOnlyList<MirrorTopic> topics, CancellationToken cancellation)
    {
        var admin = context.Source.Admin;
        await context.CheckSourceAsync(cancellation);
        var described = await admin.DescribeTopicsAsync(topics.Select(topic => topic.Name), cancellation: cancellation);
        if (topics.FirstOrDefault(topic => TopicCopier.IsGone(topic, described)) is { } gone)
        {
            throw new MirrorRejectedException(
                $"The source's topic '{gone.Name}' was deleted. To keep its records here, cut over with --now.");
        }

        var wanted = topics.SelectMany(topic =>
            described[topic.Name].Partitions.Select(partition => new TopicPartition(topic.Name, partition.Partition)))
            .ToDictionary(partition => partition, _ => OffsetSpec.Latest);
        var stable = await admin.ListOffsetsAsync(wanted, readCommitted: true, cancellation);
        var ends = await admin.ListOffsetsAsync(wanted, readCommitted: false, cancellation);
        return new SourceEnds(
            wanted.Keys.ToDictionary(partition => partition, partition => ends[partition].Offset ?? -1),
            wanted.Keys.Where(partition => stable[partition].Offset != ends[partition].Offset)
                .Cast<TopicPartition?>()
                .FirstOrDefault());
    }

    /// <returns>The topics that gained records or partitions since an earlier snapshot.</returns>
    public List<string> MovedSince(SourceEnds earlier) =>
        [.. Offsets.Except(earlier.Offsets).Select(end => end.Key.Topic).Distinct()];

    /// <summary>Checks that the local end offsets equal the source's, and that no transaction is open.</summary>
    /// <param name="topics">The topics, including per-partition progress.</param>
    /// <returns>A description of the first difference; null if there is none.</returns>
    public string? DifferenceTo(IEnumerable<MirrorTopic> topics)
    {
        if (Open is { } open)
        {
            return $"A transaction is open in {open.Topic}:{open.Partition} at the source. Have its producer end it, or wait until it times out.";
        }

        var localPartitions = topics.SelectMany(topic => topic.Partitions,
            (topic, partition) => (Name: new TopicPartition(topic.Name, partition.Partition), Progress: partition))
            .ToDictionary(entry => entry.Name, entry => entry.Progress);
        return Offsets.Select(
            end => DescribeDifference(
                $"{end.Key.Topic}:{end.Key.Partition}", end.Value, localPartitions.GetValueOrDefault(end.Key)))
            .FirstOrDefault(difference => difference is not null);
    }

    private static string? DescribeDifference(string name, long end, MirrorPartition? local) => local switch
    {
        null => $"The partition {name} has no leader here that reports on it.",
        { Error: not null } => $"The partition {name} does not follow: {local.Error}",
        _ when local.EndOffset < end =>
            $"The partition {name} is still {end - local.EndOffset} records behind. Try again later, or with a longer --wait.",
        _ when local.EndOffset > end =>
            $"The partition {name} ends at {local.EndOffset} here, and at {end} at the source, which has lost records.",
        { HasOpenTransaction: true } => $"A transaction is open in {name}.",
        _ => null,
    };
}
