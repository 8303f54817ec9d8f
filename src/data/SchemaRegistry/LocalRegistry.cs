using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Milena.Client;
using Milena.Http;
using Milena.SchemaRegistry.Api;
using Milena.SchemaRegistry.Keys;
using Milena.SchemaRegistry.Mirroring;
using Milena.SchemaRegistry.Rules;
using Milena.Schemas;

namespace Milena.SchemaRegistry;

/// <summary>
/// The schemas of a cluster, for use within this process. It has the same state and rules as every
/// <see cref="RegistryServer"/> on the cluster, and needs no server.
/// </summary>
/// <remarks>
/// Calls wait until <see cref="Open"/> was called and the topic is read. A schema that was requested before is returned
/// synchronously, and in the default context without an allocation. The first registration creates the topic.
/// </remarks>
public sealed class LocalRegistry : ISchemaRegistry, IAsyncDisposable
{
    private readonly ConditionalWeakTable<SchemaVersion, RegisteredSchema> _responses = [];

    /// <summary>The results of <see cref="FindLostEncryption"/>, which is called for each record.</summary>
    private readonly ConditionalWeakTable<RegistryState, ConcurrentDictionary<(string, ContextId), string?>> _losses =
        [];

    private readonly ConditionalWeakTable<RegistryState, EncryptedSubjects> _encryptedSubjects = [];

    public LocalRegistry(RegistryOptions? options = null, ILoggerFactory? logs = null)
    {
        options ??= new RegistryOptions();
        Log = new RegistryLog(options, (logs ?? NullLoggerFactory.Instance).CreateLogger("Milena.SchemaRegistry"));
        Keys = new KeyLog(Log, options);
        Compatibility = new Compatibility(Reader);
        Hazards = new VersionHazards(Reader);
        Registration = new Registration(Reader, Compatibility, ChooseNewId);
    }

    internal RegistryLog Log { get; }

    internal KeyLog Keys { get; }

    internal VersionHazards Hazards { get; }

    internal AmbiguousLookups AmbiguousLookups { get; } = new();

    internal SchemaReader Reader { get; } = new();

    internal Compatibility Compatibility { get; }

    internal Registration Registration { get; }

    /// <summary>Starts reading the topic. Call it once.</summary>
    /// <param name="client">The cluster's client. The caller disposes it after the registry.</param>
    public void Open(MilenaClient client) => Log.Open(client, createTopic: false);

    public ValueTask<RegisteredSchema> GetAsync(
        int id, string? subject = null, CancellationToken cancellation = default)
    {
        var context = subject is null ? SubjectName.DefaultContext : SubjectName.ContextOf(subject);
        var key = new ContextId(context, id);
        if (FindCachedResponse(Log.State, key) is { } cached)
        {
            return new ValueTask<RegisteredSchema>(cached);
        }

        return new ValueTask<RegisteredSchema>(ReadSchemaAsync(key, cancellation));
    }

    public ValueTask<RegisteredSchema> GetAsync(Guid guid, CancellationToken cancellation = default)
    {
        var state = Log.State;
        if (state.FindId(guid) is { } key && FindCachedResponse(state, key) is { } cached)
        {
            return new ValueTask<RegisteredSchema>(cached);
        }

        return new ValueTask<RegisteredSchema>(ReadSchemaAsync(guid, cancellation));
    }

