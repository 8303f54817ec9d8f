using System.Text;
using Milena.Client;
using Milena.Model;

namespace Milena.Support.Nodes;

/// <summary>
/// Writes random records to a topic with a key index, remembers them, and compares the responses of a cluster with
/// them.
/// </summary>
/// <remarks>
/// A difference throws <see cref="InvalidDataException"/>. Nothing may be deleted from the topic that the model has
/// written.
/// </remarks>
public sealed class KeyModel(string topic, int seed, bool isConditionalOnly = false)
{
    private const string Header = "origin";
    private const string AbsentKey = "absent";
    private const int KeyCount = 8;
    private const int WritesPerSegment = 15;

    private readonly Random _random = new(seed);
    private readonly Dictionary<string, List<Entry>> _keys = [];

    /// <summary>
    /// Each write is a second later than the last. So segments are short, and old enough to be closed and tiered.
    /// </summary>
    private DateTimeOffset _time = DateTimeOffset.FromUnixTimeSeconds(
        DateTimeOffset.UtcNow.AddDays(-1).ToUnixTimeSeconds());

    public string Topic => topic;

    /// <summary>The settings to create the topic with.</summary>
    public Dictionary<string, string> Settings { get; } = new()
    {
        [KeyIndexes.Setting] = "true",
        [KeyIndexes.ConditionalOnlySetting] = isConditionalOnly ? "true" : "false",
        ["segment.ms"] = $"{WritesPerSegment * 1000}",
        ["retention.ms"] = "-1",
    };

    /// <summary>
    /// Fills some segments with appends of one or several records, tombstones among them, and a few plain produces.
    /// </summary>
    public async Task WriteAsync(MilenaClient client)
    {
        var writes = WritesPerSegment * (TestProfile.IsNightly ? 40 : 4);
        for (var write = 0; write < writes; write++)
        {
            // Some keys are rare, so that their last records lie in old segments.
            var key = $"key-{_random.Next(_random.Next(KeyCount) + 1)}";
            _keys.TryAdd(key, []);
            _time = _time.AddSeconds(1);
            await (!isConditionalOnly && _random.Next(5) == 0 ? ProduceAsync(client, key) : AppendAsync(client, key));
        }
    }

    /// <summary>Checks reads, conflicts, and retries of old appends. Nothing is written.</summary>
    public async Task CheckAsync(MilenaClient client)
    {
        await CheckReadsAsync(client);
        foreach (var (key, entries) in _keys)
        {
            await CheckConflictAsync(client, key, KeyVersion.None);
            await CheckConflictAsync(client, key, entries.Count > 1 ? entries[^2].Offset : entries[^1].Offset + 1);
            foreach (var append in entries.Where(entry => entry.AppendId is not null)
                .GroupBy(entry => entry.AppendId)
                .Take(2))
            {
                var before = entries.FindLast(entry => entry.Offset < append.First().Offset)?.Offset ?? KeyVersion.None;
                var version = await client.Keys.AppendRecordsAsync(
                    topic, key, before, [.. append.Select(entry => entry.ToRecord())], appendId: append.Key);
                Expect($"the retry of {append.Key}", [append.Last().Offset], [version]);
            }
        }
    }

    public async Task CheckReadsAsync(MilenaClient client)
    {
        foreach (var (key, entries) in _keys)
        {
            Expect(
                $"the records of {key}",
                entries.Select(Text),
                await client.Keys.ReadAsync<string, string>(topic, key).Select(Text).ToListAsync());
            var latest = await client.Keys.ReadLatestAsync<string, string>(topic, key);
            Expect($"the latest record of {key}", [Text(entries[^1])], latest.Records.Select(Text));

            var from = _random.NextInt64(entries[^1].Offset + 2);
            var page = await client.Keys.ReadPageAsync<string, string>(topic, key, from, maxRecords: 3);
            Expect(
                $"the page of {key} from {from}",
                entries.Where(entry => entry.Offset >= from).Take(3).Select(Text),
                page.Records.Select(Text));
            Expect($"the version of {key}", [entries[^1].Offset, entries[^1].Offset], [latest.Version, page.Version]);
        }

        var absent = await client.Keys.ReadPageAsync<string, string>(topic, AbsentKey);
        Expect(
            "the version and number of records of a key without any",
            [KeyVersion.None, 0],
            [absent.Version, absent.Records.Count]);
    }

