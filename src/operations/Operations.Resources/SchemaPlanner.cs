using Milena.Operations.Schemas;
using Milena.Operations.Services;
using Milena.Schemas;

namespace Milena.Operations.Resources;

/// <summary>Plans the registration of schema versions, with referenced schemas first.</summary>
/// <remarks>
/// The registry normally checks a new version's compatibility. If the version depends on another step of the plan (a
/// reference, an earlier version or a compatibility level), the planner checks it locally instead.
/// </remarks>
internal sealed class SchemaPlanner(ResourceServers servers, ResourceSet wanted, ResourcePlan plan)
{
    private const string None = "NONE";

    private static readonly RegistrySetting Compatibility = RegistrySetting.Compatibility;

    private readonly Dictionary<string, SubjectResource> _wanted = (wanted.Schemas ?? [])
        .ToDictionary(subject => subject.Name);
    private readonly Dictionary<string, List<SchemaResource>> _registered = [];
    private readonly Dictionary<string, (string Level, bool IsChanged)> _levels = [];

    /// <summary>
    /// The version number of each schema in the target registry. Applying the plan adds the numbers of newly registered
    /// versions, so that later steps can reference them.
    /// </summary>
    private readonly Dictionary<SchemaResource, int> _versionNumbers = new(ReferenceEqualityComparer.Instance);

    /// <summary>Detects cycles. The value is false while a version is being planned, and true afterwards.</summary>
    private readonly Dictionary<SchemaResource, bool> _visited = new(ReferenceEqualityComparer.Instance);

    /// <summary>The schemas that each version references, in declaration order.</summary>
    private readonly Dictionary<SchemaResource, List<Target>> _resolvedReferences =
        new(ReferenceEqualityComparer.Instance);

    private HashSet<string> _existingSubjects = [];

    private SchemaResources Schemas => field ??= new(servers.Registry());

    public async Task PlanAsync(CancellationToken cancellation)
    {
        var changesGlobalLevel = false;
        if (wanted.Compatibility is { } globalLevel)
        {
            var current = await Schemas.Registry.GetAsync(Compatibility, "", cancellation);
            changesGlobalLevel = PlanCompatibilityChange("registry", "", current.InForce, globalLevel);
        }

        if (wanted.Schemas is null)
        {
            return;
        }

        wanted.Schemas.SelectMany(subject => subject.Versions)
            .SelectMany(version => new[] { version.Metadata, version.RuleSet })
            .SelectMany(Secrets.InSchemaPart).ToList().ForEach(plan.Secrets.Add);
        _existingSubjects = [.. await Schemas.ListAsync(cancellation)];
        foreach (var subject in wanted.Schemas)
        {
            await PlanSubjectLevelAsync(subject, changesGlobalLevel, cancellation);
        }

        foreach (var subject in wanted.Schemas)
        {
            foreach (var version in subject.Versions)
            {
                await PlanWithDependenciesAsync(subject, version, cancellation);
            }
        }
    }

    public async Task PruneAsync(CancellationToken cancellation)
    {
        var unusedSubjects = _existingSubjects.Except(_wanted.Keys)
            .Where(name => !name.StartsWith('_') && !plan.UsedTopics.ContainsSubject(name))
            .Order(StringComparer.Ordinal)
            .ToList();
        var references = new Dictionary<string, List<string>>();
        if (unusedSubjects.Count > 0 && plan.Options.Prune)
        {
            foreach (var subject in _existingSubjects)
            {
                var versions = await GetRegisteredVersionsAsync(subject, cancellation);
                references[subject] =
                [
                    .. versions.SelectMany(resource => resource.References)
                        .Select(link => ResolveSubjectName(subject, link)),
                ];
            }
        }

        // Keep subjects that a remaining subject references. Delete the others, with referencing subjects first.
        var remaining = _existingSubjects.Except(unusedSubjects)
            .Concat(_resolvedReferences.Values.SelectMany(targets => targets).Select(target => target.Subject));
        var needed = Dependencies.SortTopologically(remaining, GetReferencedSubjects);
        foreach (var subject in Enumerable.Reverse(
            Dependencies.SortTopologically(unusedSubjects, GetReferencedSubjects))
            .Intersect(unusedSubjects)
            .Except(needed))
        {
            plan.Delete(
                "subject",
                subject,
                "Its versions are deleted. Records stay readable by their schemas' ids.",
                stop => Schemas.Registry.DeleteAsync(subject, cancellation: stop));
        }

        IEnumerable<string> GetReferencedSubjects(string subject) => references.GetValueOrDefault(subject) ?? [];
    }

