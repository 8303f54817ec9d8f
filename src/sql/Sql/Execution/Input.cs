using Milena.Client;
using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>The input of a query: the rows of one source, or of a join of several sources.</summary>
internal abstract class Input
{
    /// <summary>The source whose formats the results inherit, unless the statement specifies formats.</summary>
    public abstract Source Source { get; }

    public abstract IReadOnlyList<Source> Sources { get; }

    public abstract bool IsTable { get; }

    public abstract Scope Scope { get; }

    /// <summary>The columns that <c>*</c> expands to.</summary>
    public abstract IReadOnlyList<ScopeColumn> Selectable { get; }

    /// <summary>
    /// The columns that <c>*</c> expands to after PARTITION BY. The value columns come first. For joins, pseudocolumns
    /// such as ROWTIME are included.
    /// </summary>
    public abstract IReadOnlyList<ScopeColumn> SelectableWithoutKey { get; }

    /// <summary>
    /// For each part of the key, the columns that hold its value. To include the key, a query must select one column
    /// from each list.
    /// </summary>
    public abstract IReadOnlyList<IReadOnlyList<ColumnReference>> Keys { get; }

    /// <summary>
    /// The expressions that equal the key. Empty if the key has several columns, or is no longer the key of a source.
    /// </summary>
    public abstract IReadOnlyList<Expression> SameAsKey { get; }

    /// <summary>The term that error messages use for a part of the key.</summary>
    public abstract string KeyRole { get; }

    /// <summary>The types of the record's key.</summary>
    public abstract IReadOnlyList<SqlType> KeyTypes { get; }

    /// <summary>The window definition of the keys; null if the keys are not windowed.</summary>
    public WindowClause? Window => Source.Window;

    /// <summary>
    /// The source whose key format determines how the records are partitioned; null for the internal key format of
    /// queries.
    /// </summary>
    public abstract Source? Partitioning { get; }

    /// <summary>Serializes rows for state stores and internal topics.</summary>
    public RowSerde Rows => new([.. Scope.Columns.Select(column => column.Type)]);

    /// <param name="read">
    /// The names of the columns that the query reads; the others may then be null. Pass null for rows that are stored,
    /// because a replacing query may read other columns of them.
    /// </param>
    public abstract KStream<SqlKey, object?[]> Stream(StreamsBuilder builder, IReadOnlySet<string>? read);

    /// <remarks>Call this only if <see cref="IsTable"/> is true.</remarks>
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
