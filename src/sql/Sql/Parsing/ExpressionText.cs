using System.Globalization;
using Milena.Sql.Analysis;

namespace Milena.Sql.Parsing;

/// <summary>Formats expressions as SQL. Two expressions with the same text are equivalent.</summary>
internal static class ExpressionText
{
    public static string Of(Expression? expression)
    {
        StatementBudget.Step();
        return FormatExpression(expression);
    }

    private static string FormatExpression(Expression? expression) => expression switch
    {
        null => "",
        Literal { Value: string text } => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'",
        Literal { Value: null } => "NULL",
        Literal literal => FormatLiteral(literal.Value),
        ColumnReference reference => reference.ToString(),
        // Both spellings have one text, because stored views share the state of aggregates whose texts are equal.
        Unary { Operator: "IS NOT NULL", Operand: ColumnReference column } => Of(new Unary("NOT", new IsNull(column))),
        Unary unary => $"({unary.Operator} {Of(unary.Operand)})",
        Binary binary => $"({Of(binary.Left)} {binary.Operator} {Of(binary.Right)})",
        Between between => $"({Of(between.Value)} BETWEEN {Of(between.Low)} AND {Of(between.High)})",
        In @in => $"({Of(@in.Value)} IN ({FormatList(@in.Values)}))",
        Like like => $"({Of(like.Value)} LIKE {Of(like.Pattern)} {like.Escape})",
        IsNull isNull => $"({Of(isNull.Value)} IS NULL)",
        Case @case =>
            $"(CASE {Of(@case.Value)} {string.Join(" ", @case.Cases.Select(entry => $"WHEN {Of(entry.When)} THEN {Of(entry.Then)}"))} ELSE "
                + $"{Of(@case.Else)} END)",
        Cast { Modifier: { } size } cast => $"CAST({Of(cast.Value)} AS {cast.Type}({size}))",
        Cast cast => $"CAST({Of(cast.Value)} AS {cast.Type})",
        Call { IsDistinct: true } call =>
            $"{call.Name}(DISTINCT {FormatList(call.Arguments)}){FormatCallClauses(call)}",
        Call call => $"{call.Name}({FormatList(call.Arguments)}){FormatCallClauses(call)}",
        Parameter parameter => $"${parameter.Number}",
        Quantified any => $"({Of(any.Value)} {any.Operator} {(any.IsAll ? "ALL" : "ANY")} ({Of(any.Array)}))",
        Slice slice => $"{Of(slice.Value)}[{Of(slice.From)}:{Of(slice.To)}]",
        RowOf row => $"ROW({FormatList(row.Items)})",
        SubQuery query => $"({Of(query.Value)} {query.Kind} ({query.Text}))",
        Computed computed => $"{computed.Text}({FormatList(computed.Arguments)})",
        Star => "*",
        Lambda lambda => $"({string.Join(", ", lambda.Parameters)}) => {Of(lambda.Body)}",
        Subscript subscript => $"{Of(subscript.Value)}[{Of(subscript.Index)}]",
        Field field => $"{Of(field.Value)}->{field.Name}",
        ArrayOf array => $"ARRAY[{FormatList(array.Items)}]",
        MapOf map => $"MAP({string.Join(", ", map.Entries.Select(entry => $"{Of(entry.Key)}:={Of(entry.Value)}"))})",
        StructOf fields =>
            $"STRUCT({string.Join(", ", fields.Fields.Select(field => $"{field.Name}:={Of(field.Value)}"))})",
        DefaultValue => "DEFAULT",
    };

    /// <summary>Formats a literal so that equal numbers of different types get different texts.</summary>
    private static string FormatLiteral(object value)
    {
        var text = Convert.ToString(value, CultureInfo.InvariantCulture)!;
        return value switch
        {
            bool => text.ToUpperInvariant(),
            long and >= int.MinValue and <= int.MaxValue => $"CAST({text} AS BIGINT)",
            decimal { Scale: 0 } or WideDecimal { Scale: 0 } => text + ".",
            double when !text.Contains('E', StringComparison.Ordinal) => text + "E0",
            _ => text,
        };
    }

    private static string FormatCallClauses(Call call)
    {
        var clauses = "";
        if (call.OrderBy.Count > 0)
        {
            var withinGroup = call.IsWithinGroup ? "WITHIN GROUP " : "";
            clauses += $" {withinGroup}(ORDER BY {FormatOrderings(call.OrderBy)})";
        }

        if (call.Filter is not null)
        {
            clauses += $" FILTER (WHERE {Of(call.Filter)})";
        }

        if (call.Over is { } over)
        {
            clauses += $" OVER (PARTITION BY {FormatList(over.PartitionBy)} ORDER BY {FormatOrderings(over.OrderBy)} {FormatFrame(over.Frame)})";
        }

        return clauses;
    }

    private static string FormatFrame(Frame? frame)
    {
        if (frame is null)
        {
            return "";
        }

        var (unit, start, end) = frame;
        return $"{unit} BETWEEN {Of(start.Offset)} {start.Kind} AND {Of(end.Offset)} {end.Kind}";
    }

    private static string FormatOrderings(IEnumerable<Ordering> orderings) =>
        string.Join(", ", orderings.Select(FormatOrdering));

    private static string FormatOrdering(Ordering ordering)
    {
        var direction = ordering.IsDescending ? "DESC" : "ASC";
        var nulls = ordering.NullsFirst is true ? "FIRST" : "LAST";
        return $"{Of(ordering.Value)} {direction} {nulls}";
    }

    private static string FormatList(IEnumerable<Expression> expressions) => string.Join(", ", expressions.Select(Of));
}