    /// <summary>A reference without a schema context inherits the context of the referencing subject.</summary>
    private static string ResolveSubjectName(string subject, SchemaLink link) =>
        SchemaContexts.Within(SchemaContexts.Of(subject), link.Subject);

    private async Task PlanSubjectLevelAsync(
        SubjectResource subject, bool changesGlobalLevel, CancellationToken cancellation)
    {
        var before = await Schemas.Registry.GetAsync(Compatibility, subject.Name, cancellation);
        var subjectLevel = subject.Compatibility;
        if (subjectLevel is null && before.Own is not null)
        {
            var isPruned = plan.TryPrune($"compatibility of the subject '{subject.Name}'");
            subjectLevel = isPruned ? null : before.Own;
        }

        var inherited = before.InForce;
        if (changesGlobalLevel)
        {
            inherited = wanted.Compatibility!;
        }
        else if (before.Own is not null)
        {
            var context = SchemaContexts.LevelOf(SchemaContexts.Of(subject.Name));
            inherited = (await Schemas.Registry.GetAsync(Compatibility, context, cancellation)).InForce;
        }

        PlanCompatibilityChange("subject", subject.Name, before.Own, subjectLevel);
        var level = subjectLevel ?? inherited;
        _levels[subject.Name] = (level, IsChanged: level != before.InForce);
    }

    private bool PlanCompatibilityChange(string kind, string name, string? before, string? after)
    {
        if (before != after)
        {
            plan.Add(new(
                ChangeAction.Update,
                kind,
                name,
                [$"compatibility: {before ?? "(default)"} -> {after ?? "(default)"}"],
                stop => Schemas.Registry.SetAsync(Compatibility, name, after, stop)));
        }

        return before != after;
    }

    private async Task PlanWithDependenciesAsync(
        SubjectResource subject, SchemaResource version, CancellationToken cancellation)
    {
        if (!_visited.TryAdd(version, false))
        {
            if (!_visited[version])
            {
                throw new InvalidSchemaException("Its references go in a circle.");
            }

            return;
        }

        try
        {
            var earlier = subject.Versions.TakeWhile(resource => !ReferenceEquals(resource, version)).ToList();
            foreach (var resource in earlier)
            {
                await PlanWithDependenciesAsync(subject, resource, cancellation);
            }

            foreach (var target in await ResolveReferencesAsync(subject.Name, version, cancellation))
            {
                if (!_versionNumbers.ContainsKey(target.Schema))
                {
                    await PlanWithDependenciesAsync(_wanted[target.Subject], target.Schema, cancellation);
                }
            }

            await PlanVersionAsync(
                subject, version, earlier.FindAll(resource => !_versionNumbers.ContainsKey(resource)), cancellation);
        }
        catch (Exception e)
            when (e is InvalidSchemaException or ServiceException { Code: 422 or (>= 42200 and < 42300) })
        {
            plan.Reject(version, $"A schema of the subject '{subject.Name}' is not valid: {e.Message}");
        }

        _visited[version] = true;
    }

