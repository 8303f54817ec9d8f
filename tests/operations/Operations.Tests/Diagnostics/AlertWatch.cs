using System.Reflection;
using System.Runtime.CompilerServices;
using Milena.Client;
using Milena.Operations.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Diagnostics;

/// <summary>
/// Marks a test that raises the alerts of these checks and follows their advice. <see cref="AlertWatch"/> fails the
/// test unless each listed alert was raised and cleared.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class FollowsAdviceAttribute(params Type[] checks) : Attribute
{
    /// <summary>The checks that each test covers, keyed by test name.</summary>
    public static ILookup<string, Type> All => typeof(FollowsAdviceAttribute).Assembly.GetExportedTypes()
        .SelectMany(type => type.GetMethods())
        .Where(method => method.IsDefined(typeof(FactAttribute)))
        .SelectMany(
            method => method.GetCustomAttribute<FollowsAdviceAttribute>()?.Checks ?? [],
            (method, check) => (method.Name, Check: check))
        .ToLookup(entry => entry.Name, entry => entry.Check);

    public Type[] Checks => checks;
}

/// <summary>
/// Watches the alerts of a real cluster with the same monitor that nodes use. It keeps running while nodes restart.
/// </summary>
internal sealed class AlertWatch : IAsyncDisposable
{
    /// <summary>The timeout can be short, because a failed health check is retried.</summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(8);

    private readonly AlertTracker _tracker = new(TimeSpan.Zero, TimeProvider.System);
    private readonly Dictionary<string, Type> _raised = [];
    private readonly HashSet<Type> _checksNotYetCleared;
    private readonly MilenaClient _client;
    private readonly ClusterMonitor _monitor;

    public AlertWatch(string servers, [CallerMemberName] string test = "")
    {
        _checksNotYetCleared = [.. FollowsAdviceAttribute.All[test]];
        _client = MilenaClient.Connect(servers, new ClientOptions { CallTimeout = RequestTimeout });
        var reader = new FactsReader(_client, security: null) { Health = new(_client.Admin, timeout: RequestTimeout) };
        _monitor = new ClusterMonitor(
            cancellation => reader.ReadAsync(machine: null, cancellation),
            _tracker,
            TimeSpan.Zero,
            TimeProvider.System);
    }

    /// <param name="advice">The part of the alert's text that the test carries out next.</param>
    public async Task<Finding> WaitForAlertAsync<TCheck>(string advice)
        where TCheck : ICheck
    {
        var alert = (await UntilAsync(alerts => alerts.Any(IsWanted), $"{typeof(TCheck).Name}: {advice}"))
            .First(IsWanted);
        _raised[alert.Id] = typeof(TCheck);
        return alert.Finding;

        bool IsWanted(Alert candidate) =>
            candidate.Id.Split(' ')[0] == typeof(TCheck).Name
            && $"{candidate.Finding}".Contains(advice, StringComparison.Ordinal);
    }

    /// <summary>Waits until all alerts that were raised have ended.</summary>
    public async Task WaitUntilClearedAsync()
    {
        await UntilAsync(
            alerts => !alerts.Any(alert => _raised.ContainsKey(alert.Id)),
            $"the end of {string.Join(", ", _raised.Keys)}");
        _checksNotYetCleared.ExceptWith(_raised.Values);
        _raised.Clear();
    }

    /// <summary>
    /// As <see cref="WaitUntilClearedAsync"/>, and fails unless each check of the test's attribute has been raised.
    /// </summary>
    public async Task AllClearedAsync()
    {
        await WaitUntilClearedAsync();
        Assert.Empty(_checksNotYetCleared);
    }

    public async ValueTask DisposeAsync()
    {
        await _monitor.DisposeAsync();
        await _client.DisposeAsync();
    }

    private Task<IReadOnlyList<Alert>> UntilAsync(Func<IReadOnlyList<Alert>, bool> isExpected, string expected) =>
        Wait.UntilAsync(
            async () =>
            {
                await _monitor.CheckAsync();
                return _tracker.Present;
            },
            isExpected,
            alerts => string.Join('\n', alerts.Select(alert => $"{alert.Id}: {alert.Finding}")),
            expected);
}
