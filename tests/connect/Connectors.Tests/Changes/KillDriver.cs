using Milena.Connect.Api;

namespace Milena.Connectors.Tests.Changes;

/// <summary>
/// Polls a started source into a <see cref="TopicReplay"/>, and kills it as a crash of its worker would.
/// </summary>
/// <param name="isExactlyOnce">
/// True to restart from the offset of the last delivered record. False to restart from a random, possibly earlier
/// offset.
/// </param>
internal sealed class KillDriver(Capture capture, Random random, bool isExactlyOnce)
{
    /// <summary>
    /// The offsets from which the next task may start: the last one confirmed to the task as stored, and all later
    /// ones.
    /// </summary>
    private readonly List<IReadOnlyDictionary<string, object?>?> _offsets = [capture.Offset];

    public TopicReplay Topics { get; } = new();

    /// <summary>All delivered records, including redeliveries after a kill.</summary>
    public List<SourceRecord> Records { get; } = [];

    /// <summary>Polls once, and delivers all records.</summary>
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
    /// Polls once, delivers a random prefix of the records, and starts a new task with the capture's current settings.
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

    /// <summary>
    /// Polls with a short timeout, because an idle task's normal wait would slow down tests with many steps.
    /// </summary>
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
