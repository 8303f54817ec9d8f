namespace Milena.Streams;

/// <content>Calls of services.</content>
public sealed partial class KStream<TKey, TValue>
{
    /// <summary>Gives each record the value that a service answers with.</summary>
    /// <param name="map">It is called on any thread, for several records at once, but never for two of the same key: they keep their order.</param>
    /// <param name="calls">How many run at once, and what becomes of those that fail; null for the defaults.</param>
    /// <remarks>
    /// A record is committed when its call and those of all records before it have ended; after a failure of the application, calls may be made again. What steps before this one
    /// have let go of by then, such as a join's record that found no partner, comes again only if it has gone through a topic: <see cref="Repartition"/>.
    /// </remarks>
    public KStream<TKey, TNewValue> MapValuesAsync<TNewValue>(Func<TValue, CancellationToken, Task<TNewValue>> map, AsyncCalls? calls = null, string? name = null) =>
        MapValuesAsync((_, value, cancellation) => map(value, cancellation), calls, name);

    /// <inheritdoc cref="MapValuesAsync{TNewValue}(Func{TValue, CancellationToken, Task{TNewValue}}, AsyncCalls, string)"/>
    public KStream<TKey, TNewValue> MapValuesAsync<TNewValue>(Func<TKey, TValue, CancellationToken, Task<TNewValue>> map, AsyncCalls? calls = null, string? name = null) =>
        new(
            _builder,
            Call(async (record, cancellation) => record.With(Maybe.Of(await map(record.Key, record.Value, cancellation).ConfigureAwait(false))), calls, name),
            _keys,
            null,
            _sources,
            _isRekeyed);

    /// <summary>Gives each record the key and value that a service answers with. Those with equal keys before the call keep their order.</summary>
    /// <inheritdoc cref="MapValuesAsync{TNewValue}(Func{TValue, CancellationToken, Task{TNewValue}}, AsyncCalls, string)" path="/*[not(self::summary)]"/>
    public KStream<TNewKey, TNewValue> SelectAsync<TNewKey, TNewValue>(
        Func<TKey, TValue, CancellationToken, Task<(TNewKey Key, TNewValue Value)>> map, AsyncCalls? calls = null, string? name = null)
    {
        async Task<Record<TNewKey, TNewValue>> CallAsync(Record<TKey, TValue> record, CancellationToken cancellation)
        {
            var (key, value) = await map(record.Key, record.Value, cancellation).ConfigureAwait(false);
            return new Record<TNewKey, TNewValue>(Maybe.Of(key), Maybe.Of(value), record.TimestampMs, record.Headers);
        }

        return new KStream<TNewKey, TNewValue>(_builder, Call(CallAsync, calls, name), null, null, _sources, isRekeyed: true);
    }

    private NodeDefinition Call<TNewKey, TNewValue>(Func<Record<TKey, TValue>, CancellationToken, Task<Record<TNewKey, TNewValue>>> call, AsyncCalls? calls, string? name)
    {
        var options = calls ?? new AsyncCalls();
        options.Check();
        return Add(_builder.NameOf(name, "KSTREAM-ASYNC-"), () => new AsyncStep<TKey, TValue, TNewKey, TNewValue>(call, options, Keys));
    }
}
