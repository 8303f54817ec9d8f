using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Protocol;

namespace Milena.Operations.Records;

/// <summary>Explains the records in the internal topics of a cluster and its services.</summary>
internal static class InternalRecords
{
    private const string OffsetsTopic = "__consumer_offsets";
    private const string TransactionsTopic = "__transaction_state";

    private static readonly string[] TransactionStates =
        ["empty", "open", "about to commit", "about to abort", "committed", "aborted", "dead", "fenced"];

    private delegate void Writing(Utf8JsonWriter json);

    /// <summary>
    /// Whether the topic uses Kafka's binary internal format, in which keys begin with a type and values with a
    /// version.
    /// </summary>
    public static bool IsBinary(string topic) => topic is OffsetsTopic or TransactionsTopic;

    /// <summary>Decodes a record of a topic for which <see cref="IsBinary"/> is true.</summary>
    /// <returns>Null where this program does not know the record's type.</returns>
    public static (string Meaning, string Key, string? Value)? Read(string topic, ReadOnlySpan<byte> key, byte[]? value)
    {
        if (key.Length < 2)
        {
            return null;
        }

        var type = BinaryPrimitives.ReadInt16BigEndian(key);
        var body = key[2..].ToArray();
        short version = -1;
        ReadOnlyMemory<byte> data = default;
        if (value is { Length: >= 2 })
        {
            version = BinaryPrimitives.ReadInt16BigEndian(value);
            data = value.AsMemory(2);
        }

        if (topic == TransactionsTopic)
        {
            if (type != TransactionLogKey.ApiKey || !TransactionLogKey.TryRead(body, 0, out var id))
            {
                return null;
            }

            return ReadTransactionState(id.TransactionalId, version, data);
        }

        return type switch
        {
            LegacyOffsetCommitKey.ApiKey or OffsetCommitKey.ApiKey
                when OffsetCommitKey.TryRead(body, 0, out var offset) =>
                ReadOffsetCommit(offset, version, data),
            GroupMetadataKey.ApiKey when GroupMetadataKey.TryRead(body, 0, out var group) =>
                ReadGroupMetadata(group.Group, version, data),
            _ => null,
        };
    }

    /// <summary>Describes a record with a JSON key in an internal schema registry or Connect topic.</summary>
    /// <returns>Null for any other record.</returns>
    public static string? ExplainJsonRecord(string topic, string key, string? value)
    {
        try
        {
            using var keyJson = JsonDocument.Parse(key);
            using var valueJson = value is null ? null : JsonDocument.Parse(value);
            var root = keyJson.RootElement;
            if (topic == "_schemas" && root.ValueKind == JsonValueKind.Object)
            {
                return ExplainRegistryRecord(root, valueJson?.RootElement);
            }

            // The key of a source offset is [connector, source partition].
            var isPair = root.ValueKind == JsonValueKind.Array && root.GetArrayLength() == 2;
            if (isPair && topic.EndsWith("connect-offsets", StringComparison.Ordinal))
            {
                var progress = value is null ? "forgotten its place in" : $"read up to {value} of";
                return $"{root[0]} has {progress} {root[1].GetRawText()}";
            }

            return null;
        }
        catch (JsonException)
        {
            // Any client may write to these topics, so a record need not be JSON.
            return null;
        }
    }

    /// <summary>Describes a record with a text key in Connect's config or status topic.</summary>
    /// <returns>Null for any other record.</returns>
    public static string? ExplainConnectRecord(string topic, string key, string? value)
    {
        if (!topic.EndsWith("connect-configs", StringComparison.Ordinal)
            && !topic.EndsWith("connect-status", StringComparison.Ordinal))
        {
            return null;
        }

        var dash = key.IndexOf('-');
        var name = key[(dash + 1)..];
        var state = value is null ? null : ReadState(value);
        var keyType = dash < 0 ? key : key[..dash];
        return keyType switch
        {
            "connector" => value is null ? $"connector {name} is deleted" : $"settings of connector {name}",
            "task" => value is null ? $"task {name} is deleted" : $"settings of task {name}",
            "commit" => $"the tasks of connector {name} are complete",
            "target" => $"connector {name} is to be {state?.ToLowerInvariant() ?? "deleted"}",
            "status" => state is null ? $"{name} has no status any more" : $"{name} is {state.ToLowerInvariant()}",
            _ => null,
        };
    }

