using Milena.Sql.Analysis;

namespace Milena.Sql.Parsing;

/// <summary>Replaces parts of an expression.</summary>
internal static class ExpressionRewriter
{
    /// <summary>Replaces parts of all expressions of a persistent query.</summary>
    public static Query Replace(this Query query, Func<Expression, Expression?> replace) => query with
    {
        Items = [.. query.Items.Select(item => item with { Value = item.Value?.Replace(replace) })],
        Joins = [.. query.Joins.Select(join => join with { On = join.On.Replace(replace) })],
        Where = query.Where?.Replace(replace),
        GroupBy = [.. query.GroupBy.Select(group => group.Replace(replace))],
        PartitionBy = [.. query.PartitionBy.Select(key => key.Replace(replace))],
        Having = query.Having?.Replace(replace),
    };

    /// <param name="replace">Returns the replacement for an expression, or null to continue with its parts.</param>
    public static Expression Replace(this Expression expression, Func<Expression, Expression?> replace)
    {
        StatementBudget.Step();
        if (replace(expression) is { } replacement)
        {
            return replacement;
        }

        return expression switch
        {
            Unary unary => unary with { Operand = Rewrite(unary.Operand) },
            Binary binary => binary with { Left = Rewrite(binary.Left), Right = Rewrite(binary.Right) },
            Between between => new Between(Rewrite(between.Value), Rewrite(between.Low), Rewrite(between.High)),
            In @in => new In(Rewrite(@in.Value), [.. @in.Values.Select(Rewrite)]),
            Like like => like with { Value = Rewrite(like.Value), Pattern = Rewrite(like.Pattern) },
            IsNull isNull => new IsNull(Rewrite(isNull.Value)),
            Case @case => new Case(
                RewriteOptional(@case.Value),
                [.. @case.Cases.Select(entry => (Rewrite(entry.When), Rewrite(entry.Then)))],
                RewriteOptional(@case.Else)),
            Cast cast => cast with { Value = Rewrite(cast.Value) },
            Call call => call with
            {
                Arguments = [.. call.Arguments.Select(Rewrite)],
                OrderBy = RewriteOrderings(call.OrderBy),
                Filter = RewriteOptional(call.Filter),
                Over = RewriteOver(call.Over),
            },
            Quantified quantified =>
                quantified with { Value = Rewrite(quantified.Value), Array = Rewrite(quantified.Array) },
            Slice slice => new Slice(Rewrite(slice.Value), RewriteOptional(slice.From), RewriteOptional(slice.To)),
            RowOf row => new RowOf([.. row.Items.Select(Rewrite)]),
            SubQuery query => query with { Value = RewriteOptional(query.Value) },
            Computed computed => computed with { Arguments = [.. computed.Arguments.Select(Rewrite)] },
            Lambda lambda => lambda with { Body = Rewrite(lambda.Body) },
            Subscript subscript => new Subscript(Rewrite(subscript.Value), Rewrite(subscript.Index)),
            Field field => field with { Value = Rewrite(field.Value) },
            ArrayOf array => new ArrayOf([.. array.Items.Select(Rewrite)]),
            MapOf map => new MapOf([.. map.Entries.Select(entry => (Rewrite(entry.Key), Rewrite(entry.Value)))]),
            StructOf fields => new StructOf([.. fields.Fields.Select(field => (field.Name, Rewrite(field.Value)))]),
            Literal or ColumnReference or Parameter or Star or DefaultValue => expression,
        };

        Expression Rewrite(Expression part) => part.Replace(replace);

        Expression? RewriteOptional(Expression? part) => part?.Replace(replace);

        IReadOnlyList<Ordering> RewriteOrderings(IReadOnlyList<Ordering> orderings) =>
            [.. orderings.Select(ordering => ordering with { Value = Rewrite(ordering.Value) })];

        FrameBound RewriteBound(FrameBound bound) => bound with { Offset = RewriteOptional(bound.Offset) };

        Frame? RewriteFrame(Frame? frame) =>
            frame is null ? null : frame with { Start = RewriteBound(frame.Start), End = RewriteBound(frame.End) };

        Over? RewriteOver(Over? over)
        {
            if (over is null)
            {
                return null;
            }

            return new Over(
                [.. over.PartitionBy.Select(Rewrite)], RewriteOrderings(over.OrderBy), RewriteFrame(over.Frame));
        }
    }
}
