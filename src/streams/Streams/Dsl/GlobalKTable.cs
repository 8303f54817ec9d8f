namespace Milena.Streams;

/// <summary>The last value of each key of a topic. Each instance of the application has a full copy.</summary>
public sealed class GlobalKTable<TKey, TValue>
{
    internal GlobalKTable(string store) => Store = store;

    /// <summary>The name of its store.</summary>
    public string Store { get; }

    internal ValueGetter<TKey, TValue> CreateGetter() => new StoredView<TKey, TValue>(Store).CreateGetter();
}
