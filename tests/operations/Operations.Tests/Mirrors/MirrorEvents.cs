using System.Runtime.CompilerServices;
using Milena.Operations.Mirrors;
using Milena.Operations.Modules.Mirrors;
using Milena.Support;
using Milena.Testing;

namespace Milena.Operations.Tests.Mirrors;

/// <summary>Waits for the work of a cluster's mirrors.</summary>
/// <remarks>A round is one pass of a mirror's periodic synchronization, such as of topics or group offsets.</remarks>
internal static class MirrorEvents
{
    public const string Groups = "groups";
    public const string Access = "access";

    /// <summary>
    /// Starts a round now, and waits until it has succeeded. Of a paused mirror, waits until no round runs.
    /// </summary>
    /// <param name="kind">What the round copies; null for a round of each kind.</param>
    public static Task RunRoundAsync(this MilenaTestBroker own, string mirror, string? kind = null) =>
        WhenRoundCompletesAsync(own, mirror, kind, skipPause: true).InTime($"a round of the mirror {mirror}");

    public static MirrorContext FindMirrorContext(this MilenaTestBroker own, string mirror) =>
        own.RunningNodes().First().Context.Get<MirrorsService>().FindContext(mirror)!;

    /// <summary>
    /// Starts a round now, and reads a value after it and after each later round, until the value is the expected one.
    /// </summary>
    public static async Task<T> WhenRoundsYieldAsync<T>(
        this MilenaTestBroker own,
        string mirror,
        string kind,
        Func<Task<T>> read,
        Func<T, bool> isExpected,
        Func<T, string>? describe = null,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null)
    {
        await own.RunRoundAsync(mirror, kind);
        return await Wait.WhenAsync(
            () => WhenRoundCompletesAsync(own, mirror, kind, skipPause: false), read, isExpected, describe, expected);
    }

    /// <summary>Waits for a status that rounds of one kind bring about.</summary>
    public static Task<MirrorStatus> WhenReportedAsync(
        this MilenaTestBroker own, string mirror, string kind, Func<MirrorStatus, bool> isExpected,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null) =>
        own.WhenRoundsYieldAsync(mirror, kind, () => own.StatusAsync(mirror), isExpected, Describe, expected);

    /// <summary>Waits for what the metadata log stores of a mirror: its topics, their states and their marks.</summary>
    public static Task<MirrorStatus> WhenStoredAsync(
        this MilenaTestBroker own, string mirror, Func<MirrorStatus, bool> isExpected,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null) =>
        Wait.WhenAsync(own.NextChangeAsync, () => own.StatusAsync(mirror), isExpected, Describe, expected);

    /// <summary>Polls the status, because partition leaders raise no event when their mirror state changes.</summary>
    public static Task<MirrorStatus> UntilAsync(
        this MilenaTestBroker own, string mirror, Func<MirrorStatus, bool> isExpected,
        [CallerArgumentExpression(nameof(isExpected))] string? expected = null) =>
        Wait.UntilAsync(() => own.StatusAsync(mirror), isExpected, Describe, expected);

    public static async Task<MirrorStatus> StatusAsync(this MilenaTestBroker own, string mirror) =>
        (await own.Client.Admin.MirrorStatusAsync(mirror))[0];

    public static string Describe(MirrorStatus status) => string.Join('\n',
    [
        status.Summary,
        .. status.Topics.Select(topic => $"{topic}"),
        .. status.Rounds.Select(round => $"{round.Kind}: {round.Error} {string.Join("; ", round.Notes)}"),
    ]);

    private static Task<Task> WhenRoundCompletesAsync(
        MilenaTestBroker own, string mirror, string? kind, bool skipPause) =>
        Task.WhenAny(
            own.RunningNodes()
                .Select(node => node.Context.Get<MirrorsService>().WhenRoundCompletesAsync(mirror, kind, skipPause)));
}
