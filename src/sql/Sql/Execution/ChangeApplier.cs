namespace Milena.Sql.Execution;

/// <summary>Applies changes to the catalog, and has the host start and stop their queries.</summary>
/// <remarks>
/// Each kind of change returns the catalog after it. One that calls the host sets <see cref="Catalog"/> before that,
/// because running queries read it.
/// </remarks>
internal sealed class ChangeApplier(IStreamHost host, Catalog initialCatalog, SqlSettings initialSettings)
{
    /// <summary>The consumer group names of all queries so far, including terminated queries.</summary>
    private readonly HashSet<string> _usedGroups = [];

    public Catalog Catalog { get; private set; } = initialCatalog;

    public SqlSettings Settings { get; set; } = initialSettings;

    /// <summary>How many queries were started so far.</summary>
    public int QueryCount { get; private set; }

    private IReadOnlyList<Plan> Queries => Catalog.Queries;

    /// <param name="number">The statement's number, used in the id of a query that it starts.</param>
    /// <param name="text">The statement's text.</param>
    /// <returns>The query that the change started, or null.</returns>
    /// <exception cref="SqlException">The change is no longer possible. Nothing was changed.</exception>
    public Plan? Apply(Change change, long number, string text)
    {
        if (change is AddQuery query)
        {
            change = query with
            {
                Sink = query.Sink with { Registry = host.Schemas },
                Settings = query.Settings.With(Settings.Known),
            };
        }

        Preconditions.Check(change, Catalog);
        Catalog = change switch
        {
            AddSource add => Catalog.With(add.Source with { Registry = host.Schemas }),
            AddQuery add => StartQuery(add, number, text),
            RemoveSource remove => DropSource(Catalog.Find(remove.Name)),
            EditCatalog edit => ApplyEdits(edit),
            AlterColumns alter => AlterSource(alter.Source, text),
            PauseOrResume pause => SetPaused(pause),
            RecoverQuery step => ApplyRecoveryStep(step),
            ChangeSetting setting => ApplySetting(setting),
            EndQuery end => EndQueries(Queries.Where(plan => end.Id is null || plan.Id == end.Id)),
            AddType add =>
                Catalog with { Types = new Dictionary<string, SqlType>(Catalog.Types) { [add.Name] = add.Type } },
            RemoveType remove =>
                Catalog with { Types = Catalog.Types.Where(type => type.Key != remove.Name).ToDictionary() },
        };
        return change is AddQuery ? Queries[^1] : null;
    }

    private Catalog StartQuery(AddQuery add, long number, string text)
    {
        var replaced = Queries.FirstOrDefault(
            query => add.CreatesSink && query.CreatesSink && query.Sink.Name == add.Sink.Name);
        var plan = new PlanFactory(Catalog, _usedGroups).Create(add, replaced, number, text);
        _usedGroups.Add(plan.Group);
        if (replaced is not null)
        {
            EndQueries([replaced], isReplaced: true);
        }

        var catalog = add.CreatesSink ? Catalog.With(add.Sink, plan.Inputs!.CurrentNames.Values) : Catalog;
        Catalog = catalog with { Queries = [.. Queries, plan] };
        if (!plan.IsPaused)
        {
            host.Start(plan);
        }
        else if (replaced is { IsPaused: false })
        {
            host.Pause(plan.Id);
        }

        QueryCount++;
        return Catalog;
    }

    private Catalog DropSource(Source source) =>
        EndQueries(Queries.Where(query => query.Sink.Name == source.Name)).Without(source);

    private Catalog AlterSource(Source altered, string text)
    {
        var statements = $"{Catalog.Find(altered.Name).Text};\n{text}";
        return Catalog.With(altered with { Registry = host.Schemas, Text = statements });
    }

    private Catalog ApplySetting(ChangeSetting setting)
    {
        Settings = Settings.With(setting.Name, setting.Value);
        return Catalog;
    }

    private Catalog ApplyEdits(EditCatalog edit)
    {
        var edited = edit.ApplyTo(Catalog);
        var endedQueries = Queries.ExceptBy(edited.Queries.Select(query => query.Id), query => query.Id).ToList();
        Catalog = edited;
        return EndQueries(endedQueries);
    }

    private Catalog SetPaused(PauseOrResume change)
    {
        var targets = Queries.Where(query => change.Id is null || query.Id == change.Id);
        foreach (var query in targets.Where(query => query.IsPaused != change.IsPaused).ToList())
        {
            var changed = query with
            {
                IsPaused = change.IsPaused,
                IsUnstartedCopy = false,
                Owner = change.Owner ?? query.Owner,
            };
            if (query.IsUnstartedCopy && change.NewGroups?.GetValueOrDefault(query.Id) is { } group)
            {
                // An empty set of start offsets makes the query read every topic from the beginning.
                changed = changed with
                {
                    Group = group,
                    Begins = new Dictionary<string, TopicStart>(),
                    Logs = null,
                    CreatedAt = change.WrittenAt,
                };
            }

            UpdateQuery(changed);
            if (changed.IsPaused)
            {
                host.Pause(changed.Id);
            }
            else
            {
                host.Resume(changed);
            }
        }

        return Catalog;
    }

    private Catalog ApplyRecoveryStep(RecoverQuery step)
    {
        if (Queries.FirstOrDefault(step.AppliesTo) is not { } query)
        {
            return Catalog;
        }

        var changed = step.ApplyTo(query);
        if (step.Step == RecoveryStep.CaughtUp)
        {
            UpdateQuery(changed);
            return Catalog;
        }

        RestartQuery(query, step.BeginsRebuild ? QueryTopology.Replan(changed, Catalog) : changed);
        if (step.Step == RecoveryStep.Cleared && step.Logs[query.Sink.Topic].IsRewritten)
        {
            // The readers would count the rows of the stream twice.
            foreach (var reader in Queries.Where(other => other.Reads(query.Sink.Topic)))
            {
                RestartQuery(reader, step.AddMarksTo(reader));
            }
        }

        return Catalog;
    }

    private void RestartQuery(Plan query, Plan changed)
    {
        UpdateQuery(changed);
        host.Stop(query.Id);
        if (changed.Group != query.Group)
        {
            host.Forget(query);
        }

        if (!changed.IsPaused)
        {
            host.Start(changed);
        }
    }

    private void UpdateQuery(Plan changed) =>
        Catalog = Catalog with { Queries = [.. Queries.Select(other => other.Id == changed.Id ? changed : other)] };

    private Catalog EndQueries(IEnumerable<Plan> queries, bool isReplaced = false)
    {
        foreach (var query in queries.ToList())
        {
            Catalog = Catalog with { Queries = [.. Queries.Where(other => other != query)] };
            host.Stop(query.Id);
            if (!isReplaced)
            {
                host.Forget(query);
            }
        }

        return Catalog;
    }
}
