using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Changes;

/// <summary>
/// Polls a started source into a <see cref="TopicReplay"/>, and kills it as a crash of its worker would.
/// </summary>
/// <param name="isExactlyOnce">
/// Whether the offset of the last record that arrived is stored. Otherwise an earlier one may be.
/// </param>
internal sealed class KillDriver(Capture capture, Random random, bool isExactlyOnce)
{
    /// <summary>
    /// The offsets from which the next run may start: the last one that the task knows as stored, and those after it.
    /// </summary>
    private readonly List<IReadOnlyDictionary<string, object?>?> _offsets = [capture.Offset];

    public TopicReplay Topics { get; } = new();

    /// <summary>All that have arrived, also those that came again after a kill.</summary>
    public List<SourceRecord> Records { get; } = [];

    /// <summary>Polls once, and all records arrive.</summary>
    public async Task<IReadOnlyList<SourceRecord>> PollAsync()
    {
        var records = await TakeAsync();
        Deliver(records);
        await capture.ArriveAsync(records);
        if (records.LastOrDefault(record => record.IsOffsetAlone) is { } stored)
        {
            _offsets.RemoveRange(0, _offsets.LastIndexOf(stored.SourceOffset));
        }

        return records;
    }

    /// <summary>
    /// Polls once, lets only some of the records arrive, and starts a new task with the capture's current settings.
    /// </summary>
    public async Task KillAsync()
    {
        var records = await TakeAsync();
        Deliver([.. records.Take(random.Next(records.Count + 1))]);
        var offset = isExactlyOnce ? _offsets[^1] : _offsets[random.Next(_offsets.Count)];
        _offsets.Clear();
        _offsets.Add(offset);
        await capture.DisposeAsync();
        capture.Offset = offset;
        await capture.StartAsync();
    }

    public Task PollUntilAsync(Func<bool> condition) =>
        PollLoop.RunAsync(PollAsync, _ => condition(), () => capture.Notes.Values);

    /// <summary>Polls until the topics equal the tables. The timeout's message has the first differences.</summary>
    public Task PollUntilEqualAsync(Func<IEnumerable<string>> findDifferences) =>
        PollLoop.RunAsync(
            PollAsync, _ => !findDifferences().Any(), () => capture.Notes.Values.Concat(findDifferences().Take(5)));

    /// <summary>An idle task would wait much longer, and a test with many steps would spend its time there.</summary>
    private async Task<IReadOnlyList<SourceRecord>> TakeAsync()
    {
        using var idle = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        return await capture.TakeAsync(idle.Token);
    }

    private void Deliver(IReadOnlyList<SourceRecord> records)
    {
        _offsets.AddRange(records.Select(record => record.SourceOffset));
        foreach (var record in records.Where(record => !record.IsOffsetAlone))
        {
            Records.Add(record);
            Topics.Apply(record);
        }
    }
}
