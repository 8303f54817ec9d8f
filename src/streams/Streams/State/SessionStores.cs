using Milena.Client;

namespace Milena.Streams;

/// <summary>Describes the stores of tables with sessions.</summary>
internal static class SessionStores
{
    /// <exception cref="ArgumentException">The retention would delete sessions before they close.</exception>
    public static StoreDefinition DefineSessionStore<TKey, TValue>(
        string name,
        SessionWindows windows,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        Materialized<TKey, TValue>? options,
        EmitStrategy emit)
    {
        Stores.ThrowIfOwnStore(name, options, "sessions");
        var retention = options?.Retention ?? windows.ClosesAfter;
        if (retention < windows.ClosesAfter)
        {
            throw new ArgumentException(
                $"The store {name} keeps sessions for {retention}, and they take records for {windows.ClosesAfter}: "
                    + "their gap and the time for late records.", nameof(options));
        }

        // Add a millisecond, because a session's end is inclusive: it still accepts records at the last millisecond of
        // the retention.
        var retentionMs = Milliseconds.Add(Milliseconds.Of(retention), 1);
        SessionStore<TKey, TValue> CreateStore(string store, TaskContext context, Changelog? changelog)
        {
            var isOrderedByTime = emit == EmitStrategy.OnWindowClose;
            var entries = context.Memory.CreateWindows($"{store}-{context.Id}", retentionMs, isOrderedByTime);
            return new(store, entries, options?.Keys ?? keys, options?.Values ?? values, changelog);
        }

        return new StoreDefinition<SessionStore<TKey, TValue>>(name, CreateStore)
        {
            Keys = keys,
            IsLogged = options?.IsLogged ?? true,
            TopicSettings = options?.TopicSettings ?? new Dictionary<string, string>(),
            Retention = retention == TimeSpan.MaxValue ? null : retention,
            ClosesAfter = windows.ClosesAfter,
        };
    }
}
