using Milena.Sql.Formats;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Execution;

/// <summary>
/// Gives a new stream or table the <see cref="Encodings"/> that its statement names, or else those that the records of
/// a captured topic suggest. Other topics are not read, and no failure to read fails the statement.
/// </summary>
/// <param name="source">The source without encodings.</param>
/// <param name="replaced">The source that it replaces; null for none. Its columns keep their encodings.</param>
internal sealed class SourceEncodings(Source source, Source? replaced, SourceProperties properties, IStreamHost host)
{
    private const string CapturedTableHint = "FORMAT='CDC' reads a captured table without guesses.";

    private readonly Lazy<TopicSample> _sample = new(() => host.SampleTopic(source.Topic));
    private readonly List<string> _warnings = [];

    /// <summary>What the user must check, one line for each fact; null if there is nothing.</summary>
    public string? Warning => _warnings.Count == 0 ? null : string.Join('\n', _warnings);

    /// <summary>Whether the topic is named PREFIX.SCHEMA.TABLE, or the columns are those of a change.</summary>
    private bool LooksCaptured =>
        source.Topic.Count(letter => letter == '.') >= 2
        || source.Values.Any(column => column is { Name: "AFTER" or "after", Type: StructType });

    /// <exception cref="SqlException">The statement names an encoding that its column cannot have.</exception>
    public Source Apply()
    {
        var key = new RecordPart(
            "KEY_ENCODINGS", source.KeyFormat, source.Keys, record => record.Key,
            columns => (source with { Keys = columns }).CreateKeyFormat());
        var value = new RecordPart(
            "VALUE_ENCODINGS", source.ValueFormat, source.Values, record => record.Value,
            columns => (source with { Values = columns }).CreateValueFormat());
        return source with
        {
            KeySchema = AddEncodings(source.KeySchema, key, replaced?.KeySchema),
            ValueSchema = AddEncodings(source.ValueSchema, value, replaced?.ValueSchema),
        };
    }

    private SchemaSettings AddEncodings(SchemaSettings settings, RecordPart part, SchemaSettings? earlier)
    {
        var encodings = ChooseEncodings(part, earlier?.Encodings);
        if (encodings.Count == 0)
        {
            return settings;
        }

        var named = properties.Given.ContainsKey(part.Property)
            ? encodings.Keys
            : earlier?.Encodings?.Keys.Except(earlier.UncheckedPaths ?? []);
        var uncheckedPaths = Encodings.ListLeaves(part.Columns)
            .Where(leaf => leaf.Type != SqlType.Timestamp && encodings.ContainsKey(leaf.Name))
            .Select(leaf => leaf.Name)
            .Except(named ?? [])
            .ToList();
        return settings with
        {
            Encodings = encodings,
            UncheckedPaths = uncheckedPaths.Count > 0 ? uncheckedPaths : null,
        };
    }

    /// <remarks>A replacement that changes the type of a column is refused later.</remarks>
    private static Dictionary<string, string> KeepEncodings(
        IReadOnlyList<Column> columns, IReadOnlyDictionary<string, string>? earlier)
    {
        var kept = new Dictionary<string, string>();
        foreach (var leaf in Encodings.ListLeaves(columns))
        {
            var encoding = earlier?.GetValueOrDefault(leaf.Name);
            if (encoding is not null && Encodings.FindLogicalType(encoding, leaf.Type) is not null)
            {
                kept[leaf.Name] = encoding;
            }
        }

        return kept;
    }

    private Dictionary<string, string> ChooseEncodings(RecordPart part, IReadOnlyDictionary<string, string>? earlier)
    {
        if (properties.Given.GetValueOrDefault(part.Property) is { } given)
        {
            return Encodings.Parse($"{given}", part.Columns);
        }

        var kept = KeepEncodings(part.Columns, earlier);
        var guess = new EncodingGuess(part.Format, part.Columns);
        if (!LooksCaptured || guess.Candidates.Count == 0 || source.Window is not null)
        {
            return kept;
        }

        var failure = LearnFromSample(guess, part);
        WarnOfUndecidedTimes([.. guess.UndecidedTimes.Except(kept.Keys)], part, failure);
        WarnOfMixedColumns([.. guess.MixedPaths]);
        var guessed = guess.GetEncodings().ExceptBy(kept.Keys, entry => entry.Key).ToDictionary();
        if (guessed.Count == 0)
        {
            return kept;
        }

        var encodings = kept.Concat(guessed).ToDictionary();
        var property = $"{part.Property}='{Encodings.Format(encodings)}'";
        _warnings.Add(
            $"The records of {source.Topic} do not state units and scales, so {source.Name} assumes {property}. "
                + CapturedTableHint);
        return encodings;
    }

    /// <returns>Why records could not be read; null if nothing failed.</returns>
    private string? LearnFromSample(EncodingGuess guess, RecordPart part)
    {
        try
        {
            guess.Learn(_sample.Value.Records.Select(part.GetBytes).OfType<byte[]>(), part.CreateFormat);
            return _sample.Value.Failure;
        }
        catch (Exception e) when (FailureClassifier.MayRecordBeValid(e))
        {
            return e.Message;
        }
    }

    private void WarnOfUndecidedTimes(List<string> paths, RecordPart part, string? failure)
    {
        if (paths.Count == 0)
        {
            return;
        }

        var cause = failure is null ? "show" : $"could be read ({failure.TrimEnd('.')}) to find";
        _warnings.Add(
            $"No records of {source.Topic} {cause} the unit of {string.Join(", ", paths)}, so numbers are read as "
                + $"milliseconds. CDC sources mostly write microseconds: if so, name them in {part.Property}.");
    }

    private void WarnOfMixedColumns(List<string> paths)
    {
        if (paths.Count > 0)
        {
            _warnings.Add(
                $"The records of {source.Topic} have different units or forms in {string.Join(", ", paths)}, so some "
                    + $"values are wrong or dropped. {CapturedTableHint}");
        }
    }

    /// <summary>The key or the value.</summary>
    /// <param name="Property">The property of WITH that names its encodings.</param>
    /// <param name="CreateFormat">Creates its format for other columns.</param>
    private sealed record RecordPart(
        string Property,
        string Format,
        IReadOnlyList<Column> Columns,
        Func<StoredRecord, byte[]?> GetBytes,
        Func<IReadOnlyList<Column>, RowFormat> CreateFormat);
}
