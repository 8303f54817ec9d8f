using System.Buffers;
using System.Text.Json;

namespace Milena.Schemas.Rules;

/// <summary>Turns data of one version of a subject into data of another, by the rules that stand with the versions between them. Safe for several threads.</summary>
public sealed class DataMigration
{
    private readonly RegisteredSchema _writer;
    private readonly RegisteredSchema _reader;
    private readonly IReadOnlyList<RuleSequence> _steps;

    /// <summary>Avro only, for data that no rule changes on its way. Making it costs as much as comparing the schemas.</summary>
    private readonly Lazy<IJsonReader> _asNewer;

    private DataMigration(RegisteredSchema writer, RegisteredSchema reader, IReadOnlyList<RuleSequence> steps)
    {
        (_writer, _reader, _steps) = (writer, reader, steps);
        _asNewer = new Lazy<IJsonReader>(() => reader.Schema.CreateJsonReader(writer.Schema));
    }

    /// <param name="versions">From the data's own version to the one that it is read as, each a neighbour of the next: upwards or downwards.</param>
    /// <returns>Null where nothing is to be done: data can be read with the schema that it was written with.</returns>
    public static DataMigration? Of(IReadOnlyList<RegisteredSchema> versions)
    {
        var steps = new List<RuleSequence>();
        for (var i = 1; i < versions.Count; i++)
        {
            // The newer version of two knows how it differs from the older one.
            var isUpgrade = versions[i].Version > versions[i - 1].Version;
            var mode = isUpgrade ? RuleMode.Upgrade : RuleMode.Downgrade;
            if ((isUpgrade ? versions[i] : versions[i - 1]).Rules is not { } set)
            {
                continue;
            }

            var rules = set.MigrationRules.Where(rule => rule.Mode == mode || rule.Mode == RuleMode.UpDown);
            var sequence = new RuleSequence(set, mode, [.. isUpgrade ? rules : rules.Reverse()]);
            if (!sequence.IsEmpty)
            {
                steps.Add(sequence);
            }
        }

        // Rules of the last version are about its own fields.
        var isRead = versions.Count > 1 && DataRules.Of(versions[^1], RuleMode.Read) is not null;
        return steps.Count == 0 && !isRead ? null : new DataMigration(versions[0], versions[^1], steps);
    }

    /// <summary>Protobuf only: where the message stands in the file of the version that the data is read as.</summary>
    internal IReadOnlyList<int>? IndexesAfter(IReadOnlyList<int>? messageIndexes) =>
        (_writer.Schema, _reader.Schema) is (ProtobufSchema before, ProtobufSchema after) ? after.IndexesOf(before.ShapeOf(messageIndexes).Name) ?? messageIndexes : messageIndexes;

    /// <param name="messageIndexes">Protobuf only: which message of the file it is.</param>
    /// <param name="passed">The name of a rule that the record has failed before, and is not run again: a header tells it in dead letter topics.</param>
    /// <exception cref="RuleException">A rule refuses the data, or cannot be run.</exception>
    /// <exception cref="FormatException">The data does not fit its schema, or what the rules make of it not the other one.</exception>
    public ReadOnlyMemory<byte> Run(ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes = null, string? passed = null)
    {
        RuleBudget.Begin();
        var migrated = new ArrayBufferWriter<byte>(data.Length);
        var to = DataValues.Of(_reader.Schema, messageIndexes, _writer.Schema);
        if (_steps.Count == 0)
        {
            if (_writer.Schema is not AvroSchema)
            {
                // Such data names its fields itself. It is not held to a schema that its writer did not know, and gets no fields that it lacks.
                return data;
            }

            to.Write(to.OfJson(ReadAsNewer(data.Span)), migrated);
            return migrated.WrittenMemory;
        }

        var from = DataValues.Of(_writer.Schema, messageIndexes);
        var json = from.ToJson(from.Read(data.Span));
        foreach (var rules in _steps)
        {
            json = rules.Run(json, null, passed, out _);
        }

        to.Write(to.OfJson(json), migrated);
        return migrated.WrittenMemory;
    }

    /// <summary>By the rules of the format, as consumers do that know one version alone.</summary>
    private object? ReadAsNewer(ReadOnlySpan<byte> data)
    {
        var text = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(text))
        {
            _asNewer.Value.Read(data, json);
        }

        using var document = JsonDocument.Parse(text.WrittenMemory, DataValues.Deep);
        return PlainJson.Read(document.RootElement);
    }
}
