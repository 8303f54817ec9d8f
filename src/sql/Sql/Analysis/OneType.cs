using System.Globalization;
using Milena.Sql.Parsing;

namespace Milena.Sql.Analysis;

/// <summary>Converts a list of values to a common type: the items of an ARRAY, the keys or values of a MAP, or the operands of IN.</summary>
/// <remarks>A string literal may be converted to a number, a Boolean, a date or a time. A string column may not.</remarks>
internal sealed class OneType(Func<Expression, Compiled> compile)
{
    /// <summary>A value is needed for its type and for its conversion. Compiling it twice would double the work with each nested array.</summary>
    private readonly Dictionary<Expression, Compiled> _compiled = new(ReferenceEqualityComparer.Instance);

    /// <returns>A null type where all values are NULL.</returns>
    /// <exception cref="SqlException">The values have no common type.</exception>
    public (SqlType? Type, List<Compiled> Values) Of(IReadOnlyList<Expression> values)
    {
        var type = Join(null, values);
        return (type, [.. values.Select(value => type is null ? Compile(value) : Convert(value, type).OrNull())]);
    }

    private static SqlException Wrong(string text, SqlType type) =>
        new($"The text \"{text}\" cannot be read as {(type is DecimalType ? "DECIMAL" : type)}.");

    private static decimal? NumberIn(string text) =>
        decimal.TryParse(text.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static SqlType TypeOf(decimal number) => number.Scale > 0 || Math.Abs(number) > long.MaxValue
        ? new DecimalType(Math.Max(28, (int)number.Scale), number.Scale)
        : Math.Abs(number) > int.MaxValue ? SqlType.Bigint : SqlType.Integer;

    private Compiled Compile(Expression value) => _compiled.TryGetValue(value, out var known) ? known : _compiled[value] = compile(value);

    private SqlType? Join(SqlType? type, IEnumerable<Expression> values) => values.Aggregate(type, Join);

    private SqlType? Join(SqlType? type, Expression value)
    {
        switch (value, type)
        {
            case (Literal { Value: string text }, { IsNumber: true }):
                return Casts.Common(type, TypeOf(NumberIn(text) ?? throw Wrong(text, type)));
            case (Literal { Value: string text }, _) when type == SqlType.Boolean:
                if (!Casts.IsBoolean(text.Trim()))
                {
                    throw Wrong(text, type);
                }

                return type;
            case (Literal { Value: string }, _) when type == SqlType.Date || type == SqlType.Time || type == SqlType.Timestamp:
            case (Literal, _) when type == SqlType.String:
                return type;
            case (ArrayOf items, ArrayType array):
                return new ArrayType(Join(array.Item, items.Items)!);
            case (MapOf entries, MapType map):
                return new MapType(
                    Join(map.Key, entries.Entries.Select(entry => entry.Key))!, Join(map.Value, entries.Entries.Select(entry => entry.Value))!);
            case (StructOf fields, StructType known):
                var joined = known.Fields.Select(field =>
                    (field.Name, Join(field.Type, fields.Fields.Where(entry => entry.Name == field.Name).Select(entry => entry.Value))!)).ToList();
                return new StructType(
                    [.. joined, .. ((StructType)Compile(value).Type!).Fields.Where(field => !joined.Exists(entry => entry.Name == field.Name))]);
        }

        var own = Compile(value).Type;
        return Casts.Common(type, own)
            ?? (type is null && own is null
                ? null
                : throw new SqlException(
                    $"{ExpressionText.Of(value)} has the type {own}, which cannot be compared with {type}. CAST one side to the type of the other."));
    }

    private Compiled Convert(Expression value, SqlType type)
    {
        if (value is Literal { Value: string text } && type.IsNumber)
        {
            var number = NumberIn(text)!.Value;
            return new Compiled(TypeOf(number) is DecimalType digits ? digits : new DecimalType(28, 0), _ => number).As(type);
        }

        return Compile(value).As(type);
    }
}
