using System.Text.RegularExpressions;

namespace Milena.Connectors.ClickHouse;

/// <summary>The server has responded with an error of its own.</summary>
/// <param name="code">ClickHouse's error code; for example, 60 is a missing table.</param>
/// <param name="text">The whole response. Its end says where the error arose.</param>
internal sealed class ClickHouseException(int code, string text) : Exception(Shorten(text))
{
    private const int MaxLength = 500;
    private const string ViewErrorMarker = "while pushing to view";

    /// <summary>
    /// The same call may work later: a timeout, a lost replica, a read-only table, too many parts, or a lack of space
    /// or memory.
    /// </summary>
    public bool IsTemporary =>
        code is 159 or 160 or 202 or 203 or 209 or 210 or 225 or 241 or 242 or 243 or 252 or 285 or 286 or 319 or 394
            or 425 or 999
        && !HasTooManyPartitions;

    /// <summary>Whether a column or table error suggests that the cached table definition is out of date.</summary>
    public bool IsSchemaMismatch => code is 16 or 20 or 44 or 47 or 60 && !IsFromView;

    /// <summary>Whether a materialized view failed. The rows may already be in the target table.</summary>
    public bool IsFromView => ResponseContains(ViewErrorMarker);

    /// <summary>
    /// Whether the batch was rejected for its data or size, with nothing written: the server parses and validates a
    /// whole block before writing it. An error relayed from a shard ("Received from") does not count, because another
    /// shard may already have written its rows.
    /// </summary>
    public bool IsBatchRejected =>
        (IsValueError || HasTooManyPartitions) && !IsFromView && !ResponseContains("Received from");

    /// <summary>This error shares code 252 with the transient "too many parts", but needs a smaller batch.</summary>
    private bool HasTooManyPartitions => code == 252 && ResponseContains("Too many partitions");

    private bool IsValueError => code switch
    {
        // A value cannot be parsed.
        6 or 25 or 26 or 27 or 38 or 41 or 72 or 117 or 130 or 376 or 441 or 467 or 675 or 676 or 691 => true,

        // A value does not fit its column, an expression or a constraint.
        69 or 70 or 128 or 131 or 153 or 190 or 321 or 349 or 395 or 407 or 469 => true,

        // General codes count only if the server names the field that it was reading.
        36 or 49 or 53 => ResponseContains("the value of key"),
        _ => false,
    };

    /// <summary>Whether the error names the view as one through which the rows went.</summary>
    public bool IsFrom(MaterializedView view) =>
        text.Replace("`", "", StringComparison.Ordinal).Split(ViewErrorMarker).Skip(1)
            .Any(rest => Regex.IsMatch(rest, $@"^ {Regex.Escape(view.Name)}(?!\w)"));

    private static string Shorten(string text) =>
        text.Length <= MaxLength ? text : $"{text[..(MaxLength / 2)]} … {text[^(MaxLength / 2)..]}";

    private bool ResponseContains(string words) => text.Contains(words, StringComparison.Ordinal);
}
