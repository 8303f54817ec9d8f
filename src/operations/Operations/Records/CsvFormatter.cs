using System.Globalization;
using System.Text;
using CsvHelper;

namespace Milena.Operations.Records;

/// <summary>Formats lines of CSV (RFC 4180), in which no text becomes a formula. Not thread-safe.</summary>
/// <remarks>All lines must have the same number of cells.</remarks>
internal sealed class CsvFormatter
{
    /// <summary>
    /// The characters that start a formula in a spreadsheet. The last four are their full-width forms.
    /// </summary>
    private const string FormulaStarts = "=+-@\uff1d\uff0b\uff0d\uff20";

    private readonly StringBuilder _line = new();
    private readonly CsvWriter _csv;

    public CsvFormatter() => _csv = CsvWriter.Create(new StringWriter(_line));

    public static bool IsNumber(string text) => double.TryParse(
        text,
        NumberStyles.AllowLeadingSign | NumberStyles.AllowDecimalPoint | NumberStyles.AllowExponent,
        CultureInfo.InvariantCulture,
        out _);

    /// <summary>Adds a cell, in quotes only if it needs them.</summary>
    public void Add(string text) => _csv.WriteField(EscapeFormulas(text));

    /// <summary>Adds a cell in quotes.</summary>
    public void AddQuoted(string text) => _csv.WriteField(EscapeFormulas(text), CsvQuoting.Always);

    /// <returns>The cells that were added since the last call, without a line ending.</returns>
    public string TakeLine()
    {
        // A query may have no columns, and the library refuses a record without cells.
        if (_csv.FieldCount == 0)
        {
            return "";
        }

        // Take the text first: the end of a record puts a sole empty cell in quotes, so NULL would look like a text.
        _csv.Flush();
        var line = _line.ToString();
        _csv.EndRecord();
        _csv.Flush();
        _line.Clear();
        return line;
    }

    /// <summary>Formats a whole line with <see cref="Add"/>.</summary>
    public string FormatLine(IEnumerable<string> cells)
    {
        foreach (var cell in cells)
        {
            Add(cell);
        }

        return TakeLine();
    }

    /// <summary>Escapes a string so that no spreadsheet treats it as a formula. Numbers stay unchanged.</summary>
    /// <remarks>
    /// An apostrophe is put before a character that would start a formula. The same is done after semicolons and tabs:
    /// many locales and import settings split cells there, so a cell may begin inside the string.
    /// </remarks>
    private static string EscapeFormulas(string text)
    {
        if (IsNumber(text))
        {
            return text;
        }

        var escaped = new StringBuilder(text.Length + 8);
        var isCellStart = true;
        foreach (var character in text)
        {
            if (isCellStart && FormulaStarts.Contains(character))
            {
                escaped.Append('\'');
            }

            var isSeparator = character is ';' or '\t' or '\r' or '\n';
            var isLeadingFiller = isCellStart && (character == '"' || char.IsWhiteSpace(character));
            isCellStart = isSeparator || isLeadingFiller;
            escaped.Append(character);
        }

        return escaped.ToString();
    }
}
