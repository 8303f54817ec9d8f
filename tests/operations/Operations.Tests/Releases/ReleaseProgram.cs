using System.Diagnostics;
using Milena.Support;

namespace Milena.Operations.Tests.Releases;

/// <summary>A built release, whose processes run on a clock that libfaketime sets back to <see cref="Date"/>.</summary>
/// <remarks>
/// So a fixture is years old on every machine. Whatever can expire does so in the first test run, not in a later one.
/// </remarks>
internal sealed class ReleaseProgram : TimeProvider
{
    public static readonly DateTimeOffset Date = new(2025, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly TimeSpan _lag = TimeSpan.FromSeconds((long)(DateTimeOffset.UtcNow - Date).TotalSeconds);

    public ReleaseProgram(string release)
    {
        Folder = ReleaseCache.FindOrBuild(release)
            ?? throw new InvalidOperationException($"This clone does not reach back to {release}.");
        var library = ExternalProgram.Run("faketime", "-m", "-f", "+0", "printenv", "LD_PRELOAD").EnsureSuccess();
        Variables = new()
        {
            ["LD_PRELOAD"] = library.Trim(),
            ["FAKETIME"] = $"-{_lag.TotalSeconds:F0}",
            ["FAKETIME_DONT_FAKE_MONOTONIC"] = "1",
            ["FAKETIME_FORCE_MONOTONIC_FIX"] = "0",
        };
    }

    public string Folder { get; }

    public string Executable => Path.Combine(Folder, "milena");

    public Dictionary<string, string> Variables { get; }

    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() - _lag;

    /// <summary>Runs a program on the release's clock.</summary>
    public Task<ProgramResult> RunAsync(string program, params string[] arguments)
    {
        var start = new ProcessStartInfo(program, arguments);
        foreach (var (name, value) in Variables)
        {
            start.Environment[name] = value;
        }

        return ExternalProgram.RunAsync(start);
    }
}
