using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Milena.Connectors.Elasticsearch;

/// <summary>Converts records to bulk operations. Not thread-safe.</summary>
internal sealed class OperationFactory
{
    private const string TimestampField = "@timestamp";

    /// <summary>In the list of timestamp fields, an empty name stands for the record's own timestamp.</summary>
    private const string RecordTime = "";

    /// <summary>
    /// The maximum length of an id, in bytes. A longer id would make the server refuse the whole request.
    /// </summary>
    private const int MaxIdLength = 512;

    /// <summary>How often the server itself retries an update that conflicts with a concurrent change.</summary>
    private const int RetriesOnConflict = 5;

    private readonly ArrayBufferWriter<byte> _buffer = new();
    private readonly Utf8JsonWriter _json;
    private readonly PlainJson _values;
    private readonly bool _isStream;
    private readonly bool _isUpsert;
    private readonly bool _hasGeneratedIds;
    private readonly bool _ignoresKeys;
    private readonly HashSet<string> _keylessTopics;
    private readonly IReadOnlyList<string> _timestampFields;
    private readonly string _onNull;
    private readonly string _versionHeader;

    public OperationFactory(ConfigValues config, bool isStream)
    {
        _json = new Utf8JsonWriter(_buffer, PlainJson.WriterOptions);
        _values = DocumentValues.Json(config.GetBoolean(SinkKeys.CompactMaps));
        _isStream = isStream;
        _isUpsert = config.GetString(SinkKeys.WriteMethod).Equals(SinkKeys.Upsert, StringComparison.OrdinalIgnoreCase);
        _hasGeneratedIds = config.GetBoolean(SinkKeys.GeneratedIds) && !_isUpsert;
        _ignoresKeys = config.GetBoolean(SinkKeys.IgnoreKey) || _hasGeneratedIds;
        _keylessTopics = [.. config.GetList(SinkKeys.IgnoreKeyTopics)];
        _timestampFields = config.GetList(SinkKeys.StreamTimestamp) is { Count: > 0 } fields ? fields : [RecordTime];
        _onNull = config.GetString(SinkKeys.OnNull).ToLowerInvariant();
        _versionHeader = config.GetString(SinkKeys.VersionHeader);
    }

    /// <returns>Null for a record that changes nothing.</returns>
    /// <exception cref="DataException">The record cannot become a document.</exception>
    public Operation? CreateOperation(SinkRecord record, string target)
    {
        // Keys are not used as ids in a data stream, which would keep only the first document with each id.
        var hasKey = !_isStream && !IsKeyIgnored(record);
        if (record.IsTombstone)
        {
            return _onNull switch
            {
                SinkKeys.Ignore => null,
                SinkKeys.Delete when hasKey && record.Key is not null =>
                    SerializeOperation(
                        record, "delete", target, ConvertKeyToId(record.Key), FindVersion(record), members: null),
                // Without a key, there is no document to delete: no other record has the same id.
                SinkKeys.Delete => null,
                _ => throw new DataException(
                    $"The record has no value. {SinkKeys.OnNull} can be '{SinkKeys.Ignore}' or '{SinkKeys.Delete}'."),
            };
        }

        var members = DocumentValues.MembersOf(record.ValueSchema, record.Value)
            ?? throw new DataException(
                "The value has no fields, and a document needs some. Its converter must bring them, "
                + "as org.apache.kafka.connect.json.JsonConverter does.");
        var id = ChooseId(record, hasKey);
        var version = hasKey ? FindVersion(record) : null;
        return SerializeOperation(record, ChooseAction(), target, id, version, members);
    }

    private bool IsKeyIgnored(SinkRecord record) =>
        _ignoresKeys || _keylessTopics.Contains(record.Topic) || _keylessTopics.Contains(record.Origin.Topic);

    private string ChooseAction()
    {
        if (_isUpsert)
        {
            return "update";
        }

        return _isStream ? "create" : "index";
    }

    /// <returns>Null if the server generates the id.</returns>
    private string? ChooseId(SinkRecord record, bool hasKey)
    {
        if (_hasGeneratedIds)
        {
            return null;
        }

        if (hasKey)
        {
            return ConvertKeyToId(record.Key);
        }

        // Use the original topic: a transform may have merged several topics, whose offsets overlap.
        var origin = record.Origin;
        return string.Create(CultureInfo.InvariantCulture, $"{origin.Topic}+{origin.Partition}+{origin.Offset}");
    }

