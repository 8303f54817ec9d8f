using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Milena.Client;

namespace Milena.Streams;

/// <summary>The formats that both sides of a foreign-key join use.</summary>
/// <param name="Topic">The subscription topic. Serdes that use schemas derive their subject names from it.</param>
internal sealed record ForeignKeySerdes<TKey, TValue, TOtherKey>(
    ISerde<TKey> Keys, ISerde<TValue> Values, ISerde<TOtherKey> OtherKeys, string Topic)
{
    // The suffixes stand for primary key, value hash and foreign key.
    public SerdeBytes<TKey> CreateKeys() => new(Keys, Topic + "-pk", isKey: true);

    public SerdeBytes<TValue> CreateValues() => new(Values, Topic + "-vh", isKey: false);

    public SerdeBytes<TOtherKey> CreateOtherKeys() => new(OtherKeys, Topic + "-fk", isKey: true);
}

/// <summary>
/// Subscribes an entry to its foreign key at the other table, and unsubscribes it from its previous foreign key.
/// </summary>
/// <param name="senders">
/// The instances of this step by task, so that the join's last step can find the one in its task.
/// </param>
internal sealed class ForeignKeySend<TKey, TValue, TOtherKey>(
    Func<TKey, TValue, TOtherKey?> foreignKey, ForeignKeySerdes<TKey, TValue, TOtherKey> serdes, bool isLeft,
    ConditionalWeakTable<TaskContext, ForeignKeySend<TKey, TValue, TOtherKey>> senders)
    : Operator<TKey, Change<TValue>, TOtherKey, ForeignKeySubscription<TKey>>
{
    private readonly SerdeBytes<TOtherKey> _otherKeys = serdes.CreateOtherKeys();
    private readonly SerdeBytes<TValue> _values = serdes.CreateValues();
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        senders.Add(context, this);
    }

    /// <summary>Subscribes an existing entry again, and requests a response even if it has no partner.</summary>
    /// <returns>False if the entry has no foreign key, so that no response will arrive.</returns>
    public bool TryResubscribe(in Record<TKey, TValue> entry)
    {
        var key = Maybe.Of(foreignKey(entry.Key, entry.Value));
        if (key.Has)
        {
            SendSubscription(entry, key, SubscriptionKind.Respond, HashValue(entry.Value));
        }

        return key.Has;
    }

    public override void Receive(in Record<TKey, Change<TValue>> record)
    {
        var change = record.Value;
        if (!change.IsLatest)
        {
            _context.Drop("a join of tables is of the latest values");
            return;
        }

        _context.IsOnOldValue = true;
        var oldForeignKey = change.Old.Has ? Maybe.Of(foreignKey(record.Key, change.Old.Value)) : default;
        _context.IsOnOldValue = false;
        var newForeignKey = change.New.Has ? Maybe.Of(foreignKey(record.Key, change.New.Value)) : default;
        UInt128? hash = change.New.Has ? HashValue(change.New.Value) : null;

        // In a left join, an entry without a foreign key has a result too, so it asks for a response under a null key.
        var unsubscribes = oldForeignKey.Has && !AreKeysEqual(oldForeignKey, newForeignKey);
        var hasOrHadValue = change.New.Has || change.Old.Has;
        var needsLeftResult = isLeft && hasOrHadValue;
        var subscribes = newForeignKey.Has || needsLeftResult;
        if (unsubscribes)
        {
            // One change must produce only one response. If a new subscription follows, that one requests it.
            var kind = subscribes ? SubscriptionKind.Forget : SubscriptionKind.ForgetAndRespond;
            SendSubscription(record, oldForeignKey, kind, hash);
        }

        if (subscribes)
        {
            // An inner join needs a response without a value only to delete the result of the previous foreign key.
            var kind = isLeft || unsubscribes ? SubscriptionKind.Respond : SubscriptionKind.RespondIfFound;
            SendSubscription(record, newForeignKey, kind, hash);
        }
        else if (change.New.Has)
        {
            _context.Drop(DroppedRecords.NoForeignKey);
        }
    }

    private void SendSubscription<T>(
        in Record<TKey, T> record, in Maybe<TOtherKey> key, SubscriptionKind kind, UInt128? hash)
    {
        var subscription = new ForeignKeySubscription<TKey>(hash, kind, record.Key, _context.Id.Partition);
        var value = new Maybe<ForeignKeySubscription<TKey>>(subscription);
        Forward(new Record<TOtherKey, ForeignKeySubscription<TKey>>(key, value, record.TimestampMs, record.Headers));
    }

    private UInt128 HashValue(TValue value)
    {
        using var bytes = _values.Write(value);
        return Murmur3.Hash(bytes.Span);
    }

    private bool AreKeysEqual(in Maybe<TOtherKey> oldKey, in Maybe<TOtherKey> newKey)
    {
        if (!newKey.Has)
        {
            return false;
        }

        using var first = _otherKeys.Write(oldKey.Value);
        using var second = _otherKeys.Write(newKey.Value);
        return first.Span.SequenceEqual(second.Span);
    }
}

