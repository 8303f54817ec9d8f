using Milena.Client;
using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>The rows that a query reads: those of a source, or of several that are joined.</summary>
internal abstract class Input
{
    /// <summary>The source whose formats the results have, unless the statement names others.</summary>
    public abstract Source Source { get; }

    public abstract IReadOnlyList<Source> Sources { get; }

    public abstract bool IsTable { get; }

    public abstract Scope Scope { get; }

    /// <summary>The columns that a star stands for.</summary>
    public abstract IReadOnlyList<ScopeColumn> Selectable { get; }

    /// <summary>
    /// The columns that a star stands for after PARTITION BY: the value columns first, and for joins also pseudocolumns
    /// such as ROWTIME.
    /// </summary>
    public abstract IReadOnlyList<ScopeColumn> SelectableWithoutKey { get; }

    /// <summary>The columns that a query must select to include its key: one from each list.</summary>
    public abstract IReadOnlyList<IReadOnlyList<ColumnReference>> Keys { get; }

    /// <summary>
    /// The expressions that equal the key. Empty if the key has several columns, or is no longer the key of a source.
    /// </summary>
    public abstract IReadOnlyList<Expression> SameAsKey { get; }

    /// <summary>What error messages call the parts of the key.</summary>
    public abstract string KeyRole { get; }

    /// <summary>The types of the record's key.</summary>
    public abstract IReadOnlyList<SqlType> KeyTypes { get; }

    /// <summary>The windows of the keys; null where they have none.</summary>
    public WindowClause? Window => Source.Window;

    /// <summary>
    /// The source whose key format determines how the records are partitioned; null for the internal key format of
    /// queries.
    /// </summary>
    public abstract Source? Partitioning { get; }

    /// <summary>Serializes rows for state stores and internal topics.</summary>
    public RowSerde Rows => new([.. Scope.Columns.Select(column => column.Type)]);

    public abstract KStream<SqlKey, object?[]> Stream(StreamsBuilder builder);

    /// <summary>
    /// The rows for a query that writes none of them to a store or an internal topic. Columns that it does not read may
    /// be null.
    /// </summary>
    /// <param name="read">The names of the columns that it reads.</param>
    public virtual KStream<SqlKey, object?[]> Stream(StreamsBuilder builder, IReadOnlySet<string> read) =>
        Stream(builder);

    /// <remarks>Called where <see cref="IsTable"/> is true.</remarks>
    public abstract KTable<SqlKey, object?[]> Table(StreamsBuilder builder);

    /// <summary>
    /// Qualifies every column reference in the same way, so that equivalent expressions compare equal.
    /// </summary>
    public Expression QualifyColumns(Expression expression) => expression.Replace(part =>
    {
        if (part is ColumnReference reference && Scope.TryFind(reference) is { } column)
        {
            return new ColumnReference(column.Source, column.Name);
        }

        return null;
    });

    /// <summary>
    /// Serializes keys so that each goes to the same partition as in <paramref name="partitioning"/>.
    /// </summary>
    protected ISerde<SqlKey> CreateKeySerde(Source? partitioning)
    {
        if (partitioning is null)
        {
            return new KeySerde(KeyTypes, Window);
        }

        return new KeyFormat(partitioning.CreateKeyFormat(), partitioning.Window);
    }
}
