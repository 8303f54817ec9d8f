using System.Text;
using System.Text.RegularExpressions;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Reads the values of a JSON file one by one.</summary>
/// <param name="make">Makes a record from its number and its JSON.</param>
internal sealed partial class JsonRecordReader(
    OpenedFile file, Encoding encoding, BadRecords badRecords, Func<long, ReadOnlyMemory<byte>, FileRecord> make)
    : RecordReader
{
    private readonly JsonSplitter _splitter = new(Charsets.OpenText(file, encoding));
    private long _recordNumber;
    private long _recordsToSkip;

    public override void Skip(long count) => _recordsToSkip = count;

    public override bool TryRead(out FileRecord record)
    {
        while (true)
        {
            _recordNumber++;
            try
            {
                if (!_splitter.TryRead(out var json))
                {
                    badRecords.Report(FindCommentWarning());
                    record = default;
                    return false;
                }

                if (_recordNumber > _recordsToSkip)
                {
                    record = CreateRecord(json);
                    return true;
                }

                if (badRecords.ValidatesSkippedRecords)
                {
                    CreateRecord(json);
                }
            }
            catch (DataException e)
            {
                badRecords.Add(new DataException($"{file.Name}, {e.Message}", e), _recordNumber);
            }
        }
    }

    public override void Dispose() => _splitter.Dispose();

    /// <summary>
    /// Replaces each escaped lone surrogate with U+FFFD, because .NET rejects lone surrogates. Programs write them when
    /// they truncate a string in the middle of an emoji.
    /// </summary>
    private static ReadOnlyMemory<byte> ReplaceLoneSurrogates(ReadOnlyMemory<byte> json)
    {
        if (json.Span.IndexOf("\\u"u8) < 0)
        {
            return json;
        }

        // Latin-1 maps each byte to one character, so all other bytes stay as they are.
        var text = Encoding.Latin1.GetString(json.Span);
        var repaired = Escape().Replace(text, match => match.Groups["half"].Success ? @"\ufffd" : match.Value);
        return Encoding.Latin1.GetBytes(repaired);
    }

    /// <summary>Matches an escaped surrogate pair, a lone surrogate (group "half"), or any other escape.</summary>
    [GeneratedRegex(@"\\u[dD][89abAB]..\\u[dD][c-fC-F]..|(?<half>\\u[dD][89a-fA-F]..)|\\.")]
    private static partial Regex Escape();

    private string? FindCommentWarning()
    {
        if (_splitter.FirstCommentLine is not { } line)
        {
            return null;
        }

        return $"Comments are no JSON, and are left out. The first is in line {line}.";
    }

    private FileRecord CreateRecord(ReadOnlyMemory<byte> json)
    {
        try
        {
            return make(_recordNumber, ReplaceLoneSurrogates(json));
        }
        catch (DataException e)
        {
            throw new DataException($"line {_splitter.Line}: {e.Message}", e);
        }
    }
}
