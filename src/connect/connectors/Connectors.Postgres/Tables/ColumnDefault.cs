using System.Text.RegularExpressions;

namespace Milena.Connectors.Postgres;

/// <summary>
/// Reads column defaults that are constants. Other defaults are not evaluated, because they may call user-defined
/// functions.
/// </summary>
internal static partial class ColumnDefault
{
    private static readonly string[] ExactNumberTypes = ["smallint", "integer", "bigint", "numeric"];
    private static readonly string[] TextTypes = ["text", "character varying", "bpchar"];

    /// <param name="expression">As the server writes it: <c>5</c>, <c>true</c>, <c>'new'::text</c>.</param>
    /// <param name="type">The column's type, as the server writes it.</param>
    /// <param name="length">The length to which values are padded with blanks; negative for none.</param>
    /// <returns>The value as it appears in a row; null if the default is not a constant of that type.</returns>
    public static string? Read(string expression, string type, int length)
    {
        var constant = Constant().Match(expression);
        if (!constant.Success)
        {
            return null;
        }

        if (constant.Groups["type"] is not { Success: true, Value: var constantType })
        {
            return expression switch { "true" => "t", "false" => "f", _ => expression };
        }

        if (!IsCompatible(constantType, type))
        {
            return null;
        }

        var value = constant.Groups["text"].Value.Replace("''", "'", StringComparison.Ordinal);
        return type == "bpchar" && length > 0 ? value.PadRight(length) : value;
    }

    private static bool IsCompatible(string constantType, string columnType)
    {
        if (ExactNumberTypes.Contains(constantType))
        {
            return ExactNumberTypes.Contains(columnType) || columnType is "real" or "double precision";
        }

        return TextTypes.Contains(constantType) ? TextTypes.Contains(columnType) : constantType == columnType;
    }

    [GeneratedRegex(@"^(?:true|false|-?\d+(?:\.\d+)?|'(?<text>(?:[^']|'')*)'::(?<type>[^':]+))$")]
    private static partial Regex Constant();
}
