using System.Collections.Immutable;
using Microsoft.Extensions.Time.Testing;
using Milena.Security;
using Milena.Security.Quotas;

namespace Milena.Foundation.Tests.Security;

/// <summary>The quota window is 10 seconds, so a client may burst ten times its rate before it is throttled.</summary>
public class QuotaTests
{
    private static readonly Principal Alice = Principal.User("alice");
    private readonly FakeTimeProvider _clock = new();
    private ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> _configuredQuotas =
        ImmutableDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty;

    [Fact]
    public void Nothing_is_throttled_without_a_quota()
    {
        Assert.False(CreateQuotas().AreSet);
        Assert.Equal(TimeSpan.Zero, CreateQuotas().Take(QuotaKeys.ProducerByteRate, Alice, "app", 1e12));
    }

    [Fact]
    public void Usage_beyond_the_burst_allowance_is_throttled()
    {
        SetQuota(new("alice"), null, 100);
        var quotas = CreateQuotas();
        Assert.Equal(TimeSpan.Zero, Take(quotas, Alice, "app", 1000));
        Assert.Equal(TimeSpan.FromSeconds(2), Take(quotas, Alice, "app", 200));
        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(TimeSpan.FromSeconds(1), Take(quotas, Alice, "app", 100));
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(TimeSpan.Zero, Take(quotas, Alice, "app", 1000));
        Assert.Equal(TimeSpan.FromSeconds(100), Take(quotas, Alice, "app", 10_000));
    }

    [Fact]
    public void The_throttle_time_stays_bounded_for_a_producer_that_ignores_it()
    {
        SetQuota(new("alice"), null, 100);
        var quotas = CreateQuotas();
        for (var second = 0; second < 1000; second++)
        {
            Assert.InRange(Take(quotas, Alice, "app", 1000).TotalSeconds, 0, 200);
            _clock.Advance(TimeSpan.FromSeconds(1));
        }
    }

    [Fact]
    public void The_most_specific_quota_applies()
    {
        var anyone = new QuotaPart(null);
        // Ordered from least to most specific: each entry overrides all earlier ones.
        (QuotaPart? User, QuotaPart? ClientId)[] order =
            [
                (null, anyone), (null, new("app")), (anyone, null), (anyone, anyone), (anyone, new("app")),
                (new("alice"), null),
                (new("alice"), anyone), (new("alice"), new("app"))
            ];
        var rate = 1;
        foreach (var (user, clientId) in order)
        {
            SetQuota(user, clientId, rate);
            Assert.Equal(TimeSpan.FromSeconds(5), Take(CreateQuotas(), Alice, "app", 15 * rate));
            rate *= 2;
        }
    }

    [Fact]
    public void The_default_user_quota_is_per_user_and_shared_by_its_clients()
    {
        SetQuota(new(null), null, 100);
        var quotas = CreateQuotas();
        Take(quotas, Alice, "one", 1000);
        Assert.Equal(TimeSpan.FromSeconds(1), Take(quotas, Alice, "two", 100));
        Assert.Equal(TimeSpan.Zero, Take(quotas, Principal.User("bob"), "one", 1000));
    }

    [Fact]
    public void A_rejected_request_consumes_no_quota()
    {
        SetQuota(new("alice"), null, 1, QuotaKeys.ControllerMutationRate);
        var quotas = CreateQuotas();
        Assert.Equal(TimeSpan.Zero, quotas.TryTake(QuotaKeys.ControllerMutationRate, Alice, null, 12));
        Assert.Equal(TimeSpan.FromSeconds(2), quotas.TryTake(QuotaKeys.ControllerMutationRate, Alice, null, 100));
        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(TimeSpan.Zero, quotas.TryTake(QuotaKeys.ControllerMutationRate, Alice, null, 1));
    }

    [Fact]
    public void The_connection_rate_is_limited_per_address()
    {
        _configuredQuotas = _configuredQuotas.Add(
            new(null, null, new(null)),
            ImmutableSortedDictionary<string, double>.Empty.Add(QuotaKeys.ConnectionCreationRate, 1));
        var quotas = CreateQuotas();
        var opened = Enumerable.Range(0, 100).Count(_ => quotas.TryConnect("10.0.0.1") == TimeSpan.Zero);
        Assert.InRange(opened, 10, 11);
        Assert.Equal(TimeSpan.Zero, quotas.TryConnect("10.0.0.2"));
    }

    [Fact]
    public void Cycling_through_client_ids_uses_bounded_memory_and_is_eventually_throttled()
    {
        SetQuota(new(null), new(null), 1);
        var quotas = CreateQuotas();
        for (var id = 0; id < 60_000; id++)
        {
            Take(quotas, Alice, $"app-{id}", 1);
        }

        Assert.InRange(quotas.BucketCount, 1, 50_001);
        Assert.True(Take(quotas, Alice, "another", 1) > TimeSpan.Zero);
    }

    [Fact]
    public void Default_quotas_do_not_apply_to_built_in_services()
    {
        var sql = Principal.Service("sql");
        SetQuota(new(null), null, 100);
        SetQuota(null, new(null), 100);
        SetQuota(new(null), new(null), 100);
        Assert.Equal(TimeSpan.Zero, Take(CreateQuotas(), sql, "sql", 1200));

        SetQuota(null, new("sql"), 100);
        Assert.Equal(TimeSpan.FromSeconds(2), Take(CreateQuotas(), sql, "sql", 1200));
    }

    private static TimeSpan Take(ClientQuotas quotas, Principal user, string clientId, double amount) =>
        quotas.Take(QuotaKeys.ProducerByteRate, user, clientId, amount);

    private ClientQuotas CreateQuotas() => new(() => _configuredQuotas, TimeSpan.FromSeconds(10), _clock);

    private void SetQuota(QuotaPart? user, QuotaPart? clientId, double rate, string key = QuotaKeys.ProducerByteRate) =>
        _configuredQuotas = _configuredQuotas.SetItem(
            new(user, clientId, null), ImmutableSortedDictionary<string, double>.Empty.Add(key, rate));
}
