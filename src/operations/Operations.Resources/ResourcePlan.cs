using Milena.Client;

namespace Milena.Operations.Resources;

public enum ChangeAction
{
    Create,
    Update,
    Delete,
}

/// <summary>One step of a plan.</summary>
/// <param name="Kind">Such as <c>topic</c>.</param>
/// <param name="Details">Human-readable lines that describe the change. They contain no secrets.</param>
public sealed record ResourceChange(
    ChangeAction Action,
    string Kind,
    string Name,
    IReadOnlyList<string> Details,
    Func<CancellationToken, Task> ApplyAsync)
{
    /// <summary>A message that describes what the change irreversibly removes; null if nothing is lost.</summary>
    public string? Loss { get; init; }

    /// <summary>
    /// Whether the step only sets secrets that the cluster already has. Brokers hide them, so they may be the same.
    /// </summary>
    public bool IsSecretRenewal { get; init; }

    public string Title => Name.Length == 0 ? Kind : $"{Kind} {Name}";
}

/// <summary>Something in the file that cannot be done.</summary>
/// <param name="Line">0 if no single line is the cause.</param>
public sealed record PlanError(int Line, string Reason);

/// <summary>Finds what is wrong with SQL statements, by running them in order without a cluster.</summary>
/// <param name="topics">The topics that exist, with their numbers of partitions.</param>
/// <returns>For each statement its error, or null.</returns>
public delegate IReadOnlyList<string?> SqlDryRun(
    IReadOnlyDictionary<string, int> topics, IReadOnlyList<string> statements);

/// <summary>Asks the SQL engine which topic backs the stream or table that each statement creates.</summary>
/// <param name="settings">The server's settings.</param>
/// <returns>
/// For each statement the topic of the stream or table that it creates; null if it creates none, or the engine cannot
/// tell.
/// </returns>
public delegate IReadOnlyList<string?> SqlTopicFinder(
    IReadOnlyDictionary<string, string> settings, IReadOnlyList<string> statements);

/// <summary>Whether the brokers refuse a user's password. False if they accept it, or cannot be asked.</summary>
public delegate Task<bool> PasswordTest(
    string user, ScramMechanism mechanism, string password, CancellationToken cancellation);

/// <param name="Prune">
/// Whether to delete resources that are not in the file. Affects only the kinds that it lists.
/// </param>
/// <param name="CountsSecrets">
/// Whether each password and sensitive setting of the file needs a value, and counts as a change.
/// </param>
/// <param name="DryRun">Null to leave SQL unchecked until the server runs it.</param>
/// <param name="Login">
/// The user who applies the plan, if known. Pruning does not lock this user out.
/// </param>
public sealed record PlanOptions(
    bool Prune = false, bool CountsSecrets = false, SqlDryRun? DryRun = null, string? Login = null)
{
    /// <summary>If null, a plan that creates or replaces a stream or table cannot prune topics or subjects.</summary>
    public SqlTopicFinder? SqlTopics { get; init; }

    /// <summary>If null, a rotated password cannot be told from the stored one.</summary>
    public PasswordTest? IsPasswordRefused { get; init; }

    /// <summary>Whether pruning may delete topics that running groups use.</summary>
    public bool PrunesTopicsInUse { get; init; }
}

/// <summary>
/// The changes that make a cluster match a resource file. Creating a plan does not modify the cluster.
/// </summary>
public sealed class ResourcePlan
{
    private readonly List<ResourceChange> _changes = [];
    private readonly List<ResourceChange> _deletions = [];
    private readonly List<PlanError> _errors = [];
    private readonly List<string> _notes = [];
    private readonly List<string> _unprunedResources = [];

    private ResourcePlan(PlanOptions options, Secrets secrets)
    {
        Options = options;
        Secrets = secrets;
    }

    /// <summary>
    /// All steps in execution order. Deletions come last, so that an earlier failure loses no data.
    /// </summary>
    public IReadOnlyList<ResourceChange> Steps => [.. _changes, .. _deletions];

    /// <summary>The steps that count as changes. An applied file has none left.</summary>
    public IReadOnlyList<ResourceChange> Changes => [.. Steps.Where(CountsAsChange)];

