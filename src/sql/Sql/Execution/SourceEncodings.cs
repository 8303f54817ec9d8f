using Milena.Schemas;
using Milena.Sql.Formats;
using Milena.Sql.PullQueries;

namespace Milena.Sql.Execution;

/// <summary>
/// Gives a new stream or table the <see cref="Encodings"/> that its statement names, or else those that the records of
/// its topic suggest.
/// </summary>
/// <param name="source">The source without encodings.</param>
internal sealed class SourceEncodings(Source source, SourceProperties properties, IStreamHost host)
{
    private const string CapturedTableHint = "FORMAT='CDC' reads a captured table without guesses.";

    private readonly Lazy<TopicSample> _sample = new(() => host.SampleTopic(source.Topic));
    private readonly List<string> _warnings = [];
    private readonly List<string> _undecidedTimes = [];

    /// <summary>What the user must check, one line for each fact; null if there is nothing.</summary>
    public string? Warning => _warnings.Count == 0 ? null : string.Join('\n', _warnings);

    /// <exception cref="SqlException">The statement names an encoding that its column cannot have.</exception>
    public Source Apply()
    {
        var keyEncodings = Choose(
            "KEY", source.KeyFormat, source.Keys, record => record.Key,
            columns => (source with { Keys = columns }).CreateKeyFormat());
        var valueEncodings = Choose(
            "VALUE", source.ValueFormat, source.Values, record => record.Value,
            columns => (source with { Values = columns }).CreateValueFormat());
        WarnOfUndecidedTimes();
        return source with
        {
            KeySchema = source.KeySchema with { Encodings = keyEncodings.Count > 0 ? keyEncodings : null },
            ValueSchema = source.ValueSchema with { Encodings = valueEncodings.Count > 0 ? valueEncodings : null },
        };
    }

    private Dictionary<string, string> Choose(
        string part,
        string format,
        IReadOnlyList<Column> columns,
        Func<StoredRecord, byte[]?> getBytes,
        Func<IReadOnlyList<Column>, RowFormat> createFormat)
    {
        var property = $"{part}_ENCODINGS";
        if (properties.Given.GetValueOrDefault(property) is { } given)
        {
            return Encodings.Parse($"{given}", columns);
        }

        var guess = new EncodingGuess(format, columns);
        if (guess.Candidates.Count == 0 || source.Window is not null)
        {
            return [];
        }

        try
        {
            guess.Learn(_sample.Value.Records.Select(getBytes).OfType<byte[]>(), createFormat);
        }
        catch (RegistryException e)
        {
            throw new SqlException($"The schema of a record of {source.Topic} cannot be fetched: {e.Message}", e);
        }

        _undecidedTimes.AddRange(guess.UndecidedTimes);
        var encodings = guess.GetEncodings();
        if (encodings.Count > 0)
        {
            _warnings.Add(
                $"The records of {source.Topic} do not state units and scales, so {source.Name} assumes "
                    + $"{property}='{Encodings.Format(encodings)}'. Values are wrong if the database has another "
                    + $"scale, or changes a scale or precision later. {CapturedTableHint}");
        }

        return encodings;
    }

    /// <summary>
    /// Most new streams have an empty topic and mean milliseconds, so only topics that look captured get this warning.
    /// </summary>
    private void WarnOfUndecidedTimes()
    {
        if (_undecidedTimes.Count == 0)
        {
            return;
        }

        var isNamedLikeCapturedTopic = source.Topic.Count(letter => letter == '.') >= 2;
        var hasOtherEncodings = _warnings.Count > 0;
        var failure = _sample.Value.Failure;
        if (!isNamedLikeCapturedTopic && !hasOtherEncodings && failure is null)
        {
            return;
        }

        var cause = failure is null ? "show" : $"could be read ({failure.TrimEnd('.')}) to find";
        _warnings.Add(
            $"No records of {source.Topic} {cause} the unit of {string.Join(", ", _undecidedTimes)}, so numbers are "
                + "read as milliseconds. CDC sources mostly write microseconds: if so, name them in VALUE_ENCODINGS "
                + "or KEY_ENCODINGS.");
    }
}
