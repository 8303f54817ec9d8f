using Milena.Client;
using Milena.Sql.Analysis;
using Milena.Sql.Formats;
using Milena.Sql.Parsing;
using Milena.Sql.Types;
using Milena.Streams;

namespace Milena.Sql.Execution;

/// <summary>The rows that a query reads: those of a source, or of several that are joined.</summary>
internal abstract class Input
{
    /// <summary>Whose formats the results have, unless the statement says others.</summary>
    public abstract Source Source { get; }

    public abstract IReadOnlyList<Source> Sources { get; }

    public abstract bool IsTable { get; }

    public abstract Scope Scope { get; }

    /// <summary>The columns that a star stands for.</summary>
    public abstract IReadOnlyList<ScopeColumn> Selectable { get; }

    /// <summary>The same once the rows have another key: first those that were values, and with joins those too that every record has.</summary>
    public abstract IReadOnlyList<ScopeColumn> SelectableWithoutKey { get; }

    /// <summary>What a result has to ask for so that its key is among the columns: one of each list.</summary>
    public abstract IReadOnlyList<IReadOnlyList<ColumnReference>> Keys { get; }

    /// <summary>The expressions that have the value of the key; none where it has several columns, or is no more that of a source.</summary>
    public abstract IReadOnlyList<Expression> SameAsKey { get; }

    /// <summary>What the parts of the key are, for messages.</summary>
    public abstract string KeyRole { get; }

    /// <summary>The types of the record's key.</summary>
    public abstract IReadOnlyList<SqlType> KeyTypes { get; }

    /// <summary>The windows of the keys; null where they have none.</summary>
    public WindowClause? Window => Source.Window;

    /// <summary>The source in whose form keys are written to partition the records; null for the form that keys have within queries.</summary>
    public abstract Source? Partitioning { get; }

    /// <summary>How rows are written within a query.</summary>
    public RowSerde Rows => new([.. Scope.Columns.Select(column => column.Type)]);

    public abstract KStream<SqlKey, object?[]> Stream(StreamsBuilder builder);

    /// <remarks>Called where <see cref="IsTable"/> is true.</remarks>
    public abstract KTable<SqlKey, object?[]> Table(StreamsBuilder builder);

    /// <summary>With each column named in one way, so that all ways to name one are the same.</summary>
    public Expression Plain(Expression expression) => expression.Replace(part => part is ColumnReference reference && Scope.TryFind(reference) is { } column ? new ColumnReference(column.Source, column.Name) : null);

    /// <summary>Writes keys so that equal ones come to the partition that <paramref name="partitioning"/> has them in.</summary>
    protected ISerde<SqlKey> KeysAs(Source? partitioning) => partitioning is null ? new KeySerde(KeyTypes, Window) : new KeyFormat(partitioning.CreateKeyFormat(), partitioning.Window);
}
