using System.Text;

namespace Milena.Operations.Tests.Reference;

/// <summary>The Markdown of a generated page, with the same line ends on every system.</summary>
internal sealed class ReferencePage
{
    public const string UpdateVariable = "UPDATE_REFERENCE";
    public const string UpdateCommand =
        $"{UpdateVariable}=1 dotnet test tests/operations/Operations.Tests --filter {nameof(ReferencePageTests)}";

    private readonly StringBuilder _text = new();

    public ReferencePage(string title) =>
        _text.Append("<!-- Generated. To rewrite it: " + UpdateCommand + " -->\n# ").Append(title).Append('\n');

    public static string Code(string text) => $"`{text}`";

    /// <summary>Escapes the characters that Markdown would interpret as emphasis, HTML or math.</summary>
    public static string Escape(string text) =>
        text.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("*", @"\*", StringComparison.Ordinal)
            .Replace("<", @"\<", StringComparison.Ordinal)
            .Replace("__", @"\_\_", StringComparison.Ordinal)
            .Replace("$", @"\$", StringComparison.Ordinal);

    public ReferencePage Heading(string text) => Text($"## {text}");

    public ReferencePage Text(string text)
    {
        _text.Append('\n').Append(text.ReplaceLineEndings("\n")).Append('\n');
        return this;
    }

    public ReferencePage Table(string[] columns, IEnumerable<string[]> rows) =>
        Text(string.Join(
            '\n', [FormatRow(columns), $"|{string.Concat(columns.Select(_ => "---|"))}", .. rows.Select(FormatRow)]));

    public override string ToString() => _text.ToString();

    private static string FormatRow(string[] cells) =>
        $"|{string.Concat(cells.Select(cell => cell.Length == 0 ? " |" : $" {cell.Replace("|", @"\|", StringComparison.Ordinal)} |"))}";
}
