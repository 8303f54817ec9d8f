using System.Globalization;
using Milena.Client;

namespace Milena.Streams;

/// <summary>Describes the stores of tables.</summary>
internal static class Stores
{
    public static StoreDefinition DefineKeyValueStore<TKey, TValue>(
        string name,
        ISerde<TKey> keys,
        ISerde<TValue> values,
        Materialized<TKey, TValue>? options,
        bool isGlobal = false)
    {
        var topicSettings = options?.TopicSettings ?? new Dictionary<string, string>();
        if (options?.History is not null)
        {
            ThrowIfOwnStore(name, options, "a history");
            topicSettings = WithCompactionLag(options.TopicSettings, options.History.Value);
        }

        return new StoreDefinition<KeyValueStore<TKey, TValue>>(name, CreateStore)
        {
            IsGlobal = isGlobal,
            Keys = keys,
            IsLogged = options?.IsLogged ?? true,
            TopicSettings = topicSettings,
        };

        KeyValueStore<TKey, TValue> CreateStore(string store, TaskContext context, Changelog? changelog)
        {
            var map = CreateMap(context);
            var keySerde = options?.Keys ?? keys;
            var valueSerde = options?.Values ?? values;
            if (isGlobal)
            {
                return new GlobalStore<TKey, TValue>(store, map, keySerde, valueSerde, context);
            }

            if (options?.History is { } history)
            {
                return new VersionedStore<TKey, TValue>(store, map, history, keySerde, valueSerde, context, changelog);
            }

            return new KeyValueStore<TKey, TValue>(store, map, keySerde, valueSerde, context, changelog);
        }

        ByteMap CreateMap(TaskContext context)
        {
            var mapName = $"{name}-{context.Id}";
            if (options?.OwnStore is { } openOwnStore)
            {
                return new OwnMap(mapName, openOwnStore(mapName));
            }

            return context.Memory.CreateMap(mapName);
        }
    }

    /// <exception cref="ArgumentException">The options specify a custom store.</exception>
    public static void ThrowIfOwnStore<TKey, TValue>(string name, Materialized<TKey, TValue>? options, string feature)
    {
        if (options?.OwnStore is not null)
        {
            throw new ArgumentException(
                $"The store {name} has {feature}, and {nameof(options.OwnStore)} is for one value of each key. Use {nameof(StreamsOptions.Disk)}.",
                nameof(options));
        }
    }

    /// <exception cref="ArgumentException">The retention would delete windows before they close.</exception>
    public static StoreDefinition DefineWindowStore<TKey, TValue>(
        string name, Windows windows, ISerde<TKey> keys, ISerde<TValue> values, Materialized<TKey, TValue>? options,
        EmitStrategy emit = EmitStrategy.OnWindowUpdate)
    {
        ThrowIfOwnStore(name, options, "windows");
        var minRetention = windows.MinRetention;
        var retention = options?.Retention ?? minRetention;
        if (retention < minRetention)
        {
            throw new ArgumentException(
                $"The store {name} keeps windows for {retention}, and they are needed for {minRetention}: their size and the time for late records.",
                nameof(options));
        }

        WindowStore<TKey, TValue> CreateStore(string store, TaskContext context, Changelog? changelog)
        {
            var isOrderedByTime = emit == EmitStrategy.OnWindowClose;
            var entries = context.Memory.CreateWindows(
                $"{store}-{context.Id}", Milliseconds.Of(retention), isOrderedByTime);
            return new(store, entries, windows.Length, options?.Keys ?? keys, options?.Values ?? values, changelog);
        }

        return new StoreDefinition<WindowStore<TKey, TValue>>(name, CreateStore)
        {
            Keys = keys,
            IsLogged = options?.IsLogged ?? true,
            TopicSettings = options?.TopicSettings ?? new Dictionary<string, string>(),
            Retention = retention == TimeSpan.MaxValue ? null : retention,
            ClosesAfter = windows.Grace,
        };
    }

    /// <summary>
    /// Delays compaction by the history plus a day, so that it removes no version that is still needed.
    /// </summary>
    private static Dictionary<string, string> WithCompactionLag(
        IReadOnlyDictionary<string, string> settings, TimeSpan history)
    {
        var lag = history + TimeSpan.FromDays(1);
        var extended = new Dictionary<string, string>(settings);
        extended.TryAdd("min.compaction.lag.ms", lag.TotalMilliseconds.ToString("F0", CultureInfo.InvariantCulture));
        return extended;
    }
}
