using System.Text.Json;
using Milena.Platform;

namespace Milena.Connectors.Http;

/// <summary>Finds the records in a response, with their keys, times and values for the next request.</summary>
internal sealed class ResponseReader
{
    private readonly JsonPointer _listPointer;
    private readonly JsonPointer _recordPointer;
    private readonly IReadOnlyList<JsonPointer> _keyPointers;
    private readonly JsonPointer? _timestampPointer;
    private readonly IReadOnlyList<(string Name, JsonPointer Pointer)> _properties;
    private readonly string[]? _timestampFormats;
    private readonly TimeZoneInfo _zone;

    /// <exception cref="ConfigException">A pointer or a pattern is wrong.</exception>
    public ResponseReader(ConfigValues config)
    {
        _listPointer = ParsePointer(SourceKeys.List, config.GetString(SourceKeys.List));
        _recordPointer = ParsePointer(SourceKeys.Record, config.GetString(SourceKeys.Record));
        var offsetPointers = PairList.Parse(SourceKeys.OffsetPointers, config.GetString(SourceKeys.OffsetPointers))
            .Select(pair => (Name: pair.Key, Pointer: ParsePointer(SourceKeys.OffsetPointers, pair.Value)))
            .ToList();
        var legacyKeyPointers = config.Find(SourceKeys.KeyPointers)?.Split(
            ',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            ?? [];
        if (legacyKeyPointers.Length > 0)
        {
            _keyPointers = [.. legacyKeyPointers.Select(text => ParsePointer(SourceKeys.KeyPointers, text))];
        }
        else
        {
            _keyPointers =
            [
                .. offsetPointers.Where(entry => entry.Name == Position.KeyName).Select(entry => entry.Pointer),
            ];
        }

        if (config.Find(SourceKeys.TimePointer) is { Length: > 0 } legacyTimePointer)
        {
            _timestampPointer = ParsePointer(SourceKeys.TimePointer, legacyTimePointer);
        }
        else
        {
            _timestampPointer = offsetPointers.FirstOrDefault(entry => entry.Name == Position.TimeName).Pointer;
        }

        _properties = [.. offsetPointers.Where(entry => entry.Name is not (Position.KeyName or Position.TimeName))];
        _timestampFormats = config.Find(SourceKeys.TimePattern) is { Length: > 0 } pattern
            ? Moments.ToFormats(pattern)
            : null;
        _zone = TimeZoneInfo.FindSystemTimeZoneById(ZoneIds.ToSystemId(config.GetString(SourceKeys.TimeZone)));
    }

    /// <summary>Whether records have timestamps, by which new records are recognized.</summary>
    public bool HasTimestamps => _timestampPointer is not null;

    public bool HasProperties => _properties.Count > 0;

    /// <exception cref="ConnectException">The response does not have the configured structure.</exception>
    public IReadOnlyList<Item> Read(JsonElement response)
    {
        var list = _listPointer.Get(response, "the response");
        return list.ValueKind switch
        {
            JsonValueKind.Null => [],
            JsonValueKind.Array => [.. list.EnumerateArray().Select(ReadItem)],
            _ => [ReadItem(list)],
        };
    }

    private static JsonPointer ParsePointer(string setting, string text)
    {
        try
        {
            return JsonPointer.Parse(text);
        }
        catch (ConfigException e)
        {
            throw new ConfigException($"{setting}: {e.Message}", e);
        }
    }

    private Item ReadItem(JsonElement record)
    {
        const string Subject = "a record of the response";
        var value = _recordPointer.Get(record, Subject);
        var key = string.Join('+', _keyPointers.Select(ReadText).Where(text => !string.IsNullOrEmpty(text)));
        if (key.Length == 0)
        {
            key = Item.DeriveKey(value);
        }

        var time = ReadTime(record);
        var properties = _properties.ToDictionary(property => property.Name, property => ReadText(property.Pointer));
        return new Item(key, time, properties, value);

        string? ReadText(JsonPointer pointer) => JsonPointer.ToText(pointer.Get(record, Subject));
    }

    private DateTimeOffset? ReadTime(JsonElement record)
    {
        if (_timestampPointer is null)
        {
            return null;
        }

        var text = JsonPointer.ToText(_timestampPointer.Get(record, "a record of the response"))
            ?? throw new ConnectException(
                $"A record of the response has null for its time at {_timestampPointer.Text}.");
        if (!TryParseTime(text, out var time))
        {
            var hint = _timestampFormats is null ? "" : $" by {SourceKeys.TimePattern}";
            throw new ConnectException(
                $"A record of the response has '{text}' at {_timestampPointer.Text}, which is no time{hint}.");
        }

        return time;
    }

    private bool TryParseTime(string text, out DateTimeOffset time) =>
        _timestampFormats is null
            ? Moments.TryRead(text, _zone, out time)
            : Moments.TryRead(text, _timestampFormats, _zone, out time);
}

/// <summary>Pairs in a setting: <c>key=/id, timestamp=/updated</c>.</summary>
internal static class PairList
{
    /// <exception cref="ConfigException">A pair lacks its equals sign.</exception>
    public static IReadOnlyList<KeyValuePair<string, string>> Parse(string setting, string text)
    {
        var pairs = new List<KeyValuePair<string, string>>();
        foreach (var pair in text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            var equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                throw new ConfigException($"{setting}: '{pair}' is no pair such as name=value.");
            }

            pairs.Add(KeyValuePair.Create(pair[..equals].Trim(), pair[(equals + 1)..].Trim()));
        }

        return pairs;
    }
}
