using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Milena.Sql.Dialects;

namespace Milena.Sql.Postgres.Types;

/// <summary>Converts a jsonb to a string whose ordinal order is PostgreSQL's order of jsonb values.</summary>
/// <remarks>
/// Values are ordered by <see cref="Rank"/> first. Arrays and objects are then ordered by their sizes, and then by
/// their parts. No key is the beginning of another, so the keys of parts can simply follow each other. Views store
/// these keys.
/// </remarks>
internal static class JsonbOrder
{
    private const char EndOfString = '\u0001';
    private const char Escape = '\u0002';

    private enum Rank
    {
        /// <summary>PostgreSQL sorts an empty array before all other values, unless it is a part of one.</summary>
        EmptyOuterArray,
        Null,
        String,
        NegativeNumber,
        OtherNumber,
        False,
        True,
        Array,
        Object,
    }

    /// <returns>Null if the values of the type are their own keys.</returns>
    public static SortKeyConversion? FindConversion(SqlType type)
    {
        if (!JsonbEquality.HoldsJsonb(type))
        {
            return null;
        }

        var toKey = CallGuard.GuardConversion(type, value => ToKey(value, type), Growth.Parsing);
        return new SortKeyConversion(GetKeyType(type), toKey);
    }

    private static SqlType GetKeyType(SqlType type) => type switch
    {
        ArrayType array => new ArrayType(GetKeyType(array.Item)),
        StructType row => new StructType([.. row.Fields.Select(field => (field.Name, GetKeyType(field.Type)))]),
        _ => type == PgTypes.Jsonb ? SqlType.String : type,
    };

    private static object? ToKey(object? value, SqlType type) => (value, type) switch
    {
        (string text, _) when type == PgTypes.Jsonb => FormatKey(text),
        (IList items, ArrayType array) => items.Cast<object?>().Select(item => ToKey(item, array.Item)).ToList(),
        (object?[] fields, StructType row) =>
            fields.Zip(row.Fields, (part, field) => ToKey(part, field.Type)).ToArray(),
        _ => value,
    };

    /// <param name="text">Canonical, so that fields are in PostgreSQL's order, and numbers have no exponent.</param>
    private static string FormatKey(string text)
    {
        var key = new StringBuilder();
        if (text == "[]")
        {
            AppendRank(key, Rank.EmptyOuterArray);
        }
        else
        {
            AppendValue(key, PgJson.Parse(text));
        }

        return key.ToString();
    }

    private static void AppendValue(StringBuilder key, JsonElement value)
    {
        switch (value.ValueKind)
        {
            case JsonValueKind.String:
                AppendString(key, PgJson.GetText(value)!);
                break;
            case JsonValueKind.Number:
                AppendNumber(key, value.GetRawText());
                break;
            case JsonValueKind.False:
                AppendRank(key, Rank.False);
                break;
            case JsonValueKind.True:
                AppendRank(key, Rank.True);
                break;
            case JsonValueKind.Array:
                AppendArray(key, value);
                break;
            case JsonValueKind.Object:
                AppendObject(key, value);
                break;
            default:
                AppendRank(key, Rank.Null);
                break;
        }
    }

    private static void AppendArray(StringBuilder key, JsonElement array)
    {
        AppendRank(key, Rank.Array);
        key.Append(FormatCount(array.GetArrayLength()));
        foreach (var item in array.EnumerateArray())
        {
            AppendValue(key, item);
        }
    }

    private static void AppendObject(StringBuilder key, JsonElement value)
    {
        var fields = PgJson.GetFields(value);
        AppendRank(key, Rank.Object);
        key.Append(FormatCount(fields.Count));
        foreach (var field in fields)
        {
            AppendString(key, field.Name);
            AppendValue(key, field.Value);
        }
    }

    private static void AppendString(StringBuilder key, string text)
    {
        AppendRank(key, Rank.String);
        foreach (var character in text)
        {
            // The end must sort before every character.
            if (character <= Escape)
            {
                key.Append(Escape);
            }

            key.Append(character);
        }

        key.Append(EndOfString);
    }

    private static void AppendNumber(StringBuilder key, string number)
    {
        var parts = number.TrimStart('-').Split('.');
        var whole = parts[0];
        var fraction = parts is [_, var decimals] ? decimals.TrimEnd('0') : "";
        var magnitude = FormatCount(whole.Length) + whole + fraction;
        if (number.StartsWith('-'))
        {
            // Complemented digits, and an end that sorts after all digits, reverse the order.
            AppendRank(key, Rank.NegativeNumber);
            key.AppendJoin("", magnitude.Select(digit => '9' - digit)).Append('~');
        }
        else
        {
            AppendRank(key, Rank.OtherNumber);
            key.Append(magnitude).Append('!');
        }
    }

    private static void AppendRank(StringBuilder key, Rank rank) => key.Append((char)('A' + (int)rank));

    /// <summary>Puts the number of digits first, so that 9 sorts before 10.</summary>
    private static string FormatCount(int count)
    {
        var digits = count.ToString(CultureInfo.InvariantCulture);
        return string.Create(CultureInfo.InvariantCulture, $"{digits.Length}{digits}");
    }
}
