using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.RegularExpressions;

namespace Milena.Client.Sql;

/// <summary>
/// SQL that is sent to the server. Write it as an interpolated string: each expression in braces is inserted as an
/// escaped value, which prevents SQL injection.
/// <code>sql.QueryAsync($"SELECT * FROM widgets WHERE colour = {colour}")</code>
/// </summary>
/// <remarks>
/// Braces can hold strings, numbers, booleans, dates and times, bytes, null, and lists for <c>IN ({ids})</c>. Inside
/// quotes, <c>'{topic}'</c>, a value becomes part of the string. Inside backticks, <c>`{stream}`</c>, it becomes part
/// of the name, which is case-sensitive. Another <see cref="SqlStatement"/> is inserted as SQL. A string that was built
/// earlier is sent unchanged.
/// </remarks>
[InterpolatedStringHandler]
public sealed partial class SqlStatement
{
    private readonly StringBuilder _text;
    private readonly SqlScanner _scanner = new();

    /// <summary>The text without the values, each of which is a question mark here.</summary>
    private readonly StringBuilder _template = new();

    /// <summary>The length of <see cref="_template"/> at the last value.</summary>
    private int _endOfLastValue;

    /// <summary>Called by the compiler.</summary>
    public SqlStatement(int literalLength, int formattedCount) =>
        _text = new StringBuilder(literalLength + (formattedCount * 16));

    /// <summary>Uses a string as SQL, unchanged.</summary>
    public static implicit operator SqlStatement(string sql)
    {
        ArgumentNullException.ThrowIfNull(sql);
        var statement = new SqlStatement(sql.Length, 0);
        statement.AppendLiteral(sql);
        return statement;
    }

    /// <summary>Called by the compiler.</summary>
    public void AppendLiteral(string sql)
    {
        _template.Append(sql);
        AppendAndScan(sql);
    }

    /// <summary>Called by the compiler.</summary>
    /// <exception cref="ArgumentException">SQL cannot express the value, or not in this place.</exception>
    public void AppendFormatted<T>(T value)
    {
        AddToTemplate(value as SqlStatement);
        if (_scanner.Region == SqlRegion.Code)
        {
            var sql = value is SqlStatement statement ? statement._text.ToString() : FormatLiteral(value);
            // Insert a space if needed: two minus signs would start a comment, and two adjacent strings would merge
            // into one.
            var needsSpace = sql is ['-' or '\'', ..] && _scanner.LastSignificantChar == sql[0];
            AppendAndScan(needsSpace ? $" {sql}" : sql);
            return;
        }

        var quote = _scanner.Region switch
        {
            SqlRegion.Text => "'",
            SqlRegion.Name => "`",
            SqlRegion.DoubleQuotedName => "\"",
            _ => throw new ArgumentException("A value stands within a comment."),
        };
        var text = FormatUnquoted(value)
            ?? throw new ArgumentException($"A value within quotes is null or a list: {_text}…");
        AppendAndScan(text.Replace(quote, quote + quote, StringComparison.Ordinal));
    }

    /// <summary>The text that is sent. It ends with a semicolon.</summary>
    public override string ToString()
    {
        if (_scanner.LastSignificantChar == ';')
        {
            return _text.ToString();
        }

        // Without a line break, the semicolon would be part of a trailing comment.
        var lineBreak = _scanner.Region == SqlRegion.LineComment ? "\n" : "";
        return $"{_text}{lineBreak};";
    }

    /// <summary>
    /// Values are escaped by the rules that both dialects share. Where only PostgreSQL's has a quote or comment, a
    /// value could end it, and continue as SQL.
    /// </summary>
    /// <exception cref="ArgumentException">Such a quote or comment begins before a value.</exception>
    internal void CheckValuesAreSafeInPostgres()
    {
        if (SyntaxThatDiffers().IsMatch(_template.ToString(0, _endOfLastValue)))
        {
            throw new ArgumentException(
                "In PostgreSQL's dialect, no value in braces may follow $$, E'…', a backtick or a nested comment. "
                    + "Use plain quotes.");
        }
    }

    /// <param name="nested">Null for a value.</param>
    private void AddToTemplate(SqlStatement? nested)
    {
        if (nested is null)
        {
            _endOfLastValue = _template.Append('?').Length;
            return;
        }

        if (nested._endOfLastValue > 0)
        {
            _endOfLastValue = _template.Length + nested._endOfLastValue;
        }

        _template.Append(nested._template);
    }

    private void AppendAndScan(string sql)
    {
        _text.Append(sql);
        foreach (var character in sql)
        {
            _scanner.Read(character);
        }
    }

    /// <summary>Matches a dollar quote, the start of an escape string, a backtick or a nested comment.</summary>
    [GeneratedRegex(@"\$\w*\$|(?<![\w'])[eE]['?]|`|/\*(?:(?!\*/).)*/\*", RegexOptions.Singleline)]
    private static partial Regex SyntaxThatDiffers();

    private static string FormatLiteral(object? value) => value switch
    {
        null => "NULL",
        true => "TRUE",
        false => "FALSE",
        double or float => FormatDoubleLiteral(value),
        decimal or sbyte or byte or short or ushort or int or uint or long or ulong or BigInteger =>
            FormatUnquoted(value)!,
        byte[] bytes => $"TO_BYTES('{Convert.ToBase64String(bytes)}', 'base64')",
        IEnumerable list and not string => FormatListLiteral(list),
        _ => $"'{FormatUnquoted(value)!.Replace("'", "''", StringComparison.Ordinal)}'",
    };

    /// <summary>SQL reads a number with an exponent as a DOUBLE, and one without as a DECIMAL.</summary>
    private static string FormatDoubleLiteral(object number)
    {
        var text = FormatUnquoted(number)!;
        return text.Contains('E', StringComparison.Ordinal) ? text : $"{text}E0";
    }

    private static string FormatListLiteral(IEnumerable list)
    {
        var text = string.Join(", ", list.Cast<object?>().Select(FormatLiteral));
        if (text.Length == 0)
        {
            throw new ArgumentException("The list is empty, which SQL cannot express.");
        }

        return text;
    }

    /// <returns>Null for null and for lists.</returns>
    /// <exception cref="ArgumentException">SQL has no such value.</exception>
    private static string? FormatUnquoted(object? value) => value switch
    {
        null => null,
        string text => text,
        IEnumerable => null,
        double number when !double.IsFinite(number) =>
            throw new ArgumentException(
                $"SQL cannot express the number {number.ToString(CultureInfo.InvariantCulture)}."),
        float number when !float.IsFinite(number) =>
            throw new ArgumentException(
                $"SQL cannot express the number {number.ToString(CultureInfo.InvariantCulture)}."),
        DateTimeOffset time => SqlValues.FormatTime(time),
        DateTime time => SqlValues.FormatDateTime(time),
        TimeOnly time => SqlValues.FormatTimeOfDay(time),
        DateOnly date => date.ToString("O", CultureInfo.InvariantCulture),
        char or Guid or Enum or bool or Uri => value.ToString(),
        IFormattable number
            when number is double or float or decimal or sbyte or byte or short or ushort or int or uint or long
                or ulong or BigInteger =>
            number.ToString(null, CultureInfo.InvariantCulture),
        _ => throw new ArgumentException($"A value of type {value.GetType()} cannot be put into SQL."),
    };
}