    /// <param name="pending">The earlier versions that the plan registers.</param>
    private async Task PlanVersionAsync(
        SubjectResource subject, SchemaResource version, List<SchemaResource> pending, CancellationToken cancellation)
    {
        var name = subject.Name;
        var exists = _existingSubjects.Contains(subject.Name);
        var canQueryRegistry = exists
            && _resolvedReferences[version].TrueForAll(target => _versionNumbers.ContainsKey(target.Schema));
        if (canQueryRegistry
            && await Schemas.FindVersionAsync(name, version, GetNumberedReferences(version), cancellation)
                is { } number)
        {
            _versionNumbers[version] = number;
            if (ReferenceEquals(version, subject.Versions[^1])
                && (await Schemas.Registry.ListVersionsAsync(name, cancellation)).Max() > number)
            {
                plan.AddNote(
                    $"The subject '{name}' has later versions than the file's last, which is its version {number}. They stay.");
            }

            return;
        }

        List<string> problems;
        var canRegistryCheck = canQueryRegistry && pending.Count == 0 && !_levels[name].IsChanged;
        if (canRegistryCheck)
        {
            problems = [.. await Schemas.CheckAsync(name, version, GetNumberedReferences(version), cancellation)];
        }
        else
        {
            var registered = await GetRegisteredVersionsAsync(name, cancellation);
            problems = await CheckCompatibilityLocallyAsync(name, version, [.. registered, .. pending], cancellation);
        }

        // Accept incompatible exported versions in a new subject. They may have been registered under another
        // compatibility level, and no client depends on a subject that does not exist yet.
        var isHistory = problems.Count > 0 && !exists && version.Number is not null;
        if (problems.Count > 0 && !isHistory)
        {
            plan.Reject(
                version,
                $"A schema of the subject '{name}' is not compatible ({_levels[name].Level}): {string.Join(" ", problems)}");
        }

        var mode = (await Schemas.Registry.GetAsync(RegistrySetting.Mode, name, cancellation)).InForce;
        if (mode != RegistrySetting.ReadWrite)
        {
            plan.Reject(version, $"The subject '{name}' takes no new version in the mode {mode}.");
        }

        var action = exists || pending.Count > 0 ? ChangeAction.Update : ChangeAction.Create;
        var historyNote = isHistory ? ", as history, though it is not compatible" : "";
        plan.Add(new(
            action,
            "subject",
            name,
            [$"a new version in {version.Type}, from line {version.Line}{historyNote}"],
            stop => isHistory ? RegisterUncheckedAsync(name, version, stop) : RegisterAsync(name, version, stop)));
    }

    private async Task RegisterAsync(string subject, SchemaResource version, CancellationToken cancellation) =>
        _versionNumbers[version] = await Schemas.RegisterAsync(
            subject, version, GetNumberedReferences(version), cancellation);

    private async Task RegisterUncheckedAsync(string subject, SchemaResource version, CancellationToken cancellation)
    {
        var subjectLevel = (await Schemas.Registry.GetAsync(Compatibility, subject, cancellation)).Own;
        try
        {
            await Schemas.Registry.SetAsync(Compatibility, subject, None, cancellation);
            await RegisterAsync(subject, version, cancellation);
        }
        finally
        {
            await Schemas.Registry.SetAsync(Compatibility, subject, subjectLevel, CancellationToken.None);
        }
    }

    private List<SchemaReference> GetNumberedReferences(SchemaResource version) =>
        _resolvedReferences[version].ConvertAll(
            target => new SchemaReference(target.Link.Name, target.Link.Subject, _versionNumbers[target.Schema]));

