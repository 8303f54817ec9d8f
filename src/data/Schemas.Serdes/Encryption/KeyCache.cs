using System.Collections.Concurrent;
using Milena.Schemas.Rules;

namespace Milena.Schemas.Serdes;

/// <summary>
/// Holds decrypted data keys for a limited time, so that a key that is deleted in the registry stops working.
/// Thread-safe.
/// </summary>
/// <remarks>
/// A serde prepares a record asynchronously, and then writes or reads it at once. The preparation fetches every key
/// that is older than <see cref="SchemaRegistryOptions.KeyMaxAge"/>, and fails if the registry does not respond.
/// Writing and reading use only cached keys.
/// </remarks>
internal sealed class KeyCache(KeyRegistry registry, SchemaRegistryOptions options)
{
    /// <summary>How long a key stays usable after its maximum age, for records that were just prepared.</summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromMinutes(5);

    /// <summary>A registry deletes a key permanently no earlier than this after its soft deletion.</summary>
    private static readonly TimeSpan MaxWriteKeyAge = TimeSpan.FromMinutes(1);

    private readonly EarlyErasureCounts _earlyErasures = new(registry, options.Time);
    private readonly ConcurrentDictionary<(string Subject, KeyName Name), Entry> _entries = new();
    private readonly ConcurrentDictionary<(string Subject, KeyName Name), Lazy<Task>> _pendingFetches = new();
    private long _lastEvictionTimestamp = options.Time.GetTimestamp();

    public Prepared GetPreparedKeys(string subject) => new(this, subject);

    /// <summary>Fetches the keys that rules need for one record.</summary>
    /// <param name="names">The key of each rule, as in <see cref="DataRules.Keys"/>.</param>
    /// <param name="run">
    /// Runs the rules on the record. Only called if a key depends on the record, to find out which it is.
    /// </param>
    /// <exception cref="RegistryException">The registry does not respond.</exception>
    public async ValueTask PrepareAsync(
        string subject, IReadOnlyList<KeyName?> names, Action<IDataKeys> run, CancellationToken cancellation)
    {
        var dependsOnRecord = names.Contains(null);
        if (!dependsOnRecord)
        {
            foreach (var name in names.Where(name => !IsFresh(subject, name!)))
            {
                await StartOrJoinFetchAsync(subject, name!, cancellation).ConfigureAwait(false);
            }

            return;
        }

        var probe = new Probe(this, subject);
        var writeKeyCount = 0;
        while (probe.FindMissing(run) is { } missing)
        {
            if (missing.Version is null)
            {
                writeKeyCount++;
            }

            // Each rule needs at most one key to write. More keys mean that the owner changes on every run, and this
            // loop would create keys forever.
            if (writeKeyCount > names.Count)
            {
                throw new FormatException(
                    "The field that names the owner of the key changes each time that the value is serialized.");
            }

            await StartOrJoinFetchAsync(subject, missing, cancellation).ConfigureAwait(false);
        }

        foreach (var name in probe.OwnerKeysToWrite)
        {
            var erasures = await CountEarlyErasuresAsync(name, cancellation).ConfigureAwait(false);
            if (erasures is not null && _entries.GetValueOrDefault((subject, name))?.EarlyErasures != erasures)
            {
                await StartOrJoinFetchAsync(subject, name, cancellation).ConfigureAwait(false);
            }
        }
    }

    private static bool IsOwnerKeyToWrite(KeyName name) => name is { Owner: not null, Version: null };

    private ValueTask<long?> CountEarlyErasuresAsync(KeyName name, CancellationToken cancellation) =>
        IsOwnerKeyToWrite(name) ? _earlyErasures.GetAsync(name.Kek, cancellation) : ValueTask.FromResult<long?>(null);

    /// <summary>
    /// Whether a cached entry can be used without fetching it again. A cached "not found" never can: a writer may
    /// create the key at any moment, and that writer's records must be readable immediately.
    /// </summary>
    private bool IsFresh(string subject, KeyName name)
    {
        if (!_entries.TryGetValue((subject, name), out var entry) || entry.IsAbsent)
        {
            return false;
        }

        var age = options.Time.GetElapsedTime(entry.AskedAt);
        var isForWriting = name.Version is null;
        return age < options.KeyMaxAge && (!isForWriting || age < MaxWriteKeyAge);
    }

