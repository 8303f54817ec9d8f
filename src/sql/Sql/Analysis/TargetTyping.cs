using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>
/// Infers the type of an incomplete value from its target column or cast. Incomplete values are NULL, and ARRAY, MAP or
/// STRUCT constructors whose type cannot be determined from their elements alone.
/// </summary>
/// <param name="convert">Converts an element that already has a type to its target type.</param>
/// <param name="isCast">Whether a STRUCT may have fields that the type lacks. They are dropped.</param>
internal sealed class TargetTyping(Func<Compiled, SqlType, Compiled> convert, bool isCast = false)
{
    /// <summary>
    /// For INSERT … VALUES: elements are cast, and a number that the target type cannot hold is an error.
    /// </summary>
    public static TargetTyping OfValues { get; } = new((part, type) => part.As(type, isExact: true));

    /// <summary>For CAST: an element whose conversion fails becomes null, as in any constructor.</summary>
    public static TargetTyping OfCast { get; } = new((part, type) => part.As(type).OrNull(), isCast: true);

    /// <summary>For INSERT INTO … SELECT: literals are cast, while other elements may only be widened.</summary>
    public static TargetTyping OfResults { get; } = new(CastLiteralOrWiden);

    /// <returns>An expression of the target type if the value is incomplete; otherwise the value unchanged.</returns>
    public Expression Apply(Expression value, SqlType type) =>
        IsIncomplete(value, type) ? AssignType(value, type) : value;

    private static Compiled CastLiteralOrWiden(Compiled part, SqlType type)
    {
        if (part.Source is not Literal && Casts.Common(part.Type, type) != type)
        {
            throw new SqlException(
                $"{ExpressionText.Of(part.Source!)} has the type {part.Type}, and the target needs {type}. CAST it.");
        }

        return part.As(type).OrNull();
    }

    private static Expression GetFieldOrNull(StructOf fields, string name) =>
        fields.Fields.FirstOrDefault(field => field.Name == name).Value ?? new Literal(null);

    private bool IsIncomplete(Expression value, SqlType type) => (value, type) switch
    {
        (Literal { Value: null }, _) => true,
        (ArrayOf array, ArrayType arrayType) => AreIncomplete(array.Items, arrayType.Item),
        (MapOf map, MapType mapType) => AreIncomplete([.. map.Entries.Select(entry => entry.Key)], mapType.Key)
            || AreIncomplete([.. map.Entries.Select(entry => entry.Value)], mapType.Value),
        (StructOf fields, StructType structType) => IsStructIncomplete(fields, structType),
        _ => false,
    };

    private bool IsStructIncomplete(StructOf value, StructType type)
    {
        var givenNames = value.Fields.Select(field => field.Name);
        if (!isCast && !givenNames.ToHashSet().SetEquals(type.Fields.Select(field => field.Name)))
        {
            return true;
        }

        foreach (var given in value.Fields)
        {
            if (type.Fields.Any(field => field.Name == given.Name && IsIncomplete(given.Value, field.Type)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether a list of elements needs the target type. A NULL next to typed elements does not, because it takes their
    /// type.
    /// </summary>
    private bool AreIncomplete(IReadOnlyList<Expression> items, SqlType type) =>
        items.All(item => item is Literal { Value: null })
        || items.Any(item => item is not Literal && IsIncomplete(item, type));

    private Computed AssignType(Expression value, SqlType type)
    {
        StatementBudget.Step();
        var text = $"AS {type}";
        switch (value, type)
        {
            case (ArrayOf array, ArrayType arrayType):
                var items = array.Items.Select(item => AssignType(item, arrayType.Item));
                return new Computed(text, [.. items], parts => CompileArray(arrayType, parts));
            case (MapOf map, MapType mapType):
                var keys = map.Entries.Select(entry => AssignType(entry.Key, mapType.Key));
                var values = map.Entries.Select(entry => AssignType(entry.Value, mapType.Value));
                return new Computed(text, [.. keys, .. values], parts => CompileMap(mapType, parts, map.Entries.Count));
            case (StructOf fields, StructType structType):
                return new Computed(
                    text, [.. AssignFieldTypes(fields, structType)], parts => CompileStruct(structType, parts));
            default:
                return new Computed(text, [value], parts => convert(parts[0] with { Source = value }, type));
        }
    }

    private static Compiled CompileArray(ArrayType type, IReadOnlyList<Compiled> items) =>
        new Compiled(type, row => items.Select(item => item.Evaluate(row)).ToList()).WithMemoryReservation();

    /// <param name="parts">All keys, followed by all values.</param>
    private static Compiled CompileMap(MapType type, IReadOnlyList<Compiled> parts, int entryCount) =>
        ExpressionCompiler.CreateMapConstructor(type, [.. parts.Take(entryCount)], [.. parts.Skip(entryCount)])
            .WithMemoryReservation();

    private static Compiled CompileStruct(StructType type, IReadOnlyList<Compiled> fields) =>
        new Compiled(type, row => fields.Select(field => field.Evaluate(row)).ToArray()).WithMemoryReservation();

    /// <exception cref="SqlException">A field is given twice, or the type lacks it.</exception>
    private IEnumerable<Expression> AssignFieldTypes(StructOf fields, StructType type)
    {
        ExpressionCompiler.CheckUniqueFieldNames(fields);
        // Reject unknown fields. Otherwise a misspelled field's value would be dropped silently, leaving the intended
        // field null.
        var unknownNames = fields.Fields.Select(field => field.Name).Except(type.Fields.Select(field => field.Name));
        if (!isCast && unknownNames.FirstOrDefault() is { } unknown)
        {
            throw new SqlException($"There is no field '{unknown}' in {type}.");
        }

        return type.Fields.Select(field => AssignType(GetFieldOrNull(fields, field.Name), field.Type));
    }
}
