using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>Gives a type to NULL and to incomplete ARRAY, MAP and STRUCT values, where the place that they go to has one.</summary>
/// <param name="convert">Converts a part that has a type of its own to the type of its place.</param>
/// <param name="isCast">Whether a STRUCT may have fields that the type lacks. They are dropped.</param>
internal sealed class TargetTyping(Func<Compiled, SqlType, Compiled> convert, bool isCast = false)
{
    /// <summary>For INSERT … VALUES: a part is cast, unless that would change it.</summary>
    public static TargetTyping OfValues { get; } = new((part, type) => part.As(type, isExact: true));

    /// <summary>For CAST: a part that fails is null, as in any constructor.</summary>
    public static TargetTyping OfCast { get; } = new((part, type) => part.As(type).OrNull(), isCast: true);

    /// <summary>For INSERT INTO … SELECT: only literals are cast, and other parts are at most widened.</summary>
    public static TargetTyping OfResults { get; } = new((part, type) => part.Source is Literal || Casts.Common(part.Type, type) == type
        ? part.As(type).OrNull()
        : throw new SqlException($"{ExpressionText.Of(part.Source!)} has the type {part.Type}, and the target needs {type}. CAST it."));

    /// <returns>An expression of the type; or the same expression, if its type does not depend on its place.</returns>
    public Expression Apply(Expression value, SqlType type) => IsIncomplete(value, type) ? Typed(value, type) : value;

    private static Expression FieldOf(StructOf fields, string name) =>
        fields.Fields.FirstOrDefault(field => field.Name == name).Value ?? new Literal(null);

    private bool IsIncomplete(Expression value, SqlType type) => (value, type) switch
    {
        (Literal { Value: null }, _) => true,
        (ArrayOf array, ArrayType of) => AreIncomplete(array.Items, of.Item),
        (MapOf map, MapType of) => AreIncomplete([.. map.Entries.Select(entry => entry.Key)], of.Key)
            || AreIncomplete([.. map.Entries.Select(entry => entry.Value)], of.Value),
        (StructOf fields, StructType of) =>
            (!isCast && !fields.Fields.Select(field => field.Name).ToHashSet().SetEquals(of.Fields.Select(field => field.Name)))
            || fields.Fields.Any(given => of.Fields.Any(field => field.Name == given.Name && IsIncomplete(given.Value, field.Type))),
        _ => false,
    };

    /// <summary>A NULL among other items takes their type.</summary>
    private bool AreIncomplete(IReadOnlyList<Expression> items, SqlType type) =>
        items.All(item => item is Literal { Value: null }) || items.Any(item => item is not Literal && IsIncomplete(item, type));

    private Computed Typed(Expression value, SqlType type)
    {
        StatementBudget.Step();
        var text = $"AS {type}";
        return (value, type) switch
        {
            (ArrayOf array, ArrayType of) => new(
                text,
                [.. array.Items.Select(item => Typed(item, of.Item))],
                items => new Compiled(type, row => items.Select(item => item.Evaluate(row)).ToList()).Counted()),
            (MapOf map, MapType of) => new(
                text,
                [.. map.Entries.Select(entry => Typed(entry.Key, of.Key)), .. map.Entries.Select(entry => Typed(entry.Value, of.Value))],
                parts => ExpressionCompiler.Map(of, [.. parts.Take(map.Entries.Count)], [.. parts.Skip(map.Entries.Count)]).Counted()),
            (StructOf fields, StructType of) => new(
                text,
                [.. FieldsOf(fields, of)],
                parts => new Compiled(type, row => parts.Select(part => part.Evaluate(row)).ToArray()).Counted()),
            _ => new(text, [value], parts => convert(parts[0] with { Source = value }, type)),
        };
    }

    /// <exception cref="SqlException">A field is given twice, or the type lacks it.</exception>
    private IEnumerable<Expression> FieldsOf(StructOf fields, StructType type)
    {
        ExpressionCompiler.CheckNames(fields);
        // Its value would be lost, and the field that was meant would be null.
        if (!isCast && fields.Fields.Select(field => field.Name).Except(type.Fields.Select(field => field.Name)).FirstOrDefault() is { } unknown)
        {
            throw new SqlException($"There is no field '{unknown}' in {type}.");
        }

        return type.Fields.Select(field => Typed(FieldOf(fields, field.Name), field.Type));
    }
}