    private static string? ReadState(string value)
    {
        try
        {
            using var json = JsonDocument.Parse(value);
            return FindProperty(json.RootElement, "state")?.ToString();
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string? ExplainRegistryRecord(JsonElement key, JsonElement? value)
    {
        var subject = key.TryGetProperty("subject", out var named) && named.ValueKind == JsonValueKind.String
            ? named.GetString()
            : null;
        var scope = subject ?? "all subjects";
        return FindProperty(key, "keytype")?.ToString() switch
        {
            "SCHEMA" when key.TryGetProperty("version", out var version) =>
                ExplainSchemaVersion(subject, version, value),
            "CONFIG" => $"{scope}: compatibility {DescribeSetting(value, "compatibilityLevel")}",
            "MODE" => $"{scope}: mode {DescribeSetting(value, "mode")}",
            "DELETE_SUBJECT" => $"{subject} is deleted",
            "CLEAR_SUBJECT" => $"{subject} is deleted for good",
            "NOOP" => "nothing: the registry looks whether it can write",
            _ => null,
        };
    }

    private static string ExplainSchemaVersion(string? subject, JsonElement version, JsonElement? value)
    {
        if (value is not { ValueKind: JsonValueKind.Object } schema)
        {
            return $"{subject} version {version} is deleted for good";
        }

        var idText = schema.TryGetProperty("id", out var id) ? $" is schema {id}" : "";
        var deletedText = FindProperty(schema, "deleted") is { ValueKind: JsonValueKind.True } ? ", deleted" : "";
        return $"{subject} version {version}{idText}{deletedText}";
    }

    private static string DescribeSetting(JsonElement? value, string name) =>
        FindProperty(value, name)?.ToString() ?? "as by default";

    private static JsonElement? FindProperty(JsonElement? element, string name)
    {
        if (element is { ValueKind: JsonValueKind.Object } parent && parent.TryGetProperty(name, out var property))
        {
            return property;
        }

        return null;
    }

    private static (string, string, string?) ReadOffsetCommit(
        OffsetCommitKey key, short version, ReadOnlyMemory<byte> data)
    {
        var keyJson = BuildJsonObject(json =>
        {
            json.WriteString("group", key.Group);
            json.WriteString("topic", key.Topic);
            json.WriteNumber("partition", key.Partition);
        });
        if (version < 0 || !OffsetCommitValue.TryRead(data, version, out var value))
        {
            return ($"group {key.Group} has no offset of {key.Topic}-{key.Partition} any more", keyJson, null);
        }

        var valueJson = BuildJsonObject(json =>
        {
            json.WriteNumber("offset", value.Offset);
            json.WriteNumber("leaderEpoch", value.LeaderEpoch);
            json.WriteString("metadata", value.Metadata);
            json.WriteString("committed", FormatTimestamp(value.CommitTimestamp));
        });
        return ($"group {key.Group} has read {key.Topic}-{key.Partition} up to offset {value.Offset}", keyJson,
            valueJson);
    }

    private static (string, string, string?) ReadGroupMetadata(string group, short version, ReadOnlyMemory<byte> data)
    {
        var keyJson = BuildJsonObject(json => json.WriteString("group", group));
        if (version < 0 || !GroupMetadataValue.TryRead(data, version, out var value))
        {
            return ($"group {group} is deleted", keyJson, null);
        }

        var valueJson = BuildJsonObject(json =>
        {
            json.WriteString("protocolType", value.ProtocolType);
            json.WriteNumber("generation", value.Generation);
            json.WriteString("protocol", value.Protocol);
            json.WriteString("leader", value.Leader);
            json.WriteStartArray("members");
            foreach (var member in value.Members)
            {
                json.WriteStartObject();
                json.WriteString("id", member.MemberId);
                json.WriteString("instance", member.GroupInstanceId);
                json.WriteString("client", member.ClientId);
                json.WriteString("host", member.ClientHost);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
        var noun = value.Members.Count == 1 ? "member" : "members";
        return ($"group {group}, generation {value.Generation}: {value.Members.Count} {noun}", keyJson, valueJson);
    }

    private static (string, string, string?) ReadTransactionState(string id, short version, ReadOnlyMemory<byte> data)
    {
        var keyJson = BuildJsonObject(json => json.WriteString("transactionalId", id));
        if (version < 0 || !TransactionLogValue.TryRead(data, version, out var value))
        {
            return ($"transactional id {id} is forgotten", keyJson, null);
        }

        var state = TransactionStates.ElementAtOrDefault(value.TransactionStatus)
            ?? $"in state {value.TransactionStatus}";
        var valueJson = BuildJsonObject(json =>
        {
            json.WriteString("state", state);
            json.WriteNumber("producerId", value.ProducerId);
            json.WriteNumber("producerEpoch", value.ProducerEpoch);
            json.WriteNumber("timeoutMs", value.TransactionTimeoutMs);
            json.WriteString("changed", FormatTimestamp(value.TransactionLastUpdateTimestampMs));
            json.WriteStartArray("partitions");
            foreach (var topic in value.TransactionPartitions ?? [])
            {
                foreach (var partition in topic.PartitionIds)
                {
                    json.WriteStringValue($"{topic.Topic}-{partition}");
                }
            }

            json.WriteEndArray();
        });
        return ($"transaction of {id} is {state}", keyJson, valueJson);
    }

    private static string FormatTimestamp(long timestamp) =>
        DateTimeOffset.FromUnixTimeMilliseconds(
            Math.Clamp(timestamp, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
            .ToString("yyyy-MM-ddTHH:mm:ss.fffZ", CultureInfo.InvariantCulture);

    private static string BuildJsonObject(Writing write)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, RecordDecoder.PlainJson))
        {
            json.WriteStartObject();
            write(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(buffer.WrittenSpan);
    }
}
