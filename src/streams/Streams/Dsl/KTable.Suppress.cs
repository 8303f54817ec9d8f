namespace Milena.Streams;

/// <content>Holding changes back.</content>
public sealed partial class KTable<TKey, TValue>
{
    /// <summary>
    /// Holds back updates, and emits only the last one of each key: after a time limit, or when its window closes.
    /// </summary>
    /// <exception cref="StreamsException">
    /// The suppression waits for windows to close, but the table has no windows.
    /// </exception>
    public KTable<TKey, TValue> Suppress(Suppressed suppressed, string? name = null)
    {
        var wait = suppressed.Limit ?? GetWindowCloseDelay();
        // Unlike other steps, a named suppression consumes no name indexes.
        var nodeName = name ?? _builder.NewName("KTABLE-SUPPRESS-");
        var storeName = name is null ? _builder.NewStoreName("KTABLE-SUPPRESS-") : name + "-store";
        var defaultWhenFull = suppressed.UntilClose ? BufferFullStrategy.ShutDown : BufferFullStrategy.EmitEarly;
        var config = suppressed.Buffer with { WhenFull = suppressed.Buffer.WhenFull ?? defaultWhenFull };
        View.EnableOldValues(evenIfStored: true);
        var node = AddProcessor(
            nodeName, () => new Suppress<TKey, TValue>(storeName, suppressed, config, Milliseconds.Of(wait)));
        var keys = _keys ?? _builder.Serdes.For<TKey>();
        var values = _values ?? _builder.Serdes.For<TValue>();
        var definition = new StoreDefinition<SuppressBuffer<TKey, TValue>>(
            storeName, (bufferName, context, changelog) =>
            {
                var entries = context.Memory.CreateBuffer($"{bufferName}-{context.Id}");
                return new SuppressBuffer<TKey, TValue>(bufferName, entries, keys, values, context, changelog);
            })
        {
            IsLogged = config.IsLogged,
            AwaitsWindows = suppressed.UntilClose,
            TopicSettings = config.TopicSettings,
        };
        _builder.Topology.AddStore(definition, node);
        return new KTable<TKey, TValue>(
            _builder, node, new SuppressedView<TKey, TValue>(View, storeName), _keys, _values, _sources);
    }

    private TimeSpan GetWindowCloseDelay()
    {
        if (!typeof(IWindowed).IsAssignableFrom(typeof(TKey))
            || WindowClose.FindCloseDelay(_builder.Topology, _node) is not { } time)
        {
            throw new StreamsException(
                $"The table {_node.Name} has no windows that close. {nameof(Suppressed.UntilTimeLimit)} is for all tables.");
        }

        return time;
    }
}
