using Milena.Connect.Api;
using Milena.Platform.Text;

namespace Milena.Connectors.Files;

/// <summary>The names and definitions of the CSV settings.</summary>
internal static class CsvConfig
{
    public const string SkippedLines = "csv.skip.lines";
    public const string Separator = "csv.separator.char";
    public const string Quote = "csv.quote.char";
    public const string Escape = "csv.escape.char";
    public const string StrictQuotes = "csv.strict.quotes";
    public const string TrimsSpaces = "csv.ignore.leading.whitespace";
    public const string IgnoresQuotes = "csv.ignore.quotations";
    public const string KeepsReturns = "csv.keep.carriage.return";
    public const string Verify = "csv.verify.reader";
    public const string Nulls = "csv.null.field.indicator";
    public const string Header = "csv.first.row.as.header";
    public const string Charset = "csv.file.charset";
    public const string CaseSensitive = "csv.case.sensitive.field.names";
    public const string Rfc = "csv.rfc.4180.parser.enabled";
    public const string Point = "csv.decimal.char";

    private const string Group = "CSV Parsing";
    private const string NoAscii = "It must be one ASCII character, or its number, such as 59 for a semicolon";

    public static ConfigDefinition Definition() =>
    [
        .. SpoolConfig.Keys(),
        .. SchemaConfig.Keys(),
        new(SkippedLines, ConfigType.Int,
            "How many lines at the start of each file are no part of the table. Left out, titles above the header are found.")
        {
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = SpoolConfig.AtLeast(0),
        },
        new(Separator, ConfigType.String,
            "What stands between two cells: an ASCII character or its number, such as 59 for a semicolon. Left out, it is found.")
        {
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = FindAsciiProblem,
        },
        new(Quote, ConfigType.String, "What stands around cells with separators or line breaks in them: an ASCII character or its number.")
        {
            Default = "34",
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = FindAsciiProblem,
        },
        new(Escape, ConfigType.String, "What stands before a quote within quotes, besides another quote: a character or its number; 0 for nothing. "
            + "Left out, a backslash is found where it is used.")
        {
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = FindCharacterProblem,
        },
        new(StrictQuotes, ConfigType.Boolean, "Whether only what stands within quotes is read. A cell without quotes is then empty.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = Group,
        },
        new(TrimsSpaces, ConfigType.Boolean, "Whether spaces around cells are left out. Those within quotes stay.")
        {
            Default = "true",
            Importance = ConfigImportance.Low,
            Group = Group,
        },
        new(IgnoresQuotes, ConfigType.Boolean, "Whether quotes are characters like others.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = Group,
        },
        new(KeepsReturns, ConfigType.Boolean, "Not supported: a carriage return at the end of a line is never part of a cell.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = MustBeFalse,
        },
        new(Verify, ConfigType.Boolean, "Has no effect.")
        {
            Default = "true",
            Importance = ConfigImportance.Low,
            Group = Group,
        },
        new(Nulls, ConfigType.String, "Which empty cells of text columns are null, and not empty texts.")
        {
            Default = "NEITHER",
            Importance = ConfigImportance.Low,
            Group = Group,
            AllowedValues = Enum.GetNames<EmptyCells>(),
        },
        new(Header, ConfigType.Boolean, "Whether the first row has the names of the columns. Left out, that is found out.") { Group = Group },
        new(Charset, ConfigType.String, "The character set, such as UTF-8 or windows-1252. Left out, it is found.")
        {
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = FindCharsetProblem,
        },
        new(CaseSensitive, ConfigType.Boolean, "Whether names in the header must have the letter case of the schema.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = Group,
        },
        new(Rfc, ConfigType.Boolean, "Whether a backslash is a character like others.")
        {
            Default = "false",
            Importance = ConfigImportance.Low,
            Group = Group,
        },
        new(Point, ConfigType.String, "What stands before decimals: a point or a comma. Left out, it is found.")
        {
            Importance = ConfigImportance.Low,
            Group = Group,
            FindProblem = FindDecimalSignProblem,
        },
    ];

    /// <returns>Null if the text is neither a character nor the code of an ASCII character.</returns>
    public static char? ParseCharacter(string text) => text switch
    {
        @"\t" or "TAB" or "tab" => '\t',
        [var character] when !char.IsAsciiDigit(character) => character,
        _ when byte.TryParse(text, System.Globalization.CultureInfo.InvariantCulture, out var number) && number < 128 =>
            (char)number,
        _ => null,
    };

    private static string? FindCharsetProblem(object value) =>
        Encodings.Find((string)value) is null ? "There is no such character set" : null;

    private static string? FindDecimalSignProblem(object value) =>
        ParseCharacter((string)value) is '.' or ',' ? null : "It must be a point or a comma";

    private static string? FindCharacterProblem(object value) =>
        ParseCharacter((string)value) is null ? NoAscii : null;

    /// <summary>Separators and quotes must be ASCII, because the CSV parser compares single bytes.</summary>
    private static string? FindAsciiProblem(object value) =>
        ParseCharacter((string)value) is < (char)128 ? null : NoAscii;

    private static string? MustBeFalse(object value) => value is true ? "This is not supported" : null;
}

/// <summary>Which empty cells are null.</summary>
internal enum EmptyCells
{
    NEITHER,
    EMPTY_SEPARATORS,
    EMPTY_QUOTES,
    BOTH,
}
