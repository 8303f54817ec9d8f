using Milena.Sql.Execution;
using Milena.Sql.Parsing;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Definitions;

namespace Milena.Sql.Server.Postgres.Definitions;

/// <summary>
/// Replaces a view and all views that read it. The new ones are built beside the old ones, which stay as they are until
/// the commit drops them and passes on their names.
/// </summary>
internal sealed class ViewReplacement(DefinitionScope scope, ViewBuilder builder)
{
    /// <summary>The staged name of each view that has been built again, by its name.</summary>
    private readonly Dictionary<string, string> _successors = [];

    /// <param name="query">The new view's query, with its bindings.</param>
    /// <param name="stage">Creates the new view under the given name.</param>
    /// <exception cref="SqlException">A reader of the view cannot follow it.</exception>
    public async Task ReplaceAsync(string name, ViewQuery query, Func<string, Task> stage)
    {
        var catalog = scope.Catalog;
        var removals = Removals.Of([name], catalog).ConvertAll(removal => Removals.KeepAdoptedTopic(removal, catalog));
        if (query.Bindings!.Any(binding => removals.Exists(removal => removal.Name == binding.Target)))
        {
            throw SqlError.Of(SqlError.InvalidObjectDefinition, "a view cannot read itself, also not through others");
        }

        var readers = removals.Where(removal => removal.IsCascaded).Select(removal => removal.Name).Reverse().ToList();
        CheckCanFollow(name, readers, catalog);
        scope.Draft.Check(removals);

        await StageSuccessorAsync(name, stage);
        foreach (var reader in readers)
        {
            await StageSuccessorAsync(reader, staged => CopyAsync(reader, staged, catalog));
        }

        // The commit waits too, but a client cannot cancel that.
        foreach (var staged in _successors.Values.Where(scope.Catalog.Sources.ContainsKey))
        {
            await ViewCatchUp.WaitAsync(scope.Node, staged, scope.Cancellation);
        }

        var renames = _successors.Values.Select(scope.Draft.Publish).ToList();
        scope.Draft.Add([.. removals, .. renames]);
        foreach (var rename in renames.Where(rename => catalog.Sources.ContainsKey(rename.NewName)))
        {
            var replaced = catalog.Sources[rename.NewName];
            var kept = replaced.HasAdoptedTopic ? $" The topic {replaced.Topic} stays, with the old rows." : "";
            scope.SendNotice($"The rows of {rename.NewName} move to the topic {rename.Identity}.{kept}");
        }
    }

    private static Plan? FindViewQuery(string name, Catalog catalog) => catalog.Queries.FirstOrDefault(
        query => query.Sink.Name == name && query.Sink is { View: not null } or { IsPostgresTable: true });

    private void CheckCanFollow(string name, List<string> readers, Catalog catalog)
    {
        var others = readers.FindAll(
            reader => !catalog.PlainViews.ContainsKey(reader) && FindViewQuery(reader, catalog) is null);
        if (others.Count > 0)
        {
            var message = $"{name} is the input of [{string.Join(", ", others)}]. Only plain views, and running "
                + "views and tables in PostgreSQL's dialect, can follow it. Drop the others first.";
            if (catalog.Sources.GetValueOrDefault(name) is { IsPostgresTable: true })
            {
                message += $" {Source.KsqlTableAdvice}";
            }

            throw SqlError.Of(SqlError.DependentObjectsStillExist, scope.Session.Rights.Conceal(message, catalog));
        }
    }

    private async Task StageSuccessorAsync(string name, Func<string, Task> stage)
    {
        var staged = scope.Draft.CreateStagedName(name);
        await stage(staged);
        _successors[name] = staged;
    }

    private async Task CopyAsync(string name, string staged, Catalog catalog)
    {
        if (catalog.PlainViews.TryGetValue(name, out var view))
        {
            var columnNames = view.Columns.Select(column => column.Name).ToList();
            var copy = await builder.PlanAsync(BindToSuccessors(view.Query), columnNames, view.Owner);
            await builder.AddAsync(copy with { Name = staged });
            return;
        }

        var plan = FindViewQuery(name, catalog)!;
        var original = plan.Sink.IsPostgresTable
            ? PostgresViews.Instance.ReadTableAs(plan.Sink.Text)
            : (CreateView)PostgresViews.Instance.ReadStatement(plan.Sink.Text);
        var create = original with
        {
            Name = staged,
            Schema = null,
            OrReplace = false,
            Query = BindToSuccessors(WithCurrentNames(plan, catalog)),
        };
        var serverSettings = scope.Node.Engine.Settings;
        var ownSettings = plan.Settings.All.Where(setting => serverSettings[setting.Key] != setting.Value);
        await builder.StageAsync(ViewBuilder.MoveBeside(create, plan.Sink), ownSettings.ToDictionary());
    }

    private static ViewQuery WithCurrentNames(Plan plan, Catalog catalog)
    {
        var query = plan.View!.Query;
        var inputs = plan.Inputs!;
        var bindings = query.Bindings ?? QueryExpansion.Bind(query, inputs.Restore(catalog));
        return query with
        {
            Bindings = [.. bindings.Select(binding => binding with { Target = FindCurrentName(binding.Target) })],
        };

        string FindCurrentName(string name) => inputs.CurrentNames.GetValueOrDefault(name, name);
    }

    /// <remarks>The bindings keep their columns, so a reader's <c>*</c> gains no column.</remarks>
    private ViewQuery BindToSuccessors(ViewQuery query)
    {
        var catalog = scope.Catalog;
        return query with { Bindings = [.. query.Bindings!.Select(BindToSuccessor)] };

        NameBinding BindToSuccessor(NameBinding binding)
        {
            var target = _successors.GetValueOrDefault(binding.Target, binding.Target);
            var identity = catalog.FindIdentity(target) ?? throw Catalog.CreateConflictError(binding.Target);
            return binding with { Target = target, Identity = identity };
        }
    }
}
