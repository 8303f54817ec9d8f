using System.Collections.Concurrent;
using System.Collections.Immutable;

namespace Milena.Security.Quotas;

/// <summary>
/// Enforces client quotas on this broker: counts each client's usage and computes how long to throttle it.
/// </summary>
/// <remarks>
/// The most specific quota applies, in Kafka's order: user and client id, then user, then client id. Clients that match
/// the same named entity share its quota. Under a default quota, each user or client id gets its own.
/// </remarks>
/// <param name="quotas">Returns the current quotas: the same object until they change.</param>
/// <param name="window">Determines the maximum burst, which is the quota's rate multiplied by this duration.</param>
public sealed class ClientQuotas(
    Func<ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>> quotas,
    TimeSpan window,
    TimeProvider time)
{
    /// <summary>
    /// Clients choose their ids, so buckets need a limit. Beyond it, new client ids share one bucket per user, and new
    /// addresses share one bucket.
    /// </summary>
    private const int MaxBuckets = 50_000;

    /// <summary>Below this number, idle buckets are not removed.</summary>
    private const int MinBucketsToSweep = 1000;

    private readonly ConcurrentDictionary<Holder, TokenBucket> _buckets = new();
    private readonly long _startedAt = time.GetTimestamp();
    private int _bucketCount;
    private long _sweptAt;

    /// <summary>The key of a bucket. A null part means that all users, or all client ids, share the bucket.</summary>
    private readonly record struct Holder(string Key, string? User, string? ClientId, string? Ip);

    /// <summary>Whether there are any quotas: most clusters have none, and count nothing.</summary>
    public bool AreSet => !quotas().IsEmpty;

    /// <summary>
    /// The quota sample length (<c>quota.window.size.seconds</c>). A fetch may borrow one sample's bytes.
    /// </summary>
    public TimeSpan Sample { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The current number of buckets.</summary>
    internal int BucketCount => Volatile.Read(ref _bucketCount);

    /// <summary>Counts a client's usage.</summary>
    /// <param name="key">One of <see cref="QuotaKeys"/>.</param>
    /// <returns>How long to throttle the client; zero if it is within its quota or has none.</returns>
    public TimeSpan Take(string key, Principal principal, string? clientId, double amount)
    {
        var (bucketKey, rate) = FindQuota(key, principal, clientId ?? "");
        if (bucketKey.Key is null)
        {
            return TimeSpan.Zero;
        }

        return GetOrCreateBucket(bucketKey, rate).Take(amount, rate, GetBurst(rate), Now);
    }

    /// <summary>Counts a client's usage, unless the client has exhausted its quota.</summary>
    /// <returns>Zero if the usage was counted; otherwise, how long to wait before retrying.</returns>
    public TimeSpan TryTake(string key, Principal principal, string? clientId, double amount)
    {
        var (bucketKey, rate) = FindQuota(key, principal, clientId ?? "");
        if (bucketKey.Key is null)
        {
            return TimeSpan.Zero;
        }

        return GetOrCreateBucket(bucketKey, rate).TryTake(amount, rate, GetBurst(rate), Now);
    }

    /// <summary>How many bytes of records a response to a consumer may have now; never more than one burst.</summary>
    /// <returns>Zero if the consumer has used up its quota; null if it has none.</returns>
    public int? FindFetchAllowance(Principal principal, string? clientId)
    {
        var (bucketKey, rate) = FindQuota(QuotaKeys.ConsumerByteRate, principal, clientId ?? "");
        if (bucketKey.Key is null)
        {
            return null;
        }

        var balance = GetOrCreateBucket(bucketKey, rate).GetBalance(rate, GetBurst(rate), Now);
        if (balance < 0)
        {
            return 0;
        }

        // Allow borrowing one sample's worth of bytes. Otherwise a consumer at its limit would get one batch per fetch.
        var bytes = Math.Min(GetBurst(rate), balance + (rate * Sample.TotalSeconds));
        return (int)Math.Clamp(bytes, 1, int.MaxValue);
    }

    /// <summary>
    /// As <see cref="TryTake(string, Principal, string?, double)"/> for one new connection from an address.
    /// </summary>
    public TimeSpan TryConnect(string address)
    {
        var currentQuotas = quotas();
        if (currentQuotas.IsEmpty)
        {
            return TimeSpan.Zero;
        }

        if (!TryGetRate(new QuotaPart(address), out var rate) && !TryGetRate(new QuotaPart(Name: null), out rate))
        {
            return TimeSpan.Zero;
        }

        var bucketKey = new Holder(QuotaKeys.ConnectionCreationRate, User: null, ClientId: null, address);
        return GetOrCreateBucket(bucketKey, rate).TryTake(1, rate, GetBurst(rate), Now);

        bool TryGetRate(QuotaPart ip, out double rate)
        {
            rate = 0;
            return currentQuotas.TryGetValue(new QuotaEntity(User: null, ClientId: null, ip), out var rates)
                && rates.TryGetValue(QuotaKeys.ConnectionCreationRate, out rate);
        }
    }

    private long Now => time.GetElapsedTime(_startedAt).Ticks;

    /// <returns>The bucket key and the rate. The bucket key is <c>default</c> if no quota applies.</returns>
    private (Holder Holder, double Rate) FindQuota(string key, Principal principal, string clientId)
    {
        var currentQuotas = quotas();
        if (currentQuotas.IsEmpty)
        {
            return default;
        }

        var user = principal.Name;
        QuotaPart? defaultPart = new QuotaPart(Name: null);
        var perUserAndClientId = new Holder(key, user, clientId, Ip: null);
        var perUser = new Holder(key, user, ClientId: null, Ip: null);
        var perClientId = new Holder(key, User: null, clientId, Ip: null);

        // From the most specific entity to the least, each with the key of the bucket that its clients share.
        if (TryGetRate(new(user), new(clientId), out var rate) || TryGetRate(new(user), defaultPart, out rate))
        {
            return (perUserAndClientId, rate);
        }

        if (TryGetRate(new(user), clientIdPart: null, out rate))
        {
            return (perUser, rate);
        }

        if (TryGetRate(defaultPart, new(clientId), out rate) || TryGetRate(defaultPart, defaultPart, out rate))
        {
            return (perUserAndClientId, rate);
        }

        if (TryGetRate(defaultPart, clientIdPart: null, out rate))
        {
            return (perUser, rate);
        }

        if (TryGetRate(userPart: null, new(clientId), out rate) || TryGetRate(userPart: null, defaultPart, out rate))
        {
            return (perClientId, rate);
        }

        return default;

        bool TryGetRate(QuotaPart? userPart, QuotaPart? clientIdPart, out double rate)
        {
            rate = 0;
            // All clients depend on the node's services, so services are exempt from default quotas.
            var isDefault = userPart?.Name is null && clientIdPart?.Name is null;
            if (isDefault && principal.Type == Principal.ServiceType)
            {
                return false;
            }

            return currentQuotas.TryGetValue(new QuotaEntity(userPart, clientIdPart, null), out var rates)
                && rates.TryGetValue(key, out rate);
        }
    }

    private TokenBucket GetOrCreateBucket(Holder holder, double rate)
    {
        if (_buckets.TryGetValue(holder, out var existing))
        {
            return existing;
        }

        var now = Now;
        var sweptAt = Interlocked.Read(ref _sweptAt);
        var isSweepDue = Volatile.Read(ref _bucketCount) >= MinBucketsToSweep && now - sweptAt > window.Ticks;
        if (isSweepDue && Interlocked.CompareExchange(ref _sweptAt, now, sweptAt) == sweptAt)
        {
            RemoveIdleBuckets(now);
        }

        var key = Volatile.Read(ref _bucketCount) < MaxBuckets ? holder : holder with { ClientId = null, Ip = null };
        // These two quotas delay clients but never reject their requests. A client that reconnects instead of waiting
        // could accumulate unlimited debt, so old debt expires.
        var forgetsDebt = holder.Key is QuotaKeys.ProducerByteRate or QuotaKeys.RequestPercentage;
        var bucket = new TokenBucket(now, GetBurst(rate), forgetsDebt ? window : null);
        var storedBucket = _buckets.GetOrAdd(key, bucket);
        if (ReferenceEquals(storedBucket, bucket))
        {
            Interlocked.Increment(ref _bucketCount);
        }

        return storedBucket;
    }

    /// <summary>Removes buckets that have been idle so long that they equal a new one.</summary>
    private void RemoveIdleBuckets(long now)
    {
        foreach (var (bucketKey, bucket) in _buckets)
        {
            // An empty bucket refills in one window.
            if (bucket.IsIdleSince(now - window.Ticks) && _buckets.TryRemove(bucketKey, out _))
            {
                Interlocked.Decrement(ref _bucketCount);
            }
        }
    }

    private double GetBurst(double rate) => rate * window.TotalSeconds;
}
