namespace Milena.Sql.Types;

/// <summary>
/// Limits the nesting depth of types. Responses describe types in JSON, and clients parse at most 64 levels of JSON.
/// The response itself uses 7 levels, which leaves 57 for a type.
/// </summary>
internal static class Nesting
{
    public const int MaxDepth = 57;

    /// <summary>The number of JSON levels that each STRUCT adds to a type's description.</summary>
    public const int LevelsPerStruct = 3;

    private const int MaxComputedDepth = 400;
    private const int MaxComputedParts = 100_000;

    /// <summary>The nesting depth of a type's JSON description.</summary>
    public static int GetDepth(SqlType type) => type switch
    {
        ArrayType array => 1 + GetDepth(array.Item),
        MapType map => 1 + Math.Max(GetDepth(map.Key), GetDepth(map.Value)),
        StructType fields =>
            fields.Fields.Select(field => LevelsPerStruct + GetDepth(field.Type)).DefaultIfEmpty(1).Max(),
        DecimalType => 1,
        _ => 0,
    };

    /// <param name="name">The name of the column or type.</param>
    /// <exception cref="SqlException">The type is nested too deeply.</exception>
    public static SqlType CheckDepth(string name, SqlType type)
    {
        if (GetDepth(type) > MaxDepth)
        {
            throw new SqlException(
                $"`{name}` is nested {GetDepth(type)} levels deep, and a type may have {MaxDepth}. ARRAY, MAP and DECIMAL count as one, STRUCT as {LevelsPerStruct}.");
        }

        return type;
    }

    /// <summary>
    /// Limits the depth and size of a type that a query computes, because values are compared and written recursively.
    /// The parser's limits are not enough: each query of a WITH clause can nest or duplicate the previous one's values.
    /// </summary>
    /// <exception cref="SqlException">The type is too deep or too large.</exception>
    public static SqlType CheckComputedType(SqlType type)
    {
        var partCount = 0;
        if (!IsWithinLimits(type, MaxComputedDepth))
        {
            throw SqlError.Of(
                SqlError.StatementTooComplex,
                $"a computed value may have {MaxComputedDepth} levels of arrays and rows, and {MaxComputedParts} fields");
        }

        return type;

        bool IsWithinLimits(SqlType part, int remainingDepth)
        {
            partCount++;
            if (remainingDepth < 0 || partCount > MaxComputedParts)
            {
                return false;
            }

            return part switch
            {
                ArrayType array => IsWithinLimits(array.Item, remainingDepth - 1),
                MapType map =>
                    IsWithinLimits(map.Key, remainingDepth - 1) && IsWithinLimits(map.Value, remainingDepth - 1),
                StructType row => row.Fields.All(field => IsWithinLimits(field.Type, remainingDepth - 1)),
                _ => true,
            };
        }
    }
}
