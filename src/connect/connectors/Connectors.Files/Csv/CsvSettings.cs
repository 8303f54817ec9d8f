using System.Text;
using Milena.Connect.Api;
using Milena.Platform.Text;

namespace Milena.Connectors.Files;

/// <summary>The user's CSV settings. A setting that is null is guessed for each file.</summary>
internal sealed record CsvSettings(
    Encoding? Charset, char? Separator, char Quote, char? Escape, int? SkippedLines, bool? HasHeader, char? Point)
{
    public required bool HasQuotes { get; init; }

    public bool HasStrictQuotes { get; init; }

    public required bool TrimsSpaces { get; init; }

    public required bool IsCaseSensitive { get; init; }

    public required EmptyCells Nulls { get; init; }

    public static CsvSettings FromConfig(ConfigValues config)
    {
        var charset = config.Find(CsvConfig.Charset) is { } name ? Encodings.Find(name) : null;
        var separator = FindCharacter(config, CsvConfig.Separator);
        var quote = FindCharacter(config, CsvConfig.Quote) ?? '"';
        var escape = config.GetBoolean(CsvConfig.Rfc) ? '\0' : FindCharacter(config, CsvConfig.Escape);
        int? skippedLines = config.Find(CsvConfig.SkippedLines) is null ? null : config.GetInt(CsvConfig.SkippedLines);
        bool? hasHeader = config.Find(CsvConfig.Header) is null ? null : config.GetBoolean(CsvConfig.Header);
        var point = FindCharacter(config, CsvConfig.Point);
        return new CsvSettings(charset, separator, quote, escape, skippedLines, hasHeader, point)
        {
            HasQuotes = !config.GetBoolean(CsvConfig.IgnoresQuotes),
            HasStrictQuotes = config.GetBoolean(CsvConfig.StrictQuotes),
            TrimsSpaces = config.GetBoolean(CsvConfig.TrimsSpaces),
            IsCaseSensitive = config.GetBoolean(CsvConfig.CaseSensitive),
            Nulls = Enum.Parse<EmptyCells>(config.GetString(CsvConfig.Nulls), ignoreCase: true),
        };
    }

    private static char? FindCharacter(ConfigValues config, string name) =>
        config.Find(name) is { } text ? CsvConfig.ParseCharacter(text) : null;
}
