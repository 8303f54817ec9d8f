using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Milena.Client;

namespace Milena.Connect.Runtime;

/// <summary>
/// A source partition or offset: a map from names to numbers, strings, booleans and null. The order of members does not
/// affect equality.
/// </summary>
internal static class SourceMap
{
    /// <summary>A canonical string: equal maps give the same string.</summary>
    public static string ToCanonicalText(IReadOnlyDictionary<string, object?> map) =>
        System.Text.Encoding.UTF8.GetString(StateJson.WriteValue(json => Write(json, map)));

    /// <param name="keepsFractions">
    /// Whether 5.0 is written so that it is read back as a floating-point number. False for partitions, which are
    /// compared as strings.
    /// </param>
    public static void Write(
        Utf8JsonWriter json, IReadOnlyDictionary<string, object?>? map, bool keepsFractions = false)
    {
        if (map is null)
        {
            json.WriteNullValue();
            return;
        }

        json.WriteStartObject();
        foreach (var (name, value) in map.OrderBy(pair => pair.Key, StringComparer.Ordinal))
        {
            json.WritePropertyName(name);
            switch (value)
            {
                case null:
                    json.WriteNullValue();
                    break;
                case string text:
                    json.WriteStringValue(text);
                    break;
                case bool flag:
                    json.WriteBooleanValue(flag);
                    break;
                case double or float:
                    WriteFloat(json, Convert.ToDouble(value, CultureInfo.InvariantCulture), keepsFractions);
                    break;
                case sbyte or byte or short or ushort or int or uint or long:
                    json.WriteNumberValue(Convert.ToInt64(value, CultureInfo.InvariantCulture));
                    break;
                default:
                    throw new Api.DataException(
                        $"'{name}' in a source partition or offset is a {value.GetType().Name}. It may be a number, a text, a boolean or null.");
            }
        }

        json.WriteEndObject();
    }

    /// <exception cref="FormatException">The JSON is not an object, or holds nested objects or lists.</exception>
    public static IReadOnlyDictionary<string, object?>? Read(JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.Object =>
            json.EnumerateObject()
                .ToImmutableSortedDictionary(
                    property => property.Name, property => ReadScalar(property.Value), StringComparer.Ordinal),
        _ => throw new FormatException("A source partition or offset must be a JSON object."),
    };

    private static void WriteFloat(Utf8JsonWriter json, double number, bool keepsFractions)
    {
        if (keepsFractions && double.IsFinite(number))
        {
            json.WriteRawValue(Api.JavaText.Of(number));
        }
        else
        {
            json.WriteNumberValue(number);
        }
    }

    private static object? ReadScalar(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.True => true,
        JsonValueKind.False => false,
        JsonValueKind.String => value.GetString(),
        JsonValueKind.Number when value.TryGetInt64(out var integer) => integer,
        JsonValueKind.Number => value.GetDouble(),
        _ => throw new FormatException("A source partition or offset holds numbers, texts, booleans and null alone."),
    };
}

/// <summary>
/// Builds the sources' offsets from their topic, in the record format of Kafka's worker: the key is
/// <c>["NAME",{partition}]</c>, the value the offset.
/// </summary>
internal sealed class OffsetReplay
{
    private volatile ImmutableDictionary<string, ImmutableSortedDictionary<string, SourceOffset>> _byConnector =
        ImmutableDictionary<string, ImmutableSortedDictionary<string, SourceOffset>>.Empty;

    public IReadOnlyDictionary<string, object?>? Find(
        string connector, IReadOnlyDictionary<string, object?> partition) =>
        FindEntry(connector, partition)?.Offset;

    public IEnumerable<SourceOffset> ListOffsets(string connector) =>
        _byConnector.GetValueOrDefault(connector)?.Values ?? [];

    public KeyValuePair<string, byte[]?> CreateRecord(
        string connector, IReadOnlyDictionary<string, object?> partition, IReadOnlyDictionary<string, object?>? offset)
    {
        // Reuse the existing key. Another worker may have ordered the JSON properties differently, and compaction would
        // treat the two forms as different keys.
        var key = FindEntry(connector, partition)?.Key ?? FormatKey(connector, partition);
        if (offset is null)
        {
            return new(key, null);
        }

        return new(key, StateJson.WriteValue(json => SourceMap.Write(json, offset, keepsFractions: true)));
    }

    public void Apply(ConsumedRecord<string, byte[]> record) => Apply(record.Key ?? "", record.Value);

    public void Apply(string recordKey, byte[]? recordValue)
    {
        using var key = JsonDocument.Parse(recordKey);
        var connector = key.RootElement[0].GetString() ?? "";
        var partition = SourceMap.Read(key.RootElement[1]) ?? ImmutableSortedDictionary<string, object?>.Empty;
        using var value = recordValue is null ? null : JsonDocument.Parse(recordValue);
        var offset = value is null ? null : SourceMap.Read(value.RootElement);
        var offsets = _byConnector.GetValueOrDefault(connector)
            ?? ImmutableSortedDictionary.Create<string, SourceOffset>(StringComparer.Ordinal);
        var partitionKey = SourceMap.ToCanonicalText(partition);
        if (offset is null)
        {
            offsets = offsets.Remove(partitionKey);
        }
        else
        {
            offsets = offsets.SetItem(partitionKey, new SourceOffset(partition, offset, recordKey));
        }

        _byConnector = _byConnector.SetItem(connector, offsets);
    }

    private SourceOffset? FindEntry(string connector, IReadOnlyDictionary<string, object?> partition) =>
        _byConnector.GetValueOrDefault(connector)?.GetValueOrDefault(SourceMap.ToCanonicalText(partition));

    private static string FormatKey(string connector, IReadOnlyDictionary<string, object?> partition)
    {
        var bytes = StateJson.WriteValue(json =>
        {
            json.WriteStartArray();
            json.WriteStringValue(connector);
            SourceMap.Write(json, partition);
            json.WriteEndArray();
        });
        return System.Text.Encoding.UTF8.GetString(bytes);
    }
}

/// <param name="Key">The record key, exactly as it is in the topic.</param>
internal sealed record SourceOffset(
    IReadOnlyDictionary<string, object?> Partition, IReadOnlyDictionary<string, object?> Offset, string Key);