    public ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version = null, CancellationToken cancellation = default) =>
        GetVersionAsync(subject, version, check: null, cancellation);

    public ValueTask<RegisteredSchema> FindAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        FindAsync(subject, schema, normalize, check: null, cancellation);

    public ValueTask<RegisteredSchema> RegisterAsync(
        string subject, SchemaDefinition schema, bool normalize = false, CancellationToken cancellation = default) =>
        RegisterAsync(subject, schema, normalize, check: null, cancellation);

    public ValueTask DeleteSubjectAsync(string subject, CancellationToken cancellation = default) =>
        DeleteSubjectAsync(subject, check: null, cancellation);

    /// <summary>A view of the registry that allows an authenticated client only what it may do over HTTP.</summary>
    public ISchemaRegistry For(HttpCaller caller) => new GuardedRegistry(this, caller);

    /// <param name="check">
    /// Called with the subject after aliases are resolved, and throws if it may not be used; null to allow all.
    /// </param>
    internal async ValueTask<RegisteredSchema> GetVersionAsync(
        string subject, int? version, Action<string>? check, CancellationToken cancellation) =>
        await TranslateErrorsAsync(
            async () =>
            {
                var state = await Log.ReadAsync(cancellation);
                var resolvedSubject = ResolveAndAuthorize(state, subject, check);
                var number = version ?? VersionNumber.Latest;
                return ToRegisteredSchema(
                    state, VersionNumber.Find(state, resolvedSubject, number, withDeleted: false));
            },
            cancellation);

    /// <inheritdoc cref="GetVersionAsync(string, int?, Action{string}?, CancellationToken)" path="/param"/>
    internal async ValueTask<RegisteredSchema> FindAsync(
        string subject,
        SchemaDefinition schema,
        bool normalize,
        Action<string>? check,
        CancellationToken cancellation) =>
        await TranslateErrorsAsync(
            async () =>
            {
                var state = await Log.ReadAsync(cancellation);
                var resolvedSubject = ResolveAndAuthorize(state, subject, check);
                var request = SchemaRequest.Of(schema);
                var version = Registration.GetVersionBySchema(
                    state, resolvedSubject, request, normalize, withDeleted: false);
                return ToRegisteredSchema(state, version);
            },
            cancellation);

    /// <inheritdoc cref="GetVersionAsync(string, int?, Action{string}?, CancellationToken)" path="/param"/>
    internal async ValueTask<RegisteredSchema> RegisterAsync(
        string subject,
        SchemaDefinition schema,
        bool normalize,
        Action<string>? check,
        CancellationToken cancellation) =>
        await TranslateErrorsAsync(
            async () =>
            {
                var request = SchemaRequest.Of(schema);
                var version = await Log.RegisterAsync(
                    state =>
                        Registration.Register(state, ResolveAndAuthorize(state, subject, check), request, normalize),
                    cancellation);
                var newest = Log.State;
                return ToRegisteredSchema(
                    newest, newest.VersionsOf(version.Subject).GetValueOrDefault(version.Version, version));
            },
            cancellation);

    /// <inheritdoc cref="GetVersionAsync(string, int?, Action{string}?, CancellationToken)" path="/param"/>
    internal async ValueTask DeleteSubjectAsync(
        string subject, Action<string>? check, CancellationToken cancellation) => await TranslateErrorsAsync(
        async () =>
        {
            IReadOnlyList<int>? versionsOfEarlierAttempt = null;
            return await Log.WriteAsync(
                state =>
                {
                    var change = Deletion.DeleteSubject(
                        state, ResolveAndAuthorize(state, subject, check), permanent: false, versionsOfEarlierAttempt);
                    versionsOfEarlierAttempt = change.Result;
                    return change;
                },
                cancellation,
                needsWrittenState: true);
        },
        cancellation);

    /// <summary>Looks up a record's schema in memory, without catching up with the topic. Never waits.</summary>
    /// <returns>Null if this registry does not know the schema.</returns>
    /// <exception cref="RegistryException">The schema is registered, but cannot be parsed.</exception>
    public RegisteredSchema? Peek(SchemaFrame frame)
    {
        var state = Log.State;
        try
        {
            if (FindContextId(state, frame) is not { } key || !state.ById.TryGetValue(key, out var versions))
            {
                return null;
            }

            return FindCachedResponse(state, key) ?? GetOrCacheResponse(state, versions[0]);
        }
        catch (Exception e) when (RegistryErrors.FromException(e) is { } error)
        {
            throw new RegistryException(error.ErrorCode, error.Message, e);
        }
    }

    /// <summary>
    /// Whether a record's schema is registered under the subject, in the default context. Checks only the state in
    /// memory.
    /// </summary>
    public bool Has(string subject, SchemaFrame frame, bool withDeleted = false)
    {
        var state = Log.State;
        return FindContextId(state, frame) is { } key
            && state.ById.TryGetValue(key, out var versions)
            && versions.Exists(version => (withDeleted || !version.Deleted) && version.Subject == subject);
    }

    /// <summary>The subject whose versions apply to a topic's keys or values, in the state in memory.</summary>
    public string FindSubjectOf(string topic, bool isKey) => GetEncryptedSubjects().FindSubjectOf(topic, isKey);

    /// <summary>Whether a subject's newest version encrypts data, in the state in memory.</summary>
    public bool Encrypts(string subject) => GetEncryptedSubjects().Contains(subject);

    /// <summary>Whether a topic's records may belong to a subject that encrypts, in the state in memory.</summary>
    public bool MayEncryptRecordsOf(string topic) => GetEncryptedSubjects().MayApplyTo(topic);

    /// <summary>Compares a record's schema with the newest version of a subject, in the state in memory.</summary>
    /// <returns>A clause on what the schema encrypts less; null if nothing, or if the subject lacks it.</returns>
    /// <exception cref="RegistryException">A schema is registered, but cannot be parsed.</exception>
    public string? FindLostEncryption(string subject, SchemaFrame frame)
    {
        var state = Log.State;
        if (FindContextId(state, frame) is not { } id)
        {
            return null;
        }

        var losses = _losses.GetOrCreateValue(state);
        if (!losses.TryGetValue((subject, id), out var loss))
        {
            loss = CompareEncryption(state, subject, id);
            losses[(subject, id)] = loss;
        }

        return loss;
    }

    /// <summary>Reads all changes that any registry of the cluster has acknowledged before this call.</summary>
    /// <exception cref="RegistryException">The cluster does not respond.</exception>
    public async Task CatchUpAsync(CancellationToken cancellation = default)
    {
        try
        {
            await Log.ReadAsync(cancellation, neverFromMemory: true);
        }
        catch (Exception e) when (RegistryErrors.FromException(e) is { } error)
        {
            throw new RegistryException(error.ErrorCode, error.Message, e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Keys.DisposeAsync();
        await Log.DisposeAsync();
    }

    private EncryptedSubjects GetEncryptedSubjects() =>
        _encryptedSubjects.GetOrAdd(Log.State, static (state, reader) => new EncryptedSubjects(reader, state), Reader);

    private string? CompareEncryption(RegistryState state, string subject, ContextId id)
    {
        try
        {
            var version = state.VersionsOf(subject).Values.LastOrDefault(candidate => candidate.Id == id.Id);
            return version is null ? null : EncryptionGuard.FindLostEncryption(Reader, state, version);
        }
        catch (Exception e) when (RegistryErrors.FromException(e) is { } error)
        {
            throw new RegistryException(error.ErrorCode, error.Message, e);
        }
    }

    private static ContextId? FindContextId(RegistryState state, SchemaFrame frame) => frame switch
    {
        { Id: { } id } => new ContextId(SubjectName.DefaultContext, id),
        { Guid: { } guid } => state.FindId(guid),
        _ => null,
    };

    /// <summary>
    /// The cached response for an id. It is attached to the version, so it is freed when the schema is permanently
    /// deleted.
    /// </summary>
    private RegisteredSchema? FindCachedResponse(RegistryState state, ContextId key)
    {
        if (state.ById.TryGetValue(key, out var versions) && _responses.TryGetValue(versions[0], out var cached))
        {
            return cached;
        }

        return null;
    }

    private RegisteredSchema GetOrCacheResponse(RegistryState state, SchemaVersion version) =>
        _responses.GetValue(version, key => ToRegisteredSchema(state, key) with { Subject = null, Version = null });

    // Separate methods, because a lambda would make the callers above allocate even on the path that does not use it.
    private Task<RegisteredSchema> ReadSchemaAsync(ContextId key, CancellationToken cancellation) =>
        ReadSchemaAsync(
            state => state.ById.ContainsKey(key) ? key : null,
            () => Log.ReadStateWithSchemaAsync(key, cancellation),
            () => RegistryErrors.SchemaNotFound(key.Id),
            cancellation);

    private Task<RegisteredSchema> ReadSchemaAsync(Guid guid, CancellationToken cancellation) =>
        ReadSchemaAsync(
            state => state.FindId(guid),
            () => Log.ReadStateWithGuidAsync(guid, cancellation),
            () => RegistryErrors.SchemaNotFound(guid),
            cancellation);

    /// <summary>Responds from memory if the schema is known, because the schema of an id never changes.</summary>
    private Task<RegisteredSchema> ReadSchemaAsync(
        Func<RegistryState, ContextId?> findId,
        Func<Task<RegistryState>> readNewest,
        Func<Exception> notFound,
        CancellationToken cancellation) =>
        TranslateErrorsAsync(
            async () =>
            {
                var state = Log.State;
                if (findId(state) is null)
                {
                    state = await readNewest();
                }

                var id = findId(state) ?? throw notFound();
                return GetOrCacheResponse(state, state.ById[id][0]);
            },
            cancellation);

    private static string ResolveAndAuthorize(RegistryState state, string subject, Action<string>? check)
    {
        var resolved = state.ResolveAlias(SubjectName.Qualify(null, subject));
        check?.Invoke(resolved);
        return resolved;
    }

    private RegisteredSchema ToRegisteredSchema(RegistryState state, SchemaVersion version) =>
        new(version.Id, SchemaGuid.Of(version), version.Subject, version.Version, Reader.Read(state, version))
        {
            Rules = SchemaRules.Of(version.Metadata, version.RuleSet),
        };

    private static async Task<T> TranslateErrorsAsync<T>(Func<Task<T>> operation, CancellationToken cancellation)
    {
        try
        {
            return await operation();
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new RegistryException(0, "The registry has ended.", e);
        }
        catch (Exception e) when (RegistryErrors.FromException(e) is { } error)
        {
            throw new RegistryException(error.ErrorCode, error.Message, e);
        }
    }

    /// <returns>A negative number if all ids are used.</returns>
    private int ChooseNewId(RegistryState state, string context)
    {
        var id = RegistryMirror.NewId(state.NextId(context), Log.Options);
        var lostIds = state.LostIds.Count(context, Log.Forks);
        for (var skipped = 0; skipped < lostIds && id > 0; skipped++)
        {
            id = RegistryMirror.NewId(id + 1, Log.Options);
        }

        return id;
    }
}