    private async Task<List<string>> CheckCompatibilityLocallyAsync(
        string subject, SchemaResource version, List<SchemaResource> before, CancellationToken cancellation)
    {
        var level = _levels[subject].Level;
        var schema = await ParseAsync(version);
        if (level == None)
        {
            return [];
        }

        var problems = new List<string>();
        var isTransitive = level.EndsWith("_TRANSITIVE", StringComparison.Ordinal);
        var comparedVersions = isTransitive ? before : before.TakeLast(1);
        foreach (var resource in comparedVersions)
        {
            var old = await ParseAsync(resource);
            if (!level.StartsWith("FORWARD", StringComparison.Ordinal))
            {
                problems.AddRange(schema.FindProblemsReading(old));
            }

            if (!level.StartsWith("BACKWARD", StringComparison.Ordinal))
            {
                problems.AddRange(old.FindProblemsReading(schema, new(ReaderIsOlder: true)));
            }
        }

        return problems;

        async Task<ParsedSchema> ParseAsync(SchemaResource candidate) => ParsedSchema.Parse(
            Enum.Parse<SchemaFormat>(candidate.Type, ignoreCase: true),
            candidate.Text,
            await LoadReferencedSchemasAsync(subject, candidate, new(ReferenceEqualityComparer.Instance), cancellation),
            isRegistered: candidate.Line == 0);
    }

    /// <param name="known">The visited versions. A null value marks one still in progress, to detect cycles.</param>
    private async Task<List<ReferencedSchema>> LoadReferencedSchemasAsync(
        string subject,
        SchemaResource version,
        Dictionary<SchemaResource, List<ReferencedSchema>?> known,
        CancellationToken cancellation)
    {
        if (!known.TryAdd(version, null))
        {
            return known[version] ?? throw new InvalidSchemaException("Its references go in a circle.");
        }

        var texts = new List<ReferencedSchema>();
        foreach (var target in await ResolveReferencesAsync(subject, version, cancellation))
        {
            texts.Add(
                new(target.Link.Name, target.Schema.Text, await LoadReferencedSchemasAsync(
                    target.Subject, target.Schema, known, cancellation)));
        }

        known[version] = texts;
        return texts;
    }

    /// <summary>
    /// Resolves a version's references. Version numbers differ between registries, so a matching version in the file
    /// takes precedence over one in the registry.
    /// </summary>
    private async Task<List<Target>> ResolveReferencesAsync(
        string subject, SchemaResource version, CancellationToken cancellation)
    {
        if (_resolvedReferences.TryGetValue(version, out var known))
        {
            return known;
        }

        var targets = new List<Target>();
        foreach (var link in version.References)
        {
            var name = ResolveSubjectName(subject, link);
            var isFromRegistry = version.Line == 0;
            var inFile = isFromRegistry ? [] : _wanted.GetValueOrDefault(name)?.Versions ?? [];
            var schema = FindByNumber(inFile, link)
                ?? FindByNumber(await GetRegisteredVersionsAsync(name, cancellation), link)
                ?? FindByPosition(name, inFile, link)
                ?? throw new InvalidSchemaException(
                    $"Neither the file nor the registry has the version of '{name}' that it refers to.");
            targets.Add(new(link, name, schema));
        }

        _resolvedReferences[version] = targets;
        return targets;
    }

    private static SchemaResource? FindByNumber(IEnumerable<SchemaResource> versions, SchemaLink link) =>
        versions.LastOrDefault(resource => link.Version is null || resource.Number == link.Version);

    /// <summary>In a new subject, a version without a number is known by its position in the file, from 1.</summary>
    private SchemaResource? FindByPosition(string subject, IEnumerable<SchemaResource> versions, SchemaLink link)
    {
        if (link.Version is not { } position || _existingSubjects.Contains(subject))
        {
            return null;
        }

        var version = versions.ElementAtOrDefault(position - 1);
        return version is { Number: null } ? version : null;
    }

    private async Task<List<SchemaResource>> GetRegisteredVersionsAsync(string subject, CancellationToken cancellation)
    {
        if (!_registered.TryGetValue(subject, out var versions))
        {
            versions = _existingSubjects.Contains(subject)
                ? await Schemas.ReadVersionsAsync(subject, cancellation)
                : [];
            _registered[subject] = versions;
            versions.ForEach(version => _versionNumbers[version] = version.Number!.Value);
        }

        return versions;
    }

    private sealed record Target(SchemaLink Link, string Subject, SchemaResource Schema);
}
