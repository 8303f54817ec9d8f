using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Definitions;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>The definitions of a session's transaction, which only that session sees until the commit.</summary>
/// <remarks>
/// A new relation exists at once, under one of the <see cref="StagedNames"/>, so that it can take rows or catch up. The
/// draft only renames it. The commit is then one record, which switches all names at the same time.
/// </remarks>
internal sealed class CatalogDraft(SqlNode node, UserPermissions rights)
{
    private readonly List<CatalogEdit> _edits = [];

    /// <summary>The number of edits at each savepoint, by its position in the transaction.</summary>
    private readonly Dictionary<int, int> _savepoints = [];

    /// <summary>The committed catalog that <see cref="_draft"/> was computed from.</summary>
    private Catalog? _basis;

    private Catalog? _draft;
    private SqlException? _conflict;
    private string? _stagingPrefix;
    private int _stagedCount;

    /// <summary>
    /// The committed catalog with this transaction's edits. After a conflict it no longer follows other sessions.
    /// </summary>
    public Catalog Catalog
    {
        get
        {
            var committed = node.Engine.Catalog;
            if (_edits.Count == 0)
            {
                return committed;
            }

            if (!ReferenceEquals(_basis, committed))
            {
                ApplyEditsTo(committed);
            }

            return _draft ?? committed;
        }
    }

    public bool HasAddedColumns => _edits.Exists(edit => edit is ExtendTable);

    /// <summary>Lists the identities of the relations that the transaction drops or renames.</summary>
    public IEnumerable<string> ListDroppedOrRenamed() => _edits.OfType<RemoveRelation>()
        .Select(remove => remove.Identity)
        .Union(_edits.OfType<RenameRelation>().Select(rename => rename.Identity));

    /// <inheritdoc cref="EditPermissions.Check" path="/exception"/>
    public void Check(IEnumerable<CatalogEdit> edits)
    {
        ThrowIfConflicting();
        new EditPermissions(rights).Check(edits, Catalog);
    }

    /// <inheritdoc cref="EditPermissions.Check" path="/exception"/>
    public void Add(params IReadOnlyList<CatalogEdit> edits)
    {
        Check(edits);
        _edits.AddRange(edits);
        _basis = null;
    }

    public string CreateStagedName(string name)
    {
        _stagingPrefix ??= node.Staging.Open();
        _stagedCount++;
        return $"{_stagingPrefix}{_stagedCount}.{name}";
    }

    /// <summary>Returns the edit that gives a staged relation its final name.</summary>
    public RenameRelation Publish(string staged) => new(
        staged, Catalog.FindIdentity(staged) ?? throw CreateLostError(staged), StagedNames.GetFinalName(staged));

    /// <summary>Finds the name by which other sessions know a relation of the draft.</summary>
    public string ToCommittedName(string name) => _edits.OfType<RenameRelation>()
        .Reverse()
        .Aggregate(name, (current, rename) => rename.NewName == current ? rename.Name : current);

    /// <summary>Translates the bindings of a view that is staged now.</summary>
    public ViewQuery ToCommittedNames(ViewQuery query) => query with
    {
        Bindings = [.. query.Bindings!.Select(binding => binding with { Target = ToCommittedName(binding.Target) })],
    };

    /// <summary>Finds the stream or table that a statement writes to, with its exact types.</summary>
    /// <exception cref="SqlException">There is none, or the name is that of a plain view.</exception>
    public Source FindWritable(SourceReference target, PgContext context)
    {
        var names = new PgRelationNames(Catalog, context.Session.Setting("search_path")!);
        var name = names.Find(new QualifiedName(target.Schema, target.Name));
        if (name is not null && rights.FilterVisible(Catalog).PlainViews.ContainsKey(name))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, $"\"{target.Name}\" is a view; write to its tables");
        }

        var schema = name is null ? null : names.Describe(name).Schema;
        return context.FindSource(target with { Schema = target.Schema ?? schema ?? PgSchemas.Public });
    }

    public void CreateSavepoint(int position) => _savepoints[position] = _edits.Count;

    /// <remarks>What was staged after the savepoint keeps its staged name, and is dropped at the end.</remarks>
    public void RollBackTo(int position)
    {
        var count = _savepoints[position];
        _edits.RemoveRange(count, _edits.Count - count);
        _basis = null;
    }

    /// <exception cref="SqlException">Another session has changed what this transaction changes.</exception>
    public void ThrowIfConflicting()
    {
        if (_edits.Count == 0)
        {
            return;
        }

        ApplyEditsTo(node.Engine.Catalog);
        if (_conflict is not null)
        {
            throw _conflict;
        }
    }

    /// <summary>Applies all edits at once, when the views that become visible have caught up.</summary>
    /// <inheritdoc cref="SqlNode.EditAsync" path="/exception"/>
    public async Task CommitAsync(CancellationToken cancellation)
    {
        if (_edits.Count == 0)
        {
            return;
        }

        foreach (var view in ListNewViews())
        {
            await ViewCatchUp.WaitAsync(node, view, cancellation);
        }

        ThrowIfConflicting();
        await node.EditAsync((_, _) => _edits, rights, cancellation);
        await DiscardAsync();
    }

    /// <summary>Forgets the edits, and drops the relations that still have staged names.</summary>
    public async Task DiscardAsync()
    {
        _edits.Clear();
        _savepoints.Clear();
        _basis = null;
        _draft = null;
        if (_stagingPrefix is { } prefix)
        {
            _stagingPrefix = null;
            await node.Staging.CloseAsync(prefix);
        }
    }

    private static SqlException CreateLostError(string staged) =>
        Catalog.CreateConflictError(StagedNames.GetFinalName(staged));

    private void ApplyEditsTo(Catalog committed)
    {
        _basis = committed;
        try
        {
            _draft = Removals.AddStagedReaders(_edits, committed).ApplyTo(committed);
            _conflict = null;
        }
        catch (SqlException e) when (e.State != SqlError.OutOfMemory)
        {
            // ROLLBACK must still work, so only further definitions and COMMIT get the error.
            _conflict = SqlError.Of(
                SqlError.SerializationFailure,
                $"another session has changed what this transaction defines: {rights.Conceal(e.Message, committed)}");
        }
    }

    /// <summary>Lists the committed names of the views that are new, or take the name of another relation.</summary>
    private List<string> ListNewViews()
    {
        var committed = node.Engine.Catalog;
        var views =
            from query in Catalog.Queries
            where query.Sink.IsMaintained
            let name = ToCommittedName(query.Sink.Name)
            where name != query.Sink.Name && (StagedNames.IsStaged(name) || committed.HasRelation(query.Sink.Name))
            select name;
        return [.. views];
    }
}