    /// <summary>The validation errors. A plan with errors must not be applied.</summary>
    public IReadOnlyList<PlanError> Errors => _errors;

    public IReadOnlyList<string> Notes => _notes;

    /// <summary>The resources that are not in the file, and that remain because pruning is off.</summary>
    public IReadOnlyList<string> Kept => _unprunedResources;

    internal PlanOptions Options { get; }

    internal Secrets Secrets { get; }

    internal UsedTopics UsedTopics { get; } = new();

    /// <param name="secrets">Collects the secret values found, so that the caller can hide them in errors.</param>
    public static async Task<ResourcePlan> MakeAsync(
        ResourceSet wanted,
        ResourceServers servers,
        PlanOptions options,
        Secrets secrets,
        CancellationToken cancellation = default)
    {
        var plan = new ResourcePlan(options, secrets);
        var topics = new TopicResources(servers);
        var schemas = new SchemaPlanner(servers, wanted, plan);
        await new SettingResources(servers).PlanAsync(wanted, plan, cancellation);
        Dictionary<string, int> partitions = [];
        if (wanted.Topics is not null || wanted.Sql is not null)
        {
            partitions = await topics.PlanAsync(wanted.Topics ?? [], plan, cancellation);
        }

        var access = new AccessResources(servers);
        await access.PlanAsync(wanted, plan, cancellation);
        await schemas.PlanAsync(cancellation);
        if (wanted.Connectors is not null)
        {
            await new ConnectorResources(servers).PlanAsync(wanted.Connectors, plan, cancellation);
        }

        if (wanted.Sql is not null)
        {
            await new SqlResources(servers).PlanAsync(wanted.Sql, partitions, plan, cancellation);
        }

        var earlierDeletionCount = plan._deletions.Count;
        await schemas.PruneAsync(cancellation);
        if (wanted.Topics is not null)
        {
            await topics.PruneAsync(wanted, plan, cancellation);
        }

        if (plan._deletions.Count > earlierDeletionCount)
        {
            foreach (var (resource, reason) in plan.UsedTopics.UnresolvedResources)
            {
                plan.Reject(resource, $"No topic or subject can be pruned, because {reason}");
            }
        }

        // Prune access last, because it may remove permissions from the user who applies the plan.
        access.Prune(wanted, plan);
        return plan;
    }

    public bool CountsAsChange(ResourceChange step) => !step.IsSecretRenewal || Options.CountsSecrets;

    internal void Add(ResourceChange change) => _changes.Add(change);

    /// <summary>Adds a deletion if the plan prunes.</summary>
    internal void Delete(
        string kind,
        string name,
        string loss,
        Func<CancellationToken, Task> apply,
        IReadOnlyList<string>? details = null)
    {
        if (TryPrune($"{kind} {name}"))
        {
            _deletions.Add(new(ChangeAction.Delete, kind, name, details ?? [], apply) { Loss = loss });
        }
    }

    /// <summary>Whether to delete something that the file does not name. If not, it is listed as kept.</summary>
    internal bool TryPrune(string what)
    {
        if (!Options.Prune)
        {
            _unprunedResources.Add(what);
        }

        return Options.Prune;
    }

    internal void Reject(Resource? resource, string reason) =>
        _errors.Add(new(resource?.Line ?? 0, Secrets.Hide(reason)));

    internal void AddNote(string note) => _notes.Add(note);

    /// <summary>
    /// Whether a value is available. A missing one is an error of the plan, unless the cluster already has a value,
    /// which then stays.
    /// </summary>
    internal bool CheckValueAvailable(Resource resource, string what, Given value, bool isSet)
    {
        if (value.Text is not null)
        {
            Secrets.Add(value.Source is null ? null : value.Text);
        }
        else if (isSet && !Options.CountsSecrets)
        {
            AddNote($"The {what} stays as it is: {value.Source} does not exist.");
        }
        else
        {
            Reject(resource, $"The {what} is needed, and {value.Source} does not exist.");
        }

        return value.Text is not null;
    }
}
