using System.Buffers;

namespace Milena.Schemas.Rules;

/// <summary>
/// Converts data from one version of a subject to another, with the migration rules of the versions in between.
/// Thread-safe.
/// </summary>
internal sealed class DataMigration
{
    private readonly RegisteredSchema _writer;
    private readonly RegisteredSchema _reader;
    private readonly IReadOnlyList<RuleSequence> _steps;

    /// <summary>
    /// Avro only: reads the data with the target schema if no migration rule applies. Lazy, because creating it
    /// compares the two schemas.
    /// </summary>
    private readonly Lazy<IJsonReader> _asNewer;

    private DataMigration(RegisteredSchema writer, RegisteredSchema reader, IReadOnlyList<RuleSequence> steps)
    {
        _writer = writer;
        _reader = reader;
        _steps = steps;
        _asNewer = new Lazy<IJsonReader>(() => reader.Schema.CreateJsonReader(writer.Schema));
    }

    /// <summary>Collects the migration rules between versions of a schema.</summary>
    /// <param name="versions">
    /// Consecutive versions from the data's own to the target version, in ascending or descending order.
    /// </param>
    /// <returns>
    /// Null if no rule applies, so that the data can be read with the schema that it was written with.
    /// </returns>
    public static DataMigration? Of(IReadOnlyList<RegisteredSchema> versions)
    {
        var steps = new List<RuleSequence>();
        for (var i = 1; i < versions.Count; i++)
        {
            // The newer of two versions holds the migration rules for both directions.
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

        // The target version's read rules refer to its own fields, so they need converted data even without migration
        // rules.
        var isRead = versions.Count > 1 && DataRules.Of(versions[^1], RuleMode.Read) is not null;
        return steps.Count == 0 && !isRead ? null : new DataMigration(versions[0], versions[^1], steps);
    }

    /// <summary>Protobuf only: the indexes of the data's message type in the target version's file.</summary>
    internal IReadOnlyList<int>? IndexesAfter(IReadOnlyList<int>? messageIndexes)
    {
        if ((_writer.Schema, _reader.Schema) is (ProtobufSchema before, ProtobufSchema after))
        {
            return after.FindMessageIndexes(before.GetMessageShape(messageIndexes).Name) ?? messageIndexes;
        }

        return messageIndexes;
    }

    /// <summary>Brings data to the target version.</summary>
    /// <param name="messageIndexes">Protobuf only: the indexes of the message type in the schema's file.</param>
    /// <param name="passed">
    /// The name of a rule to skip, because the record has already failed it. Records in dead letter topics have it in a
    /// header.
    /// </param>
    /// <exception cref="RuleException">A rule rejects the data, or cannot be run.</exception>
    /// <exception cref="FormatException">
    /// The data does not fit its own schema, or the result of the rules does not fit the target schema.
    /// </exception>
    public ReadOnlyMemory<byte> Run(
        ReadOnlyMemory<byte> data, IReadOnlyList<int>? messageIndexes = null, string? passed = null)
    {
        RuleBudget.Begin();
        var migrated = new ArrayBufferWriter<byte>(Math.Max(1, data.Length));
        var to = DataValues.Of(_reader.Schema, messageIndexes, _writer.Schema);
        if (_steps.Count == 0)
        {
            if (_writer.Schema is not AvroSchema)
            {
                // JSON and Protobuf data identifies its own fields. Leave it unchanged, so that it is not validated
                // against a schema that its writer did not know, and gets no additional fields.
                return data;
            }

            to.Write(to.FromJson(ReadAsNewer(data.Span)), migrated);
            return migrated.WrittenMemory;
        }

        var from = DataValues.Of(_writer.Schema, messageIndexes);
        var json = from.ToJson(from.Read(data.Span));
        foreach (var rules in _steps)
        {
            json = rules.Run(json, null, passed, keys: null, out _);
        }

        to.Write(to.FromJson(json), migrated);
        return migrated.WrittenMemory;
    }

    /// <summary>
    /// Reads the data with Avro's schema resolution, as a consumer does that knows only the target version.
    /// </summary>
    private object? ReadAsNewer(ReadOnlySpan<byte> data)
    {
        using var document = DataValues.ReadJson(_asNewer.Value, data);
        return RuleJsonCodec.Read(document.RootElement);
    }
}
