using System.Text;

namespace Milena.Sql.Server.Postgres;

/// <summary>The options of COPY, in either direction.</summary>
internal sealed class CopyOptions
{
    private const int Windows1252 = 1252;

    private static readonly string[] BinaryOptions = ["format", "encoding", "freeze"];
    private static readonly string[] TextOptions = [.. BinaryOptions, "header", "delimiter", "null", "default"];
    private static readonly string[] CsvOptions =
        [.. TextOptions, "quote", "escape", "force_quote", "force_null", "force_not_null"];

    private static readonly string[] InputOptions = ["freeze", "default", "force_null", "force_not_null"];
    private static readonly string[] OutputOptions = ["force_quote"];

    private readonly IReadOnlyDictionary<string, IReadOnlyList<string>> _options;

    /// <param name="options">
    /// The options, keyed by lowercase name. Only those that begin with force_ can have several values: column names,
    /// or <c>*</c>.
    /// </param>
    /// <param name="isInput">True for COPY FROM.</param>
    /// <exception cref="SqlException">An option is unknown, or does not fit the others.</exception>
    public CopyOptions(IReadOnlyDictionary<string, IReadOnlyList<string>> options, bool isInput)
    {
        _options = options;
        var format = FindOption("format")?.ToLowerInvariant() ?? "text";
        var allowedOptions = GetAllowedOptions(format).Except(isInput ? OutputOptions : InputOptions);
        if (options.Keys.Except(allowedOptions).FirstOrDefault() is { } unknownOption)
        {
            throw SqlError.Of(
                SqlError.FeatureNotSupported,
                $"COPY {(isInput ? "FROM" : "TO")} has no option \"{unknownOption}\" for the format {format}");
        }

        IsBinary = format == "binary";
        IsCsv = format == "csv";
        SingleByteEncoding = FindEncoding(isInput);
        MatchesHeader = isInput && "match".Equals(FindOption("header"), StringComparison.OrdinalIgnoreCase);
        HasHeader = MatchesHeader || (FindOption("header") is { } flag && SessionSettings.ParseFlag("header", flag));
        Delimiter = GetCharacterOption("delimiter", IsCsv ? ',' : '\t');
        Quote = GetCharacterOption("quote", '"');
        Escape = GetCharacterOption("escape", Quote);
        var defaultNullText = IsCsv ? "" : "\\N";
        NullText = FindOption("null") ?? defaultNullText;
        DefaultText = FindOption("default");
        if (HasAmbiguousSeparators())
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                "the delimiter, the quote and the null string of COPY do not fit each other");
        }
    }

    public bool IsBinary { get; }

    public bool IsCsv { get; }

    /// <summary>Null for UTF-8.</summary>
    public Encoding? SingleByteEncoding { get; }

    public bool HasHeader { get; }

    /// <summary>Whether the header must have the names of the columns.</summary>
    public bool MatchesHeader { get; }

    public char Delimiter { get; }

    public char Quote { get; }

    public char Escape { get; }

    public string NullText { get; }

    /// <summary>The text that stands for a column's default; null if none does.</summary>
    public string? DefaultText { get; }

    /// <returns>For each column, whether an option such as force_quote names it.</returns>
    /// <exception cref="SqlException">The option names another column.</exception>
    public bool[] SelectColumns(string option, IReadOnlyList<string> columns)
    {
        var names = _options.GetValueOrDefault(option) ?? [];
        if (names.FirstOrDefault(name => name != "*" && !columns.Contains(name)) is { } unknown)
        {
            throw SqlError.Of(SqlError.UndefinedColumn, $"column \"{unknown}\" does not exist");
        }

        return [.. columns.Select(column => names.Contains("*") || names.Contains(column))];
    }

    private static string[] GetAllowedOptions(string format) => format switch
    {
        "text" => TextOptions,
        "csv" => CsvOptions,
        "binary" => BinaryOptions,
        _ => throw SqlError.Of(SqlError.InvalidParameterValue, $"COPY format \"{format}\" not recognized"),
    };

    private string? FindOption(string name) => _options.GetValueOrDefault(name) is [var value, ..] ? value : null;

    private Encoding? FindEncoding(bool isInput) => FindOption("encoding")?.ToUpperInvariant() switch
    {
        null or "UTF8" or "UTF-8" => null,
        "LATIN1" or "ISO-8859-1" when isInput => Encoding.Latin1,
        "WIN1252" or "WINDOWS-1252" when isInput => CodePagesEncodingProvider.Instance.GetEncoding(Windows1252),
        _ => throw SqlError.Of(
            SqlError.FeatureNotSupported, "COPY writes only the encoding UTF8, and also reads LATIN1 and WIN1252"),
    };

    private char GetCharacterOption(string name, char defaultValue) => FindOption(name) switch
    {
        null => defaultValue,
        [var letter and < '\u0080' and not ('\r' or '\n')] => letter,
        _ => throw SqlError.Of(
            SqlError.FeatureNotSupported, $"the {name} of COPY takes one ASCII character other than a line break"),
    };

    /// <summary>
    /// Whether the delimiter, quote and null string conflict, so that the rows could not be parsed unambiguously.
    /// </summary>
    private bool HasAmbiguousSeparators()
    {
        if (NullText.AsSpan().ContainsAny(Delimiter, '\r', '\n') || NullText == DefaultText)
        {
            return true;
        }

        if (IsCsv)
        {
            return Delimiter == Quote || NullText.Contains(Quote);
        }

        return Delimiter is '\\' or '.' or (>= 'a' and <= 'z') or (>= '0' and <= '9');
    }
}
