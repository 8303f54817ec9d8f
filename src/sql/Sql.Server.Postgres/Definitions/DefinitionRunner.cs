using Milena.Platform;
using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>Runs a statement that creates, changes, drops or refreshes something.</summary>
internal sealed class DefinitionRunner(ClientSession session, Output output, CancellationToken cancellation)
{
    private readonly DefinitionScope _scope = new(session, output, cancellation);

    public async Task RunAsync(Statement statement)
    {
        if (statement is RefreshView or CreateView && session.Transaction.Writes.Length > 0)
        {
            output.Report("WARNING", States.Warning, "The query sees the rows of this transaction only after COMMIT.");
        }

        if (statement is RefreshView refresh)
        {
            await RefreshAsync(refresh);
            return;
        }

        if (statement is not (Definition or CreateView { Query.IsPostgres: true }))
        {
            _scope.SendNotice((await _scope.SubmitAsync(statement)).Message);
            return;
        }

        await CatchUpAsync();
        if (statement is CreateView view)
        {
            await new ViewBuilder(_scope).CreateAsync(view);
        }
        else
        {
            await DefineAsync((Definition)statement);
        }

        // Outside of BEGIN, the next statement must find the definition, in whichever dialect it is.
        if (!session.IsInBlock)
        {
            await session.Draft.CommitAsync(cancellation);
        }
    }

    /// <summary>The client may have defined something on another node a moment ago.</summary>
    private async Task CatchUpAsync()
    {
        // A node that cannot catch up still takes statements. Their conditions are checked again when they are applied.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(session.Node.Options.ResponseTimeout);
        await session.Node.CatchUpAsync(limit.Token).ConfigureAwait(ServiceThreads.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }

    private Task DefineAsync(Definition definition) => definition switch
    {
        CreateTable create => new TableCommands(_scope).CreateAsync(create),
        AddColumns add => new TableCommands(_scope).AddColumnsAsync(add),
        CreatePlainView create => new ViewBuilder(_scope).CreateAsync(create),
        DropRelations drop => EditNames(names => names.Drop(drop)),
        MoveRelation move => EditNames(names => names.Move(move)),
        CreateSchema create => EditNames(names => names.CreateSchema(create)),
        DropSchemas drop => EditNames(names => names.DropSchemas(drop)),
    };

    private Task EditNames(Action<NameCommands> edit)
    {
        edit(new NameCommands(_scope));
        return Task.CompletedTask;
    }

    private async Task RefreshAsync(RefreshView refresh)
    {
        var found = refresh.IsQualified ? null : _scope.Names.Find(QualifiedName.FromStored(null, refresh.Name));
        var name = found ?? refresh.Name;
        while (true)
        {
            var identity = _scope.Catalog.FindIdentity(name);
            try
            {
                await _scope.SubmitAsync(refresh with { Name = session.Draft.ToCommittedName(name) });
                return;
            }
            catch (SqlException) when (IsReplaced(name, identity))
            {
                _scope.SendNotice("the view was replaced, so the refresh waits for the new one");
            }
        }
    }

    private bool IsReplaced(string name, string? identity) =>
        _scope.Catalog.FindIdentity(name) is { } current && current != identity;
}
