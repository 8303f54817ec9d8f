using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Sql.Postgres.Parsing;

namespace Milena.Sql.Postgres.Functions;

/// <summary>PostgreSQL's system functions that validate or parse text input.</summary>
internal static partial class PgInputFunctions
{
    private static readonly string[] SizeUnits = ["bytes", "kb", "mb", "gb", "tb", "pb"];

    public static void AddTo(PgFunctions functions)
    {
        functions.Define("pg_input_is_valid(text, text) bool", (call, values) => FindInputError(call, values) is null);
        functions.Define(
            "pg_input_error_info(text, text) message:text detail:text hint:text sql_error_code:text", (call, values) =>
                FindInputError(call, values) is { } error
                    ? new object?[] { error.Message, null, null, error.State }
                    : new object?[4]);
        functions.Add("pg_size_bytes(text) int8", (string text) => ParseSizeInBytes(text));
        functions.Add("pg_options_to_table(text[]) setof option_name:text option_value:text", (List<object?> options) =>
            options.OfType<string>().Select(option => option.Split('=', 2))
                .Select(object? (parts) => new object?[] { parts[0], parts.ElementAtOrDefault(1) }));
        functions.Define("pg_collation_for(any) text", (call, _) => GetCollationName(call.Types[0]), takesNull: true);
    }

    private static string GetCollationName(SqlType type)
    {
        if (!PgTypes.IsText(PgTypes.ItemOf(type) ?? type))
        {
            throw SqlError.Of(SqlError.DatatypeMismatch, $"the type {PgTypes.Display(type)} has no collation");
        }

        return "\"default\"";
    }

    private static SqlException? FindInputError(PgCall call, object?[] values)
    {
        var text = (string)values[0]!;
        var (type, length) = PgParser.ParseType((string)values[1]!);
        try
        {
            PgText.ParseConstant(text, type, call.Context);
            if (PgTypes.IsText(type) && text.TrimEnd(' ').EnumerateRunes().Count() > length)
            {
                return SqlError.Of("22001", $"the text has more than {length} characters");
            }

            return null;
        }
        catch (SqlException e) when (e.State is ['2', '2', ..] or ['4', '2', ..] or SqlError.InvalidSchemaName)
        {
            // SQLSTATE class 22 is invalid data, and class 42 a syntax error or an unknown name.
            return e;
        }
        catch (Exception e) when (PgErrors.IsValueError(e))
        {
            return PgErrors.Translate(e);
        }
    }

    private static long ParseSizeInBytes(string text)
    {
        var parts = Size().Match(text);
        var unit = parts.Groups[2].Value.ToLowerInvariant();
        var power = unit is "" or "b" ? 0 : Array.IndexOf(SizeUnits, unit);
        if (!parts.Success
            || power < 0
            || !decimal.TryParse(
                parts.Groups[1].ValueSpan, NumberStyles.Float, CultureInfo.InvariantCulture, out var size))
        {
            throw SqlError.Of(
                SqlError.InvalidParameterValue,
                $"\"{text}\" is no size; write a number with bytes, kB, MB, GB, TB or PB");
        }

        return (long)Math.Round(size * (1L << (10 * power)), MidpointRounding.AwayFromZero);
    }

    /// <summary>Matches a number (group 1) and an optional unit (group 2), as in <c>1.5 GB</c>.</summary>
    [GeneratedRegex(@"^\s*([+-]?[0-9.]{1,40}(?:[eE][+-]?[0-9]{1,3})?)\s*([A-Za-z]{0,5})\s*$")]
    private static partial Regex Size();
}
