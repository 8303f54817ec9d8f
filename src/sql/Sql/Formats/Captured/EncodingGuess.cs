using System.Buffers.Text;
using System.Collections;
using System.Globalization;

namespace Milena.Sql.Formats;

/// <summary>Finds the <see cref="Encodings"/> of columns from a sample of keys or values in JSON or Protobuf.</summary>
/// <remarks>
/// The guess is made once for each column, and not for each value, because 1975 in microseconds is also a date in
/// milliseconds. Each value that has only one sensible reading votes for it. A guess never spoils a value that the
/// format reads by itself, so one such value outvotes all others.
/// </remarks>
internal sealed class EncodingGuess
{
    /// <summary>The vote for reading a column as its format does by itself.</summary>
    private const string Plain = "";

    private readonly bool _isJson;
    private readonly IReadOnlyList<Column> _columns;
    private readonly Dictionary<string, Dictionary<string, int>> _votesByPath = [];

    public EncodingGuess(string format, IReadOnlyList<Column> columns)
    {
        _isJson = format == "JSON";
        _columns = columns;
        if (format is "JSON" or "PROTOBUF")
        {
            Candidates = Encodings.ListLeaves(columns).FindAll(leaf => MayBeEncoded(leaf.Type));
        }
    }

    /// <summary>The columns and fields whose types have encodings in this format.</summary>
    public IReadOnlyList<Column> Candidates { get; } = [];

    /// <summary>The paths of the times for which no value has voted.</summary>
    public IEnumerable<string> UndecidedTimes => Candidates
        .Where(leaf => leaf.Type is not DecimalType && !_votesByPath.ContainsKey(leaf.Name))
        .Select(leaf => leaf.Name);

    /// <summary>The paths whose values have voted for different encodings.</summary>
    public IEnumerable<string> MixedPaths => Candidates
        .Where(leaf => leaf.Type != SqlType.Time && _votesByPath.GetValueOrDefault(leaf.Name)?.Count > 1)
        .Select(leaf => leaf.Name);

    /// <summary>The encodings that have won, by path.</summary>
    public Dictionary<string, string> GetEncodings() => Candidates
        .Select(leaf => KeyValuePair.Create(leaf.Name, FindWinner(leaf)))
        .Where(entry => entry.Value != Plain)
        .ToDictionary();

    /// <param name="createFormat">Creates the format of the records for other columns.</param>
    public void Learn(IEnumerable<byte[]> records, Func<IReadOnlyList<Column>, RowFormat> createFormat)
    {
        var format = createFormat(
            Encodings.ReplaceLeafTypes(_columns, leaf => MayBeEncoded(leaf.Type) ? SqlType.String : leaf.Type));
        foreach (var bytes in records)
        {
            if (format is JsonFormat { ReadsPayloads: true } && JsonWithSchema.MayMatch(bytes))
            {
                // The record's own schema has the encodings.
                foreach (var leaf in Candidates)
                {
                    AddVote(leaf.Name, Plain);
                }
            }
            else if (TryRead(format, bytes) is { } row)
            {
                foreach (var (column, value) in _columns.Zip(row))
                {
                    CollectVotes(column.Name, column.Type, value);
                }
            }
        }
    }

    private static object?[]? TryRead(RowFormat format, byte[] bytes)
    {
        try
        {
            return format.Read(bytes);
        }
        catch (Exception e) when (!FailureClassifier.MayRecordBeValid(e))
        {
            // The queries that read this record report it.
            return null;
        }
    }

    /// <returns>Null if the text says nothing about the encoding.</returns>
    private static string? FindVote(string text, SqlType type)
    {
        var isNumber = double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var number);
        if (type is DecimalType digits)
        {
            return isNumber ? FindNumberVote(text) : FindBase64Vote(text, digits);
        }

        if (!isNumber)
        {
            return IsoTimes.IsUnambiguous(text) ? Plain : null;
        }

        return type == SqlType.Time ? FindTimeVote(number) : FindTimestampVote(number);
    }

    /// <summary>A number such as 1234 is Base64 too.</summary>
    private static string? FindNumberVote(string text) => Base64.IsValid(text) ? null : Plain;

    /// <summary>Words such as "None" and "NULL" are Base64 too, but more often stand for a missing number.</summary>
    private static string? FindBase64Vote(string text, DecimalType type)
    {
        // A byte holds more than two digits, and takes less than two characters.
        var mayFit = text.Length <= type.Precision + 4;
        var isWord = text.Skip(1).All(char.IsAsciiLetterLower) || text.All(char.IsAsciiLetterUpper);
        return mayFit && !isWord && Base64.IsValid(text) ? Encodings.FormatBase64(type.Scale) : null;
    }

    private static string? FindTimeVote(double number) => number switch
    {
        <= 0 => null,
        <= Values.MsPerDay => Plain,
        <= Values.MsPerDay * 1e3 => Encodings.Microseconds,
        <= Values.MsPerDay * 1e6 => Encodings.Nanoseconds,
        _ => null,
    };

    private static string? FindTimestampVote(double number) => TimestampCheck.FindUnit(number) switch
    {
        TimeCount.Millisecond => Plain,
        TimeCount.Microsecond => Encodings.Microseconds,
        TimeCount.Nanosecond => Encodings.Nanoseconds,
        _ => null,
    };

    private string FindWinner(Column leaf)
    {
        if (!_votesByPath.TryGetValue(leaf.Name, out var votes))
        {
            return Plain;
        }

        // A time soon after midnight is small in every unit, so its vote is not certain.
        if (leaf.Type != SqlType.Time && votes.ContainsKey(Plain))
        {
            return Plain;
        }

        return votes.OrderBy(vote => vote.Key != Plain).MaxBy(vote => vote.Value).Key;
    }

    private bool MayBeEncoded(SqlType type) =>
        type == SqlType.Timestamp || type == SqlType.Time || (_isJson && type is DecimalType);

    private void CollectVotes(string path, SqlType type, object? value)
    {
        switch (type, value)
        {
            case (StructType parent, object?[] fields):
                foreach (var (field, member) in parent.Fields.Zip(fields))
                {
                    CollectVotes(Encodings.JoinPath(path, field.Name), field.Type, member);
                }

                break;
            case (ArrayType array, IList items):
                foreach (var item in items)
                {
                    CollectVotes(path, array.Item, item);
                }

                break;
            case (MapType map, IDictionary<object, object?> entries):
                foreach (var item in entries.Values)
                {
                    CollectVotes(path, map.Value, item);
                }

                break;
            case (_, string text) when MayBeEncoded(type) && FindVote(text, type) is { } vote:
                AddVote(path, vote);
                break;
        }
    }

    private void AddVote(string path, string encoding)
    {
        if (!_votesByPath.TryGetValue(path, out var votes))
        {
            votes = [];
            _votesByPath[path] = votes;
        }

        votes[encoding] = votes.GetValueOrDefault(encoding) + 1;
    }
}