    private async Task AppendAsync(MilenaClient client, string key)
    {
        var id = $"append-{seed}-{_time.ToUnixTimeSeconds()}";
        var entries = Enumerable.Range(0, _random.Next(1, 4)).Select(_ => NewEntry() with { AppendId = id }).ToList();
        var expected = _random.Next(5) == 0 ? KeyVersion.Any : VersionOf(key);
        var version = await client.Keys.AppendRecordsAsync(
            topic, key, expected, entries.ConvertAll(entry => entry.ToRecord()), appendId: id);
        Remember(key, entries, version);
    }

    private async Task ProduceAsync(MilenaClient client, string key)
    {
        var entry = NewEntry();
        var position = await client.SendAsync(topic, key, entry.Value, entry.ToRecord().Headers, timestamp: _time);
        Remember(key, [entry], position.Offset);
    }

    private Entry NewEntry() =>
        new(_random.Next(10) == 0 ? null : new string('v', _random.Next(300)) + _random.Next(), $"{_random.Next()}", _time);

    private long VersionOf(string key) => _keys[key].LastOrDefault()?.Offset ?? KeyVersion.None;

    private void Remember(string key, List<Entry> entries, long version)
    {
        var first = version - entries.Count + 1;
        if (first <= VersionOf(key))
        {
            throw new InvalidDataException(
                $"{key} of {topic} had version {VersionOf(key)}, and has {version} after {entries.Count} more records.");
        }

        _keys[key].AddRange(entries.Select((entry, index) => entry with { Offset = first + index }));
    }

    private async Task CheckConflictAsync(MilenaClient client, string key, long expected)
    {
        try
        {
            var version = await client.Keys.AppendAsync(topic, key, expected, "stale");
            throw new InvalidDataException(
                $"{key} of {topic} had version {VersionOf(key)}, but an append on {expected} got {version}.");
        }
        catch (VersionConflictException conflict)
        {
            Expect($"the version in a conflict of {key}", [VersionOf(key)], [conflict.ActualVersion]);
        }
    }

    private void Expect<T>(string what, IEnumerable<T> expected, IEnumerable<T> actual)
    {
        var wanted = expected.ToList();
        var found = actual.ToList();
        var matchingCount = wanted.Zip(found).TakeWhile(pair => Equals(pair.First, pair.Second)).Count();
        if (matchingCount < Math.Max(wanted.Count, found.Count))
        {
            throw new InvalidDataException(
                $"In {topic} (seed {seed}), {what}: item {matchingCount} is [{found.ElementAtOrDefault(matchingCount)}] of {found.Count}, "
                    + $"and should be [{wanted.ElementAtOrDefault(matchingCount)}] of {wanted.Count}.");
        }
    }

    private static string Text(Entry entry) =>
        $"{entry.Offset} {entry.Time.ToUnixTimeMilliseconds()} {entry.Origin} {entry.Value ?? "tombstone"}";

    private static string Text(ConsumedRecord<string, string> record)
    {
        var origin = Encoding.UTF8.GetString(record.Headers.Single(header => header.Key == Header).Value!);
        return Text(new Entry(record.Value, origin, record.Timestamp) { Offset = record.Offset });
    }

    /// <param name="Origin">The value of a header.</param>
    private sealed record Entry(string? Value, string Origin, DateTimeOffset Time)
    {
        public long Offset { get; init; }

        /// <summary>Null for a record of a plain producer.</summary>
        public string? AppendId { get; init; }

        public KeyRecord<string> ToRecord() => new(Value, [new(Header, Encoding.UTF8.GetBytes(Origin))], Time);
    }
}