    private Task StartOrJoinFetchAsync(string subject, KeyName name, CancellationToken cancellation)
    {
        var fetch = _pendingFetches.GetOrAdd(
            (subject, name), key => new Lazy<Task>(() => FetchAndCacheKeyAsync(key.Subject, key.Name)));
        return fetch.Value.WaitAsync(cancellation);
    }

    private async Task FetchAndCacheKeyAsync(string subject, KeyName name)
    {
        var requestedAt = options.Time.GetTimestamp();
        long? erasures = null;
        try
        {
            EvictExpiredKeys(requestedAt);
            erasures = await CountEarlyErasuresAsync(name, CancellationToken.None).ConfigureAwait(false);
            var key = await registry.FetchAsync(subject, name).ConfigureAwait(false);
            _entries[(subject, name)] = new Entry(requestedAt, erasures, key, Problem: null);
        }
        catch (FormatException e)
        {
            _entries[(subject, name)] = new Entry(requestedAt, erasures, Key: null, Problem: e);
        }
        finally
        {
            _pendingFetches.TryRemove((subject, name), out _);
        }
    }

    /// <summary>Removes expired keys. The cache could otherwise grow by one key for every data owner.</summary>
    private void EvictExpiredKeys(long now)
    {
        if (options.Time.GetElapsedTime(Volatile.Read(ref _lastEvictionTimestamp), now) >= GracePeriod)
        {
            Volatile.Write(ref _lastEvictionTimestamp, now);
            foreach (var entry in _entries.Where(entry => IsPastGracePeriod(entry.Value)))
            {
                _entries.TryRemove(entry);
            }
        }
    }

    private bool IsPastGracePeriod(Entry entry) =>
        options.Time.GetElapsedTime(entry.AskedAt) - GracePeriod >= options.KeyMaxAge;

    private DataKey GetCachedKey(string subject, KeyName name)
    {
        if (!_entries.TryGetValue((subject, name), out var entry) || IsPastGracePeriod(entry))
        {
            throw new InvalidOperationException(
                "A record with encrypted data has to be prepared right before it is written or read.");
        }

        if (entry.Key is not null)
        {
            return entry.Key;
        }

        if (entry.Problem is not null)
        {
            throw new FormatException(entry.Problem.Message, entry.Problem);
        }

        var keySubject = name.Owner is null ? subject : $"{subject}@{name.Owner}";
        throw new FormatException($"The registry has no data key of '{keySubject}' under the key '{name.Kek}'.");
    }

    /// <param name="EarlyErasures">The count before the key was fetched. Another one makes the key doubtful.</param>
    private sealed record Entry(long AskedAt, long? EarlyErasures, DataKey? Key, FormatException? Problem)
    {
        public bool IsAbsent => Key is null && Problem is null;
    }

    /// <summary>The keys for one record.</summary>
    public sealed class Prepared(KeyCache cache, string subject) : IDataKeys
    {
        public bool HasProvidedKey { get; private set; }

        public DataKey Find(KeyName name)
        {
            var key = cache.GetCachedKey(subject, name);
            HasProvidedKey = true;
            return key;
        }

        public void ReportMismatch(KeyName name)
        {
            // The preparation has already fetched the key again.
        }
    }

    /// <summary>Aborts a run of the rules at the first key that has to be fetched. It reports each key once.</summary>
    private sealed class Probe(KeyCache cache, string subject) : IDataKeys
    {
        private readonly HashSet<KeyName> _reportedKeys = [];
        private KeyName? _missing;

        public HashSet<KeyName> OwnerKeysToWrite { get; } = [];

        public KeyName? FindMissing(Action<IDataKeys> run)
        {
            _missing = null;
            try
            {
                run(this);
            }
            catch (Exception e) when (_missing is not null || e is FormatException)
            {
                // A record that is refused here is refused again when it is written or read, and the rule's action is
                // taken then.
            }

            return _missing;
        }

        public DataKey Find(KeyName name)
        {
            if (IsOwnerKeyToWrite(name))
            {
                OwnerKeysToWrite.Add(name);
            }

            if (!cache.IsFresh(subject, name))
            {
                AbortUnlessReported(name);
            }

            return cache.GetCachedKey(subject, name);
        }

        /// <summary>An owner who was forgotten and has returned has a new key under the same name.</summary>
        public void ReportMismatch(KeyName name)
        {
            if (name.Owner is not null)
            {
                AbortUnlessReported(name);
            }
        }

        private void AbortUnlessReported(KeyName name)
        {
            if (_reportedKeys.Add(name))
            {
                _missing = name;
                throw new OperationCanceledException();
            }
        }
    }
}
