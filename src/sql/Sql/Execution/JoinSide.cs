using Milena.Sql.Analysis;
using Milena.Sql.Functions;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>One side of a join: its rows and its join expression.</summary>
/// <param name="name">The name prefix of this side's topics and stores.</param>
internal sealed class JoinSide(Input input, Expression expression, string name, FunctionCatalog functions)
{
    /// <summary>Part of the name of each topic through which a join repartitions a table.</summary>
    public const string TableTopic = "SourceKeyed-SelectKey";

    public Input Input => input;

    public Expression Expression => expression;

    /// <summary>The compiled join expression: this side's operand of the ON condition.</summary>
    public Compiled On { get; } = new ExpressionCompiler(input.Scope, functions).Compile(expression);

    /// <summary>Whether the join expression is already the key of the rows.</summary>
    public bool IsKey { get; } =
        input.SameAsKey.Any(key => ExpressionText.Of(key) == ExpressionText.Of(input.QualifyColumns(expression)));

    /// <summary>The expressions that have the value of the result's key.</summary>
    public IReadOnlyList<Expression> SameAsKey => IsKey ? input.SameAsKey : [input.QualifyColumns(expression)];

    /// <summary>
    /// Builds a stream that is keyed by the join expression and co-partitioned with the other side. Records with a null
    /// key cannot match, and are dropped. Each drop is reported, except for a null non-key column in an inner join,
    /// where SQL expects the row to be omitted.
    /// </summary>
    /// <param name="topic">The name of the repartition topic, if one is needed.</param>
    /// <param name="isOuter">Whether the join emits results for unmatched rows of this side.</param>
    /// <param name="read">As in <see cref="Input.Stream"/>.</param>
    public KStream<SqlKey, object?[]> BuildStream(
        StreamsBuilder builder, JoinPartitioning partitioning, string topic, bool isOuter, IReadOnlySet<string>? read)
    {
        var rows = input.Stream(builder, read);
        if (IsKey)
        {
            var keyed = rows.Filter((key, row) => CheckKeyNotNull(key, row, isNullReported: row is not null));
            if (partitioning.IsSatisfiedBy(this))
            {
                return keyed;
            }

            return keyed.Repartition(keys: partitioning.Keys, values: input.Rows, name: topic);
        }

        Compiled[] on = [On];
        return rows.Filter((_, row) => row is not null)
            .SelectKey((_, row) => Planner.EvaluateKey(on, row)!)
            .Filter((key, row) => CheckKeyNotNull(key, row, isOuter))
            .Repartition(keys: partitioning.Keys, values: input.Rows, name: topic);
    }

    /// <summary>Builds a table that is co-partitioned with the other side.</summary>
    public KTable<SqlKey, object?[]> BuildTable(StreamsBuilder builder, JoinPartitioning partitioning)
    {
        if (partitioning.IsSatisfiedBy(this))
        {
            return input.Table(builder);
        }

        var repartitioned = input.Stream(builder, read: null)
            .Repartition(keys: partitioning.Keys, values: input.Rows, name: name + TableTopic);
        return repartitioned.ToTable(new Materialized<SqlKey, object?[]>
        {
            Name = $"{name}SourceKeyed-Materialize",
            Keys = partitioning.Keys,
            Values = input.Rows,
        });
    }

    private bool CheckKeyNotNull(SqlKey? key, object?[]? row, bool isNullReported)
    {
        if (key is not null)
        {
            return true;
        }

        if (isNullReported)
        {
            RowProblems.ReportDroppedRow("the key of the join is null", expression, row);
        }
        else
        {
            RowProblems.Report(RowProblems.TakeFailure(row, expression));
        }

        return false;
    }
}