/// <summary>The subscriptions to each key of a table.</summary>
/// <remarks>
/// A key of the store:
/// <code>
/// int32  length of the foreign key, big-endian
/// bytes  foreign key
/// bytes  key of the subscriber
/// </code>
/// </remarks>
internal sealed class Subscribers<TKey, TOtherKey>(string store, SerdeBytes<TKey> keys, SerdeBytes<TOtherKey> otherKeys)
{
    private KeyValueStore<byte[], ForeignKeySubscription<TKey>> _store = null!;

    public void Open(TaskContext context) =>
        _store = context.Store<KeyValueStore<byte[], ForeignKeySubscription<TKey>>>(store);

    public void Put(TOtherKey otherKey, in ForeignKeySubscription<TKey> subscription, long timestampMs)
    {
        using var key = keys.Write(subscription.Key);
        var isForgotten = subscription.Kind is SubscriptionKind.Forget or SubscriptionKind.ForgetAndRespond;
        var value = isForgotten ? default : new Maybe<ForeignKeySubscription<TKey>>(subscription);
        _store.Put([.. CreateKeyPrefix(otherKey), .. key.Span], value, timestampMs);
    }

    public IEnumerable<ForeignKeySubscription<TKey>> FindSubscriptions(TOtherKey otherKey)
    {
        var prefix = CreateKeyPrefix(otherKey);
        return ((IReadOnlyKeyValueStore<byte[], ForeignKeySubscription<TKey>>)_store)
            .Range(prefix, GetPrefixUpperBound(prefix))
            .Where(entry => entry.Key.AsSpan().StartsWith(prefix)).Select(entry => entry.Value);
    }

    private byte[] CreateKeyPrefix(TOtherKey otherKey)
    {
        using var bytes = otherKeys.Write(otherKey);
        var prefix = new byte[sizeof(int) + bytes.Span.Length];
        BinaryPrimitives.WriteInt32BigEndian(prefix, bytes.Span.Length);
        bytes.Span.CopyTo(prefix.AsSpan(sizeof(int)));
        return prefix;
    }

    /// <summary>
    /// The first key after all keys with this prefix. It always exists, because the prefix starts with a length of at
    /// most 0x7fffffff.
    /// </summary>
    private static byte[] GetPrefixUpperBound(byte[] prefix)
    {
        var last = prefix.AsSpan().LastIndexOfAnyExcept((byte)0xff);
        var upperBound = prefix[..(last + 1)];
        upperBound[last]++;
        return upperBound;
    }
}

/// <summary>Stores or deletes each incoming subscription, and then forwards it to the responder.</summary>
internal sealed class ForeignKeyReceive<TKey, TOtherKey>(Subscribers<TKey, TOtherKey> subscribers)
    : Operator<TOtherKey, ForeignKeySubscription<TKey>, TOtherKey, ForeignKeySubscription<TKey>>
{
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        subscribers.Open(context);
    }

    public override void Receive(in Record<TOtherKey, ForeignKeySubscription<TKey>> record)
    {
        if (record.HasKey)
        {
            subscribers.Put(record.Key, record.Value, record.TimestampMs);
        }
        else if (record.Value.Kind != SubscriptionKind.Respond)
        {
            _context.Drop(DroppedRecords.NoForeignKey);
            return;
        }

        Forward(record);
    }
}

