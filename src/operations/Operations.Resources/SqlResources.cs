using System.Net;
using Milena.Client.Sql;
using Milena.Operations.Sql;

namespace Milena.Operations.Resources;

/// <summary>Exports and plans SQL types, streams, tables and queries by comparing their defining statements.</summary>
internal sealed class SqlResources(ResourceServers servers)
{
    /// <summary>The stream that the server creates automatically.</summary>
    private const string ProcessingLog = "KSQL_PROCESSING_LOG";

    private readonly List<Step> _steps = [];

    /// <summary>The sources and queries whose statements the server has withheld from this user.</summary>
    private readonly List<string> _hiddenNames = [];

    /// <summary>
    /// The topics of the sources that were created, renamed or moved in psql, by name. No file can define those.
    /// </summary>
    private readonly Dictionary<string, string> _unmanagedTopics = [];

    public async Task<ResourceSet> ExportAsync(ResourceSet set, Action<string> note, CancellationToken cancellation)
    {
        var statements = new List<string>();
        foreach (var existing in await ReadDeployedStatementsAsync(cancellation))
        {
            if (existing is { Definition.IsSource: true, Query: null } && existing.Definition.InputSources.Any())
            {
                note($"The query of {existing.Definition.Name} was terminated. It runs where the file creates {existing.Definition.Name} again.");
            }

            if (existing.Definition.Kind == SqlDefinition.Type && existing.Definition.Mentions("MAP"))
            {
                note($"The maps in the type {existing.Definition.Name} are written with keys of STRING: the server does not tell the type of keys.");
            }

            var settings = existing.Query?.Settings.OrderBy(setting => setting.Key, StringComparer.Ordinal).ToList()
                ?? [];
            statements.AddRange(
                settings.Select(setting => $"SET {QuoteLiteral(setting.Key)} = {QuoteLiteral(setting.Value)};"));
            statements.Add(existing.Definition.Text);
            statements.AddRange(settings.Select(setting => $"UNSET {QuoteLiteral(setting.Key)};"));
        }

        foreach (var name in _unmanagedTopics.Keys)
        {
            note($"{name} is left out: its definition needs PostgreSQL's port.");
        }

        foreach (var name in _hiddenNames)
        {
            note($"The statement of {name} is left out: it reads a topic that you may not describe.");
        }

        return set with
        {
            Sql = statements.ConvertAll(statement => new SqlResource(statement)),
            HasHiddenStatements = _hiddenNames.Count > 0,
        };

        static string QuoteLiteral(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
    }

    /// <param name="topics">The topics that exist when the statements run, with their numbers of partitions.</param>
    public async Task PlanAsync(
        IReadOnlyList<SqlResource> file,
        IReadOnlyDictionary<string, int> topics,
        ResourcePlan plan,
        CancellationToken cancellation)
    {
        var existing = await ReadDeployedStatementsAsync(cancellation);
        var wanted = ParseSteps(file, plan);
        var notInFile = existing.FindAll(deployed => deployed.Definition.Kind != SqlDefinition.Alter
            && !wanted.Exists(other => IsSameObject(other.Definition, deployed)));
        foreach (var step in wanted)
        {
            PlanStep(step, existing, notInFile, plan);
        }

        await CheckSettingsAsync(plan, cancellation);
        plan.UsedTopics.Add(
            existing.Except(notInFile)
                .Where(kept => kept.Definition.IsSource)
                .Select(source => source.Topic)
                .OfType<string>());
        plan.UsedTopics.Add(_unmanagedTopics.Values);
        await FindNewTopicsAsync(file, existing, plan, cancellation);

        // Drop in reverse order, so that each object is dropped before the sources that it reads.
        foreach (var obsolete in Enumerable.Reverse(notInFile))
        {
            var kind = obsolete.Definition.Kind;
            var name = obsolete.Definition.Name;
            if (plan.Options.Prune && wanted.Exists(step => IsUsedBy(obsolete.Definition, step.Definition)))
            {
                plan.Reject(
                    null, $"The {kind} {name} cannot be pruned: statements of the file use it. Add its own statement.");
            }

            var statement = FormatDrop(obsolete);
            plan.Delete(
                kind, name, DescribeLoss(obsolete), stop => ExecuteStatementAsync(statement, [], stop), [statement]);
        }

        if (_steps.Count > 0 && plan.Options.DryRun is { } dryRun)
        {
            ValidateWithDryRun(dryRun, existing, topics, plan);
        }
    }

    private static bool IsUsedBy(SqlDefinition definition, SqlDefinition statement) => definition.Kind switch
    {
        SqlDefinition.Insert => false,
        SqlDefinition.Type => statement.Mentions(definition.Name),
        _ => statement.InputSources.Contains(definition.Name) || statement.Name == definition.Name,
    };

    private static string FormatDrop(Existing existing)
    {
        var kind = existing.Definition.Kind;
        var name = existing.Definition.Name;
        return kind switch
        {
            SqlDefinition.Insert => FormatTerminate(existing),
            SqlDefinition.View => $"DROP MATERIALIZED VIEW \"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\";",
            _ => $"DROP {kind.ToUpperInvariant()} {QuoteIdentifier(name)};",
        };
    }

    private static string DescribeLoss(Existing existing) => existing switch
    {
        { Definition.Kind: SqlDefinition.View } => "Its rows, its topic and its state are deleted.",
        { Query: null } => "Its definition is deleted.",
        _ => "Its query ends, and loses its state and its position.",
    };

    private static string QuoteIdentifier(string name) => $"`{name.Replace("`", "``", StringComparison.Ordinal)}`";

    private static string FormatTerminate(Existing query) => $"TERMINATE {QuoteIdentifier(query.Query!.Id)};";

    /// <summary>
    /// Whether a statement defines the given existing object. An <c>INSERT INTO</c> is identified by its text.
    /// </summary>
    private static bool IsSameObject(SqlDefinition wanted, Existing existing) => existing.Definition switch
    {
        { IsSource: true } source => wanted.IsSource && wanted.Name == source.Name,
        { Kind: SqlDefinition.Type } type => wanted.Kind == SqlDefinition.Type && wanted.Name == type.Name,
        var other => wanted.IsSameAs(other),
    };

    private static List<Step> ParseSteps(IReadOnlyList<SqlResource> file, ResourcePlan plan)
    {
        var wanted = new List<Step>();
        var settings = new Dictionary<string, string>();
        foreach (var resource in file)
        {
            var definition = new SqlDefinition(resource.Statement);
            if (definition.Kind == SqlDefinition.Set)
            {
                settings[definition.Name] = definition.Value;
            }
            else if (definition.Kind == SqlDefinition.Unset)
            {
                settings.Remove(definition.Name);
            }
            else if (definition.Kind.Length == 0)
            {
                plan.Reject(
                    resource,
                    "This statement defines nothing that stays. A file takes CREATE STREAM, TABLE, MATERIALIZED VIEW and TYPE, "
                        + "ALTER STREAM and TABLE, INSERT INTO with SELECT, SET and UNSET.");
            }
            else if (wanted.Find(step => IsSameObject(definition, new Existing(step.Definition, null))) is { } first)
            {
                plan.Reject(resource, $"Line {first.Resource.Line} already defines this for {definition.Name}.");
            }
            else
            {
                wanted.Add(new(resource, definition, new(settings)));
            }
        }

        return wanted;
    }

    private void PlanStep(Step step, List<Existing> existing, List<Existing> notInFile, ResourcePlan plan)
    {
        var wanted = step.Definition;
        var name = step.Definition.Name;
        var before = existing.Find(deployed => IsSameObject(wanted, deployed));
        if (wanted.IsSource && _unmanagedTopics.ContainsKey(name))
        {
            plan.Reject(
                step.Resource, $"{name} was created or renamed on PostgreSQL's port, so a file cannot define it.");
        }
        else if (before is null)
        {
            PlanNewStatement(step, notInFile, plan);
        }
        else if (before.Definition.IsSameAs(wanted))
        {
            if (before.Query is null && wanted.InputSources.Any())
            {
                plan.AddNote(
                    $"The query of {name} was terminated, and is not started again. Drop {name} to have it created again.");
            }
        }
        else if (wanted.Kind == SqlDefinition.Type)
        {
            plan.AddNote($"The type {name} stays as it is, since types cannot be replaced: {before.Definition.Text}");
        }
        else if (wanted.Kind == SqlDefinition.View || before.Definition.Kind == SqlDefinition.View)
        {
            plan.Reject(
                step.Resource,
                $"A materialized view cannot be replaced. Drop {name} first, or give the new definition another name.");
        }
        else
        {
            AddStep(
                ChangeAction.Update,
                wanted.Kind,
                step with { Definition = new(wanted.CreateOrReplaceText) },
                plan,
                before.Definition.Text);
        }
    }

    private void PlanNewStatement(Step step, List<Existing> notInFile, ResourcePlan plan)
    {
        var kind = step.Definition.Kind;
        if (kind == SqlDefinition.Alter)
        {
            AddStep(ChangeAction.Update, "columns of", step, plan);
            return;
        }

        if (kind == SqlDefinition.Insert)
        {
            TerminateReplacedInserts(step, notInFile, plan);
        }

        AddStep(ChangeAction.Create, kind, step, plan);
    }

    /// <summary>
    /// Terminates the previous version of an edited INSERT INTO. The edit creates a new query, and running both would
    /// write every record twice.
    /// </summary>
    private void TerminateReplacedInserts(Step step, List<Existing> notInFile, ResourcePlan plan)
    {
        var wanted = step.Definition;
        var name = wanted.Name;
        var replaced = notInFile.FindAll(deployed =>
            deployed.Definition.Kind == wanted.Kind
                && deployed.Definition.Name == name
                && deployed.Definition.InputSources.SequenceEqual(wanted.InputSources));
        foreach (var old in replaced)
        {
            if (!plan.Options.Prune)
            {
                plan.Reject(
                    step.Resource,
                    $"The query {old.Query!.Id} writes the same source into {name}. Terminate it, or use --prune.");
            }

            notInFile.Remove(old);
            plan.Add(new(
                ChangeAction.Delete,
                wanted.Kind,
                name,
                [FormatTerminate(old)],
                stop => ExecuteStatementAsync(FormatTerminate(old), [], stop))
            {
                Loss = "Its position is lost: the query that follows it begins as a new one does.",
            });
        }
    }

    private void AddStep(ChangeAction action, string kind, Step step, ResourcePlan plan, string? before = null)
    {
        var text = step.Definition.Text;
        _steps.Add(step);
        plan.Add(new(
            action,
            kind,
            step.Definition.Name,
            before is null
                ? [.. PrefixLines("", text)]
                : [.. PrefixLines("was: ", before), .. PrefixLines("now: ", text)],
            stop => ExecuteStatementAsync(text, step.Settings, stop)));

        static IEnumerable<string> PrefixLines(string prefix, string text) =>
            text.ReplaceLineEndings("\n").Split('\n').Select(line => prefix + line);
    }

    /// <summary>Asks the server about the settings of the statements that will run.</summary>
    private async Task CheckSettingsAsync(ResourcePlan plan, CancellationToken cancellation)
    {
        using var sql = new SqlClient(servers.Sql());
        foreach (var name in _steps.SelectMany(step => step.Settings.Keys).Distinct())
        {
            try
            {
                if (await SqlCatalog.CheckSettingAsync(sql, name, cancellation) is { } warning)
                {
                    plan.AddNote($"SET: {warning}");
                }
            }
            catch (SqlClientException e) when (e.ErrorCode / 100 == (int)HttpStatusCode.BadRequest)
            {
                // The server ignores an unknown setting that comes with a statement, so the file can still be applied.
                plan.AddNote($"SET: {e.Message}");
            }
        }
    }

    /// <summary>Adds the topics of the streams and tables that the plan creates or replaces to the used ones.</summary>
    private async Task FindNewTopicsAsync(
        IReadOnlyList<SqlResource> file, List<Existing> existing, ResourcePlan plan, CancellationToken cancellation)
    {
        var sources = _steps.FindAll(step => step.Definition.IsSource);
        if (sources.Count == 0)
        {
            return;
        }

        using var sql = new SqlClient(servers.Sql());
        var types = existing.Select(type => type.Definition)
            .Where(type => type.Kind == SqlDefinition.Type)
            .Select(type => type.Text)
            .ToList();
        List<string> statements = [.. types, .. file.Select(resource => resource.Statement)];
        var topics = plan.Options.SqlTopics?.Invoke(await SqlCatalog.LoadSettingsAsync(sql, cancellation), statements)
            ?? [];
        var topicOf = file.Zip(topics.Skip(types.Count)).ToLookup(pair => pair.First, pair => pair.Second);
        foreach (var (resource, definition, _) in sources)
        {
            if (topicOf[resource].FirstOrDefault() is { } topic)
            {
                plan.UsedTopics.Add([topic]);
            }
            else
            {
                plan.UsedTopics.UnresolvedResources.Add(
                    (resource,
                        $"only the server can tell the topic of {definition.Name}. Apply the file without --prune first."));
            }
        }
    }

    /// <summary>Runs the existing statements, and then the new ones, without a cluster.</summary>
    private void ValidateWithDryRun(
        SqlDryRun dryRun, List<Existing> existing, IReadOnlyDictionary<string, int> topics, ResourcePlan plan)
    {
        List<SqlDefinition> all =
            [.. existing.Select(deployed => deployed.Definition), .. _steps.Select(step => step.Definition)];
        var errors = dryRun(topics, all.ConvertAll(sql => sql.Text));
        var unavailableNames = new HashSet<string>(_unmanagedTopics.Keys) { ProcessingLog };
        foreach (var (index, definition) in all.Index())
        {
            var dependsOnUnknown = unavailableNames.Any(definition.Mentions);
            if (errors[index] is not { } error)
            {
                continue;
            }

            unavailableNames.Add(definition.Name);
            if (index < existing.Count)
            {
                continue;
            }

            if (dependsOnUnknown || IsDryRunLimitation(definition, error))
            {
                plan.AddNote(
                    $"The statement for {definition.Name} is checked only when the server runs it. Here it gives: {error}");
            }
            else
            {
                plan.Reject(
                    _steps[index - existing.Count].Resource,
                    $"The statement for {definition.Name}: {SqlScript.WithoutPosition(error)}");
            }
        }
    }

    /// <summary>
    /// Whether an error may be caused by the dry run, which lacks the server's functions, settings and schemas.
    /// </summary>
    private static bool IsDryRunLimitation(SqlDefinition definition, string error)
    {
        var lacksFunction = error.StartsWith("There is no function named", StringComparison.Ordinal);
        var lacksSetting = error.Contains("'ksql.", StringComparison.Ordinal);
        var lacksSchema = definition.UsesRegistry
            && error.Contains("schema", StringComparison.OrdinalIgnoreCase)
            && !error.Contains("upgrade", StringComparison.Ordinal);
        return lacksFunction || lacksSetting || lacksSchema;
    }

    private async Task ExecuteStatementAsync(
        string statement, Dictionary<string, string> settings, CancellationToken cancellation)
    {
        using var sql = new SqlClient(servers.Sql());
        var configured = settings.Aggregate(sql, (client, setting) => client.With(setting.Key, setting.Value));
        await configured.ExecuteAsync(statement, cancellation);
    }

    /// <summary>Reads the statements that define the server's objects, in dependency order.</summary>
    private async Task<List<Existing>> ReadDeployedStatementsAsync(CancellationToken cancellation)
    {
        using var sql = new SqlClient(servers.Sql());
        var catalog = await SqlCatalog.LoadAsync(sql, cancellation);
        _hiddenNames.AddRange(catalog.Sources.Where(source => source.Statement == "").Select(source => source.Name));
        _hiddenNames.AddRange(catalog.Queries.Where(query => query.Statement == "").Select(query => query.Id));
        var types = (await SqlCatalog.LoadTypesAsync(sql, cancellation))
            .Select(statement => new Existing(new(statement), null));
        var queries = catalog.Queries.Select(query => new Existing(new(query.Statement), query)).ToList();
        foreach (var source in catalog.Sources)
        {
            var definition = new SqlDefinition(source.Statement);
            if (definition.IsSource && (definition.Name != source.Name || definition.IsPostgresTable))
            {
                _unmanagedTopics[source.Name] = source.Topic;
            }
        }

        // The server returns an altered source's CREATE statement followed by its ALTER statements.
        var managed = catalog.Sources.Where(source => !_unmanagedTopics.ContainsKey(source.Name));
        var sources = managed.Where(source => source.Name != ProcessingLog).ToDictionary(
            source => source.Name,
            source => SqlScript.Split(source.Statement)
                .Select(statement => ToExisting(statement.Text, source.Topic))
                .ToList());
        var ordered =
            Dependencies.SortTopologically(
                sources.Keys,
                name => sources[name].SelectMany(existing => existing.Definition.InputSources)
                    .Where(sources.ContainsKey));
        return
        [
            .. types,
            .. ordered.SelectMany(name => sources[name]),
            .. queries.Where(query => query.Definition.Kind == SqlDefinition.Insert),
        ];

        Existing ToExisting(string statement, string? topic)
        {
            var definition = new SqlDefinition(statement);
            var writer = queries.Find(query => query.Definition.IsSource && query.Definition.Name == definition.Name);
            return new Existing(definition, writer?.Query, topic);
        }
    }

    /// <param name="Query">The statement's running query, if any.</param>
    /// <param name="Topic">The topic of a stream or table, as the server reports it.</param>
    private sealed record Existing(SqlDefinition Definition, CatalogQuery? Query, string? Topic = null);

    /// <param name="Settings">The settings in effect from preceding SET statements.</param>
    private sealed record Step(SqlResource Resource, SqlDefinition Definition, Dictionary<string, string> Settings);
}
