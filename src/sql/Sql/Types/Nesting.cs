namespace Milena.Sql.Types;

/// <summary>
/// Limits the nesting of types. Results describe types in JSON, which clients read up to 64 levels deep. The result
/// itself needs 7 of these levels.
/// </summary>
internal static class Nesting
{
    public const int MaxDepth = 57;

    /// <summary>The levels of JSON between the description of a STRUCT and those of its fields' types.</summary>
    public const int OfStruct = 3;

    private const int MaxComputedDepth = 400;
    private const int MaxComputedParts = 100_000;

    /// <summary>The levels of JSON within the description of a type.</summary>
    public static int GetDepth(SqlType type) => type switch
    {
        ArrayType array => 1 + GetDepth(array.Item),
        MapType map => 1 + Math.Max(GetDepth(map.Key), GetDepth(map.Value)),
        StructType fields => fields.Fields.Select(field => OfStruct + GetDepth(field.Type)).DefaultIfEmpty(1).Max(),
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
                $"`{name}` is nested {GetDepth(type)} levels deep, and a type may have {MaxDepth}. ARRAY, MAP and DECIMAL count as one, STRUCT as {OfStruct}.");
        }

        return type;
    }

    /// <summary>
    /// Limits a type that a query computes. Each query of a WITH can wrap or double the values of the one before, so
    /// the parser's limits do not bound it, and values are compared and written recursively.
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