/// <summary>Responds to a subscription with the value of its foreign key.</summary>
internal sealed class ForeignKeyResponder<TKey, TOtherKey, TOther>(ValueGetter<TOtherKey, TOther> otherTable)
    : Operator<TOtherKey, ForeignKeySubscription<TKey>, TKey, SubscriptionResponse<TOther>>
{
    public override void Open(TaskContext context) => otherTable.Open(context);

    public override void Receive(in Record<TOtherKey, ForeignKeySubscription<TKey>> record)
    {
        var subscription = record.Value;
        var found = record.HasKey ? otherTable.Get(record.Key) : default;
        var isUnmatched = subscription.Kind == SubscriptionKind.RespondIfFound && !found.Has;
        if (subscription.Kind == SubscriptionKind.Forget || isUnmatched)
        {
            return;
        }

        var value = subscription.Kind == SubscriptionKind.ForgetAndRespond ? default : found.Maybe;
        var result = new SubscriptionResponse<TOther>(subscription.Hash, value, subscription.Partition);
        var timestamp = found.Has ? Math.Max(record.TimestampMs, found.TimestampMs) : record.TimestampMs;
        Forward(new Record<TKey, SubscriptionResponse<TOther>>(
            Maybe.Of(subscription.Key), new Maybe<SubscriptionResponse<TOther>>(result), timestamp, record.Headers));
    }
}

/// <summary>Sends a table's changes to all entries that subscribe to the key.</summary>
internal sealed class ForeignKeyChange<TKey, TOtherKey, TOther>(Subscribers<TKey, TOtherKey> subscribers)
    : Operator<TOtherKey, Change<TOther>, TKey, SubscriptionResponse<TOther>>
{
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        subscribers.Open(context);
    }

    public override void Receive(in Record<TOtherKey, Change<TOther>> record)
    {
        if (!record.HasKey)
        {
            _context.Drop("a join needs keys");
            return;
        }

        if (!record.Value.IsLatest)
        {
            _context.Drop("a join of tables is of the latest values");
            return;
        }

        foreach (var subscription in subscribers.FindSubscriptions(record.Key))
        {
            var result = new SubscriptionResponse<TOther>(subscription.Hash, record.Value.New, subscription.Partition);
            Forward(new Record<TKey, SubscriptionResponse<TOther>>(
                Maybe.Of(subscription.Key),
                new Maybe<SubscriptionResponse<TOther>>(result),
                record.TimestampMs,
                record.Headers));
        }
    }
}

/// <summary>
/// Joins an entry with the response to its subscription. Drops the response if the entry has changed meanwhile, because
/// the response for the new value counts.
/// </summary>
/// <param name="tryResubscribe">Makes the entry subscribe again. False if no response will come.</param>
internal sealed class ForeignKeyResult<TKey, TValue, TOther, TResult>(
    ValueGetter<TKey, TValue> table, SerdeBytes<TValue> values, Func<TValue, TOther, TResult> join, bool isLeft,
    Func<TaskContext, Record<TKey, TValue>, bool> tryResubscribe)
    : Operator<TKey, SubscriptionResponse<TOther>, TKey, TResult>
{
    private TaskContext _context = null!;

    public override void Open(TaskContext context)
    {
        _context = context;
        table.Open(context);
    }

    public override void Receive(in Record<TKey, SubscriptionResponse<TOther>> record)
    {
        var entry = table.Get(record.Key);
        if (record.Value.Hash != HashValue(entry.Maybe))
        {
            _context.Drop(DroppedRecords.Superseded);
            var deletesResult = !isLeft && !record.Value.Value.Has;
            if (deletesResult)
            {
                ResubscribeOrDeleteResult(record, entry.Maybe);
            }

            return;
        }

        var other = record.Value.Value;
        var canJoin = other.Has || isLeft;
        var result = entry.Has && canJoin ? Maybe.Of(join(entry.Value, other.Value)) : default;
        Forward(record.With(result));
    }

    /// <summary>
    /// Handles a dropped response that would have deleted the old result. If the entry's new value has no match either,
    /// no further response may arrive, and the old result would remain. So the entry subscribes again to force a
    /// response. If the entry is gone or has no foreign key, the result is deleted here.
    /// </summary>
    private void ResubscribeOrDeleteResult(in Record<TKey, SubscriptionResponse<TOther>> response, Maybe<TValue> value)
    {
        if (value.Has)
        {
            var entry = new Record<TKey, TValue>(response.MaybeKey, value, response.TimestampMs, response.Headers);
            if (tryResubscribe(_context, entry))
            {
                return;
            }
        }

        Forward(response.With(default(Maybe<TResult>)));
    }

    private UInt128? HashValue(in Maybe<TValue> value)
    {
        if (!value.Has)
        {
            return null;
        }

        using var bytes = values.Write(value.Value);
        return Murmur3.Hash(bytes.Span);
    }
}