    private static string ConvertKeyToId(object? key)
    {
        var id = key switch
        {
            string text => text,
            sbyte or short or int or long => Convert.ToString(key, CultureInfo.InvariantCulture)!,
            null => throw new DataException(
                $"The record has no key to be the document's id. {SinkKeys.IgnoreKey}=true takes the topic, partition and offset instead."),
            _ => throw new DataException(
                $"A key that is a {key.GetType().Name} cannot be a document's id: it must be a text or a whole number."),
        };
        if (id.Length == 0)
        {
            throw new DataException("The key is empty, and cannot be a document's id.");
        }

        if (Encoding.UTF8.GetByteCount(id) > MaxIdLength)
        {
            throw new DataException($"The key has more than {MaxIdLength} bytes, and cannot be a document's id.");
        }

        return id;
    }

    /// <returns>
    /// Null if the connector sets no version: documents of data streams are never replaced, and upserts use the
    /// server's versions.
    /// </returns>
    private long? FindVersion(SinkRecord record)
    {
        if (_isStream || _isUpsert)
        {
            return null;
        }

        if (_versionHeader.Length == 0)
        {
            return record.Origin.Offset;
        }

        var value = record.Headers.LastOrDefault(header => header.Name == _versionHeader)?.Value;
        var text = value is byte[] bytes ? Encoding.UTF8.GetString(bytes) : JavaText.Of(value);
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version))
        {
            throw new DataException($"The header '{_versionHeader}' has no whole number to be the document's version.");
        }

        return version;
    }

    private Operation SerializeOperation(
        SinkRecord record, string action, string target, string? id, long? version,
        IReadOnlyList<(string Name, Schema? Schema, object? Value)>? members)
    {
        _buffer.ResetWrittenCount();
        _json.Reset();
        _json.WriteStartObject();
        _json.WriteStartObject(action);
        _json.WriteString("_index", target);
        if (id is not null)
        {
            _json.WriteString("_id", id);
        }

        if (version is { } number)
        {
            _json.WriteNumber("version", number);
            _json.WriteString("version_type", "external");
        }

        if (action == "update")
        {
            _json.WriteNumber("retry_on_conflict", RetriesOnConflict);
        }

        _json.WriteEndObject();
        _json.WriteEndObject();
        EndLine();
        if (members is not null)
        {
            if (action == "update")
            {
                _json.WriteStartObject();
                _json.WriteBoolean("doc_as_upsert", true);
                _json.WritePropertyName("doc");
                WriteDocument(record, members);
                _json.WriteEndObject();
            }
            else
            {
                WriteDocument(record, members);
            }

            EndLine();
        }

        return new Operation(
            record, target, id, IsOnce: version is not null || action == "create", _buffer.WrittenSpan.ToArray())
        {
            HasOffsetAsVersion = version is not null && _versionHeader.Length == 0,
        };
    }

    private void EndLine()
    {
        _json.Flush();
        _buffer.Write("\n"u8);
        _json.Reset();
    }

    private void WriteDocument(SinkRecord record, IReadOnlyList<(string Name, Schema? Schema, object? Value)> members)
    {
        var time = _isStream ? FindTimestamp(record, members) : default;
        _json.WriteStartObject();
        foreach (var (name, schema, value) in members)
        {
            if (time.Value is null || name != TimestampField)
            {
                _json.WritePropertyName(name);
                _values.Write(_json, schema, value);
            }
        }

        if (time.Value is not null)
        {
            _json.WritePropertyName(TimestampField);
            _values.Write(_json, time.Schema, time.Value);
        }

        _json.WriteEndObject();
    }

    private (Schema? Schema, object? Value) FindTimestamp(
        SinkRecord record, IReadOnlyList<(string Name, Schema? Schema, object? Value)> members)
    {
        foreach (var field in _timestampFields)
        {
            if (field == RecordTime)
            {
                return (null, record.Timestamp?.UtcDateTime);
            }

            if (members.FirstOrDefault(member => member.Name == field) is { Value: { } value, Schema: var schema })
            {
                return (schema, value);
            }
        }

        return default;
    }
}
