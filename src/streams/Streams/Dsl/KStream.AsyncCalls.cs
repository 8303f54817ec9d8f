namespace Milena.Streams;

/// <content>Asynchronous mapping, for example with requests to external services.</content>
public sealed partial class KStream<TKey, TValue>
{
    /// <summary>Maps each value with an asynchronous call, such as a request to a service.</summary>
    /// <param name="map">
    /// Runs on any thread and for several records at once, but never for two records with the same key, so these keep
    /// their order.
    /// </param>
    /// <param name="calls">Concurrency and retry options; null for the defaults.</param>
    /// <remarks>
    /// A record is committed when its call and the calls of all earlier records have ended. After a failure of the
    /// application, calls may be repeated. A record that an earlier step has already released from its state, such as
    /// an unmatched record of a join, is processed again only if it has passed through a topic: see
    /// <see cref="Repartition"/>.
    /// </remarks>
    public KStream<TKey, TNewValue> MapValuesAsync<TNewValue>(
        Func<TValue, CancellationToken, Task<TNewValue>> map, AsyncCalls? calls = null, string? name = null) =>
        MapValuesAsync((_, value, cancellation) => map(value, cancellation), calls, name);

    /// <inheritdoc cref="MapValuesAsync{TNewValue}(Func{TValue, CancellationToken, Task{TNewValue}}, AsyncCalls, string)"/>
    public KStream<TKey, TNewValue> MapValuesAsync<TNewValue>(
        Func<TKey, TValue, CancellationToken, Task<TNewValue>> map, AsyncCalls? calls = null, string? name = null)
    {
        async Task<Record<TKey, TNewValue>> MapRecordAsync(Record<TKey, TValue> record, CancellationToken cancellation)
        {
            var value = await map(record.Key, record.Value, cancellation).ConfigureAwait(false);
            return record.With(Maybe.Of(value));
        }

        var node = AddAsyncStep(MapRecordAsync, calls, name);
        return new(_builder, node, _keys, values: null, _sources, _isRekeyed);
    }

    /// <summary>
    /// Maps each key and value with an asynchronous call. Records that had equal keys before the call keep their order.
    /// </summary>
    /// <inheritdoc cref="MapValuesAsync{TNewValue}(Func{TValue, CancellationToken, Task{TNewValue}}, AsyncCalls,
    /// string)"
    ///     path="/*[not(self::summary)]"/>
    public KStream<TNewKey, TNewValue> SelectAsync<TNewKey, TNewValue>(
        Func<TKey, TValue, CancellationToken, Task<(TNewKey Key, TNewValue Value)>> map,
        AsyncCalls? calls = null,
        string? name = null)
    {
        async Task<Record<TNewKey, TNewValue>> MapRecordAsync(
            Record<TKey, TValue> record, CancellationToken cancellation)
        {
            var (key, value) = await map(record.Key, record.Value, cancellation).ConfigureAwait(false);
            return new Record<TNewKey, TNewValue>(Maybe.Of(key), Maybe.Of(value), record.TimestampMs, record.Headers);
        }

        return new KStream<TNewKey, TNewValue>(
            _builder, AddAsyncStep(MapRecordAsync, calls, name), keys: null, values: null, _sources, isRekeyed: true);
    }

    private NodeDefinition AddAsyncStep<TNewKey, TNewValue>(
        Func<Record<TKey, TValue>, CancellationToken, Task<Record<TNewKey, TNewValue>>> call,
        AsyncCalls? calls,
        string? name)
    {
        var options = calls ?? new AsyncCalls();
        options.Validate();
        return AddProcessor(
            _builder.ResolveName(name, "KSTREAM-ASYNC-"),
            () => new AsyncStep<TKey, TValue, TNewKey, TNewValue>(call, options, Keys));
    }
}
