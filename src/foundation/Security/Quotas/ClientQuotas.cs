using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Milena.Security.Quotas;

/// <summary>Holds clients to their quotas on this broker: what they take is counted, and they are told how long to pause.</summary>
/// <remarks>
/// The quota with the most precise entity counts, in Kafka's order: user and client id, then the user, then the client id. Clients that are one entity share its quota; those under a default
/// each have one of their own.
/// </remarks>
/// <param name="quotas">Gives the quotas of the moment: the same object as long as they have not changed.</param>
/// <param name="window">So much can be taken at once after a pause, and no pause is longer (<c>quota.window.num</c> times <c>quota.window.size.seconds</c>).</param>
public sealed class ClientQuotas(Func<ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>> quotas, TimeSpan window, TimeProvider time)
{
    /// <summary>Clients make up their ids. Beyond so many buckets, those of client ids that are not named in a quota share one for each user.</summary>
    private const int MaxBuckets = 50_000;

    /// <summary>So many are kept without a look at whether they are of use.</summary>
    private const int FewBuckets = 1000;

    private readonly ConcurrentDictionary<Holder, TokenBucket> _buckets = new();
    private int _count;
    private long _sweptAt;

    /// <summary>What one bucket is for; null where all users, or all client ids, share it.</summary>
    private readonly record struct Holder(string Key, string? User, string? ClientId, string? Ip);

    /// <summary>Whether there are any quotas: most clusters have none, and count nothing.</summary>
    public bool AreSet => !quotas().IsEmpty;

    /// <summary>How many clients it remembers at the moment.</summary>
    internal int Buckets => Volatile.Read(ref _count);

    /// <summary>Counts what a client has taken.</summary>
    /// <param name="key">One of <see cref="QuotaKeys"/>.</param>
    /// <returns>For how long the client has to pause; zero within its quota, and without one.</returns>
    public TimeSpan Take(string key, Principal principal, string? clientId, double amount) =>
        Find(key, principal.Name, clientId ?? "") is var (holder, rate) && holder.Key is not null ? Limit(BucketOf(holder, rate).Take(amount, rate, Burst(rate), Now)) : TimeSpan.Zero;

    /// <summary>Takes an amount only where the client has not used up its quota.</summary>
    /// <returns>Zero where it was taken, else when to try again.</returns>
    public TimeSpan TryTake(string key, Principal principal, string? clientId, double amount) =>
        Find(key, principal.Name, clientId ?? "") is var (holder, rate) && holder.Key is not null ? Limit(BucketOf(holder, rate).TryTake(amount, rate, Burst(rate), Now)) : TimeSpan.Zero;

    /// <summary>As <see cref="TryTake(string, Principal, string?, double)"/> for one new connection from an address.</summary>
    public TimeSpan TryConnect(string address)
    {
        var all = quotas();
        if (all.IsEmpty || (RateOf(all, new(null, null, new(address))) ?? RateOf(all, new(null, null, new(null)))) is not { } rate)
        {
            return TimeSpan.Zero;
        }

        return Limit(BucketOf(new(QuotaKeys.ConnectionCreationRate, null, null, address), rate).TryTake(1, rate, Burst(rate), Now));

        static double? RateOf(ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> all, QuotaEntity entity) =>
            all.TryGetValue(entity, out var own) && own.TryGetValue(QuotaKeys.ConnectionCreationRate, out var rate) ? rate : null;
    }

    private long Now => time.GetUtcNow().Ticks;

    /// <returns>A holder without a key where no quota is for the client.</returns>
    private (Holder Holder, double Rate) Find(string key, string user, string clientId)
    {
        var all = quotas();
        if (all.IsEmpty)
        {
            return default;
        }

        QuotaPart? anyone = new QuotaPart(null);
        // From the most precise one to the least; each with what its clients have in common.
        return Rate(new(user), new(clientId), out var rate) || Rate(new(user), anyone, out rate) ? (new(key, user, clientId, null), rate)
            : Rate(new(user), null, out rate) ? (new(key, user, null, null), rate)
            : Rate(anyone, new(clientId), out rate) || Rate(anyone, anyone, out rate) ? (new(key, user, clientId, null), rate)
            : Rate(anyone, null, out rate) ? (new(key, user, null, null), rate)
            : Rate(null, new(clientId), out rate) || Rate(null, anyone, out rate) ? (new(key, null, clientId, null), rate)
            : default;

        bool Rate(QuotaPart? ofUser, QuotaPart? ofClientId, out double rate)
        {
            rate = 0;
            return all.TryGetValue(new QuotaEntity(ofUser, ofClientId, null), out var own) && own.TryGetValue(key, out rate);
        }
    }

    private TokenBucket BucketOf(Holder holder, double rate)
    {
        if (_buckets.TryGetValue(holder, out var known))
        {
            return known;
        }

        var now = Now;
        var sweptAt = Interlocked.Read(ref _sweptAt);
        if (Volatile.Read(ref _count) >= FewBuckets && now - sweptAt > window.Ticks && Interlocked.CompareExchange(ref _sweptAt, now, sweptAt) == sweptAt)
        {
            Sweep(now);
        }

        var key = Volatile.Read(ref _count) < MaxBuckets ? holder : holder with { ClientId = null, Ip = null };
        var bucket = new TokenBucket(now, Burst(rate));
        var kept = _buckets.GetOrAdd(key, bucket);
        if (ReferenceEquals(kept, bucket))
        {
            Interlocked.Increment(ref _count);
        }

        return kept;
    }

    /// <summary>Forgets clients that have been away for so long that a new bucket is the same as theirs.</summary>
    private void Sweep(long now)
    {
        foreach (var (holder, bucket) in _buckets)
        {
            // A bucket is full one window after it was empty, and a client that keeps to its pauses is in debt for no longer than one.
            if (bucket.IsIdleSince(now - (2 * window.Ticks)) && _buckets.TryRemove(holder, out _))
            {
                Interlocked.Decrement(ref _count);
            }
        }
    }

    private double Burst(double rate) => Math.Max(rate * window.TotalSeconds, 1);

    private TimeSpan Limit(TimeSpan pause) => pause < window ? pause : window;
}
